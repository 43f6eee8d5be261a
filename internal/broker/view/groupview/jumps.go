// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package groupview

import (
	"slices"
	"sync"
	"time"

	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Limits of the jumps that a broker remembers.
const (
	maxJumpQueues    = 10_000
	maxJumpsPerQueue = 16
)

// jump is a reset or skip that has moved a reader past the offsets [from, to) of a queue. The reader may have finished
// the messages below undelivered.
type jump struct {
	from, undelivered, to int64
	at                    int64 // Unix milliseconds
}

type jumpKey struct {
	reader, topic string
	queueID       int32
}

// jumps remembers the latest jumps, so that a skipped message can be told from a consumed one. Only the memory of the
// master holds them.
type jumps struct {
	mu      sync.Mutex
	byQueue map[jumpKey][]jump
	// forgotten is the time of the latest jump that was dropped because of a limit, in Unix milliseconds.
	forgotten int64
}

// add remembers a jump. If it leads backwards, add only forgets the jumps over the messages that are delivered again.
func (all *jumps) add(k jumpKey, j jump) {
	all.mu.Lock()
	defer all.mu.Unlock()
	list := all.byQueue[k]
	delete(all.byQueue, k)
	if j.to < j.from {
		for i := range list {
			list[i].to = min(list[i].to, j.to)
		}
	}
	list = slices.DeleteFunc(append(list, j), func(j jump) bool { return j.to <= j.from })
	if len(list) == 0 {
		return
	}
	if all.byQueue == nil {
		all.byQueue = map[jumpKey][]jump{}
	}
	for other, dropped := range all.byQueue {
		if len(all.byQueue) < maxJumpQueues {
			break
		}
		all.forgotten = max(all.forgotten, dropped[len(dropped)-1].at)
		delete(all.byQueue, other)
	}
	if len(list) > maxJumpsPerQueue {
		all.forgotten = max(all.forgotten, list[0].at)
		list = list[1:]
	}
	all.byQueue[k] = list
}

// completeSince reports whether no jump since a time was dropped.
func (all *jumps) completeSince(ms int64) bool {
	all.mu.Lock()
	defer all.mu.Unlock()
	return all.forgotten < ms
}

// over returns the latest jump over a message. Jumps before its store time belong to a deleted topic of the same name.
func (all *jumps) over(k jumpKey, offset, stored int64) (jump, bool) {
	all.mu.Lock()
	defer all.mu.Unlock()
	for _, j := range slices.Backward(all.byQueue[k]) {
		if j.from <= offset && offset < j.to && j.at >= stored {
			return j, true
		}
	}
	return jump{}, false
}

// NoteReset is called before the offset of a group in a queue is reset.
func (v *View) NoteReset(group, topic string, queueID int32, offset int64) {
	names := []string{group}
	for _, m := range v.Readers.Members(group, topic) {
		names = append(names, m.Name)
	}
	for _, name := range names {
		q := v.Queue(name, topic, queueID)
		v.jumps.add(jumpKey{name, topic, queueID}, jump{from: q.Next, undelivered: q.Delivered, to: offset, at: time.Now().UnixMilli()})
	}
}

// NoteSkip is called after a group that pops has skipped messages.
func (v *View) NoteSkip(h *protocol.SkipHeader, done *protocol.SkipResult) {
	j := jump{from: done.First, undelivered: done.First, to: done.End, at: time.Now().UnixMilli()}
	if done.Skipped < done.End-done.First { // Some messages of the range were acknowledged before.
		j.undelivered = done.End
	}
	v.jumps.add(jumpKey{h.Group, h.Topic, h.QueueID}, j)
}
