// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package pop

import (
	"cmp"
	"errors"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/goddard-mq/goddard/internal/broker/background"
	"github.com/goddard-mq/goddard/internal/broker/deferred/redelivery"
	"github.com/goddard-mq/goddard/internal/broker/table/retry"
	"github.com/goddard-mq/goddard/internal/store"
	"github.com/goddard-mq/goddard/internal/vsync"
	"github.com/goddard-mq/goddard/internal/wire/message"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Tools resend a dead letter to %RETRY%GROUP, whatever the kind of the group, and HTTP consumers send failed messages
// there. No pop reads that topic. So while a group pops, and no member pulls that topic, the expirer forwards its
// messages to the retry topics of POP consumers. This also delivers the retries that a group had when it changed from
// pull to POP.
//
// The offset of the group marks what is forwarded. It is saved after the copies, so a crash loses no message. After a
// crash between the two steps, the next master finds the copies with copiedBefore, and does not store them again.

// watchedGroups holds groups whose retry topics the expirer checks at intervals.
type watchedGroups struct {
	checkAt atomic.Int64 // ms; when the expirer looks at their retry topics

	mu    vsync.Mutex
	until map[string]int64 // by group, when the checks end, ms
}

// notePop records that a group asks for messages, and waits until a time in ms.
func (s *Service) notePop(group string, until int64) {
	if s.popping.note(group, until) {
		background.Notify(s.rescan)
	}
}

// note adds a group until a time in ms. It reports whether the expirer must be woken.
func (p *watchedGroups) note(group string, until int64) (wake bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.until == nil {
		p.until = map[string]int64{}
	}
	p.until[group] = max(p.until[group], until)
	return p.checkAt.CompareAndSwap(never, 0)
}

// due returns the groups that were watched since the last check, if it is time for the next. The check
// after that is due when pause has passed.
func (p *watchedGroups) due(now int64, pause time.Duration) []string {
	p.mu.Lock()
	defer p.mu.Unlock()
	if !pauseOver(p.checkAt.Load(), now) {
		return nil
	}
	groups := slices.Sorted(maps.Keys(p.until))
	maps.DeleteFunc(p.until, func(_ string, until int64) bool { return until < now })
	if p.checkAt.Store(never); len(groups) > 0 {
		p.checkAt.Store(now + pause.Milliseconds())
	}
	return groups
}

// forwardRetries forwards the next messages of each group that pops.
func (e *expirer) forwardRetries() (err error) {
	pause := checkPause
	if e.d.Broker().QuickRetries {
		pause = quickCheckPause
	}
	for _, group := range e.popping.due(e.d.Now(), pause) {
		if e.d.Divider.IsLane(group) && !e.d.Divider.IsActive(group) { // package canary returns these retries to the base
			continue
		}
		t, members := e.d.Topics.Get(protocol.RetryTopic(group)), e.d.Members.Consumers(group)
		toAll := e.d.Groups.Get(group).DeliversToAll() // such a group cannot pull its retry topic
		if t == nil || !protocol.CanRead(t.Perm) || !toAll && members != nil && members.Subscriptions[t.TopicName] != nil || e.Pops(group, t.TopicName) {
			continue
		}
		onlyPops := toAll || members != nil && members.Type == protocol.ConsumePop
		for id := range min(t.ReadQueueNums, protocol.MaxQueues) {
			err = errors.Join(err, e.forward(key{name{group, t.TopicName}, id}, t.Since, onlyPops))
		}
	}
	return err
}

// forward forwards the messages of one read. Unless onlyPops is set, it stops at a message of a topic that the group may still pull.
func (e *expirer) forward(k key, topicSince int64, onlyPops bool) error {
	first, end := e.d.Store.QueueRange(k.topic, k.id)
	from, _ := e.d.Offsets.Query(k.topic, k.group, k.id)
	if from = max(from, first); from >= end {
		return nil
	}
	if err := e.admitPop(); err != nil {
		return err
	}
	_, reset := e.d.Offsets.TakeReset([]byte(k.topic), []byte(k.group), k.id)
	if reset {
		e.wasReset[k] = true
	}
	if copied, ok := e.unconfirmed[k]; ok && !reset && copied.from == from && copied.topicSince == topicSince {
		return e.confirmForwarded(k, copied)
	}
	delete(e.unconfirmed, k)
	data, res := e.d.Store.Read(nil, &store.ReadRequest{
		Topic: k.topic, QueueID: k.id, Offset: from, MaxCount: expiryBatch, Filter: &retry.Filter{Topic: k.topic, Group: k.group}, Inspection: true,
	})
	if res.Status == store.Unreadable {
		return unreadable(k, from, res.Err)
	}
	records, err := message.DecodeAll(data)
	if err != nil {
		return unreadable(k, from, err)
	}
	var copies []*copying
	var pending sync.WaitGroup
	next := res.Next
	g := e.d.Groups.Get(k.group)
	lite := g != nil && g.LiteParent() != ""
	for i := range records {
		r := &records[i]
		origin, _ := message.FindProperty(r.Properties, message.PropRetryTopic)
		to := name{k.group, cmp.Or(redelivery.LetterTopic(k.topic, r.Properties), string(origin))}
		if !lite && !onlyPops && !e.Pops(to.group, to.topic) {
			next = r.QueueOffset
			break
		}
		// A message becomes a dead letter in a lite group, which has no retries, and if its topic was deleted since the
		// consumer sent it back. If the message has waited for a delay, PreparedOffset is where it has waited.
		sentBackAt := cmp.Or(r.PreparedOffset, r.PhysicalOffset)
		dead := lite || !e.d.Topics.Existed(to.topic, sentBackAt)
		c := &copying{s: e.Service, pending: &pending, expiry: expiry{
			queue:      &queue{key: key{name: to}},
			lease:      lease{offset: r.QueueOffset, popTime: e.d.Now(), uncounted: true},
			deadLetter: dead,
		}}
		copies = append(copies, c)
		if c.message, c.err = e.copyOf(r, &c.expiry); c.err != nil {
			break
		}
		c.visibleAt = r.StoreTimestamp // no copy can be older
		// Skip a message that an earlier master has already copied. But if an operator has reset the group's offset in
		// this queue, copy the message anyway: the operator wants it delivered again.
		if c.repeatsLetter(r) || (!e.wasReset[k] && e.copiedBefore(c)) {
			continue
		}
		pending.Add(1)
		e.d.Store.Append(&c.message, c)
	}
	e.d.Store.Commit()
	pending.Wait()
	if i := slices.IndexFunc(copies, func(c *copying) bool { return c.err != nil }); i >= 0 {
		next, err = copies[i].offset, copies[i].err
	}
	if next <= from {
		return err
	}
	return errors.Join(err, e.confirmForwarded(k, forwarded{topicSince: topicSince, from: from, next: next}))
}

// forwarded is a range [from, next) of offsets in a queue of %RETRY%GROUP. The copies of its messages are in the log.
type forwarded struct {
	topicSince int64 // topic.Config.Since, which tells a re-created topic from the deleted topic
	from, next int64
}

// confirmForwarded waits until forwarded copies are safe, and then moves the group's offset past their originals. If
// the wait fails, the copies stay in the log. So the next round must only wait again, and must not copy again.
func (e *expirer) confirmForwarded(k key, copied forwarded) error {
	if err := errors.Join(e.commit(), e.d.Store.Sync()); err != nil {
		e.unconfirmed[k] = copied
		return err
	}
	delete(e.unconfirmed, k)
	e.d.Offsets.Commit(k.topic, k.group, k.id, copied.next)
	if _, end := e.d.Store.QueueRange(k.topic, k.id); copied.next < end {
		e.notePop(k.group, 0)
		e.popping.checkAt.Store(0)
	}
	return e.d.State.SaveOffsets() // copiedBefore finds only the copies of one round
}
