// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package canary

// How copies are stored in the retry topic of a base.

import (
	"errors"
	"fmt"
	"slices"
	"sync"

	"github.com/goddard-mq/goddard/internal/broker/consume/canary/split"
	"github.com/goddard-mq/goddard/internal/broker/deferred/redelivery"
	"github.com/goddard-mq/goddard/internal/store"
	"github.com/goddard-mq/goddard/internal/wire/message"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// copyToBase appends copies of messages to the retry topic of the base, and blocks until they are on disk.
func (r *reconciler) copyToBase(e *entry, batch []unfinished) error {
	to, err := r.ensureRetryTopic(e.base())
	if err != nil {
		return err
	}
	p := r.progressOf(e.name())
	if p.copied == nil {
		if p.copied, err = r.findCopies(to); err != nil {
			return err
		}
	}
	var copies []*appending
	for _, u := range batch {
		if p.copied[u.record.PhysicalOffset] {
			continue
		}
		m, err := r.copyOf(u, e.name(), to)
		if err != nil {
			return err
		}
		copies = append(copies, &appending{message: m, original: u.record.PhysicalOffset})
	}
	var pending sync.WaitGroup
	for _, c := range copies {
		c.pending = &pending
		pending.Add(1)
		r.d.Store.Append(c.message, c)
	}
	r.d.Store.Commit()
	pending.Wait()
	p.dirty = true
	stored := 0
	for _, c := range copies {
		if c.err != nil {
			err = c.err
			continue
		}
		p.copied[c.original] = true
		stored++
	}
	r.d.Returned(stored)
	if err != nil {
		return err
	}
	return r.d.Store.Sync()
}

// ensureRetryTopic returns the retry topic of a base, and creates the topic if it is missing.
func (r *reconciler) ensureRetryTopic(base string) (string, error) {
	t := r.d.Topics.Get(protocol.RetryTopic(base))
	if t == nil {
		t = r.d.Topics.EnsureRetryIf(r.d.Groups.Exists, base, 1, false, 0)
	}
	if t == nil {
		return "", fmt.Errorf("the base group %s has no retry topic", base)
	}
	return t.TopicName, r.d.Topics.WaitDurable(t)
}

// copyOf returns the copy of a message of a lane for the retry topic to. Only the number of attempts comes from a
// retry. PreparedOffset is the physical offset of the lane's record plus 1, as in the copies of package pop.
func (r *reconciler) copyOf(u unfinished, lane, to string) (*store.Message, error) {
	limit := r.d.PropertyLimit()
	m, err := redelivery.Copy(u.original, redelivery.Target{Topic: to, StoreHost: r.d.StoreHost()}, limit)
	if err != nil {
		return nil, fmt.Errorf("copy the message at physical offset %d: %w", u.original.PhysicalOffset, err)
	}
	m.ReconsumeTimes = u.record.ReconsumeTimes
	m.PreparedOffset = u.record.PhysicalOffset + 1
	m.SysFlag = message.WithTransaction(m.SysFlag, 0)
	redelivery.DropLMQs(m)
	m.Properties = message.NormalizeProperties(nil, m.Properties,
		message.PropOriginGroup, message.PropFirstPopTime, message.PropPopCK, split.PropReturnedBy)
	// The mark may replace other properties of the broker, except the topic, without which no pop gets the copy.
	marked := store.Message{Properties: message.AppendProperty(slices.Clip(m.Properties), split.PropReturnedBy, lane)}
	fits := redelivery.Fit(&marked, limit) == nil
	if _, hasTopic := message.FindProperty(marked.Properties, message.PropRetryTopic); fits && hasTopic {
		m.Properties = marked.Properties
	}
	return m, nil
}

// findCopies returns the physical offsets of the originals of the newest messages in a retry topic.
func (r *reconciler) findCopies(topic string) (map[int64]bool, error) {
	found := map[int64]bool{}
	first, end := r.d.Store.QueueRange(topic, 0)
	from := max(first, end-searchedCopies)
	var buffer []byte
	for _, u := range r.d.Store.Entries(topic, 0, from, int(end-from)) {
		var m message.Record
		var err error
		buffer, err = r.d.Store.ReadProperties(buffer, u.PhysicalOffset, &m)
		if err != nil && !u.Filler() && !errors.Is(err, store.ErrNoMessage) {
			return nil, err
		}
		if _, returned := message.FindProperty(m.Properties, split.PropReturnedBy); returned && err == nil {
			found[m.PreparedOffset-1] = true
		}
	}
	return found, nil
}

// appending is the append of one copy. It implements store.Waiter.
type appending struct {
	store.Patient
	message  *store.Message
	original int64 // the physical offset of the copied message
	pending  *sync.WaitGroup
	err      error
}

// Appended records whether the copy is in the log. The copy need not be committed, because the record with the lane's
// new offset follows it in the log.
func (c *appending) Appended(a *store.Appended) {
	if !a.InLog() {
		c.err = fmt.Errorf("store a message in topic %s: %s: %v", c.message.Topic, a.Status, a.Err)
	}
}

func (c *appending) Flush() { c.pending.Done() }
