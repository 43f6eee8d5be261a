// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package growth

import (
	"slices"

	"github.com/goddard-mq/goddard/internal/broker/table/topic"
	"github.com/goddard-mq/goddard/internal/store"
	"github.com/goddard-mq/goddard/internal/vsync"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Redirector puts the messages of new queues into their parents while a topic settles. It implements store.Placer.
type Redirector struct {
	Topics *topic.Table

	// mu is locked for reading from the choice of a message's queue until the message has its offset. So whoever locks it
	// for writing knows that all earlier choices have arrived in the queues. It guards held.
	mu vsync.RWMutex
	// held has the topics that are still redirected in the phase GrowthOpening, because that phase may not be saved yet.
	held map[string]bool
}

// Place implements store.Placer.
func (r *Redirector) Place(messages []store.Message) (locked bool) {
	var t *topic.Config
	for i := range messages {
		m := &messages[i]
		if m.QueueID == 0 { // It is no child, and most messages of system topics go there.
			continue
		}
		if t == nil || t.TopicName != m.Topic {
			t = r.Topics.Get(m.Topic)
		}
		if t == nil || !t.Growth.Unfinished() {
			continue
		}
		if !locked {
			locked = true
			r.mu.RLock()
			t = r.Topics.Get(m.Topic) // The phase may have ended before the lock was free.
		}
		if t != nil && t.Growth.Unfinished() && (t.Growth.Last().Phase == protocol.GrowthSettling || r.held[m.Topic]) {
			m.QueueID %= t.Growth.Last().From
		}
	}
	return locked
}

// Unlock implements store.Placer.
func (r *Redirector) Unlock() { r.mu.RUnlock() }

// Parent implements store.Placer.
func (r *Redirector) Parent(m *store.Message) int32 {
	if t := r.Topics.Get(m.Topic); t != nil {
		for _, step := range slices.Backward(t.Growth) {
			if m.QueueID >= step.From {
				return m.QueueID % step.From
			}
		}
	}
	return m.QueueID
}

// hold sets whether a topic is in Redirector.held. When it returns, all messages that were redirected have their offsets.
func (r *Redirector) hold(name string, held bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.held == nil {
		r.held = map[string]bool{}
	}
	if held {
		r.held[name] = true
	} else {
		delete(r.held, name)
	}
}
