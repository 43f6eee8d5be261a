// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package rollout

import (
	"cmp"
	"time"

	"github.com/goddard-mq/goddard/internal/broker/table/retry"
	"github.com/goddard-mq/goddard/internal/store"
	"github.com/goddard-mq/goddard/internal/wire/message"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

const (
	// Pause is the time after which a request that waits at a message is tried again.
	Pause = time.Second
	// maxFilterTime limits how long a read evaluates filters, because those of other members may be expensive.
	maxFilterTime = 20 * time.Millisecond
)

// Read calls read, which must execute r, and makes it end before the first message that the reader rejects and another
// member wants.
//
// unfiltered is true if the broker does not know the reader's filter, and sends all messages for the client to filter.
// The read then ends before each message about which the members disagree.
//
// If waits is true, the result says that there is no new message. No arrival announces the end of that wait, so the
// caller must try again after Mismatch.Pause.
func (m *Mismatch) Read(r *store.ReadRequest, unfiltered bool, read func() store.ReadResult) (res store.ReadResult, waits bool) {
	own := r.Filter
	filterTime := r.FilterTime
	g := &guard{request: r, own: own, unfiltered: unfiltered, members: m.filtersIn(r.Topic)}
	queue := store.QueueName{Topic: r.Topic, QueueID: r.QueueID}
	g.buried, g.job = m.overdue(queue)
	if own != nil || unfiltered {
		r.Filter = g
		r.FilterTime = cmp.Or(filterTime, maxFilterTime)
	}
	res = read()
	r.Filter = own
	r.FilterTime = filterTime

	// The result can end before the message, for example if a change of consumer lanes has discarded it.
	stopped := g.stopped && g.stopAt < res.Next
	if stopped {
		res.Next = max(g.stopAt, r.Offset)
	}
	if stopped && g.job != nil {
		m.service.submit(g.job)
	}
	m.note(queue, res.Next, stopped)
	if stopped && res.Count == 0 && res.Next == r.Offset {
		return store.ReadResult{Status: store.OffsetOverflowOne, Next: r.Offset, Min: res.Min, Max: res.Max}, true
	}
	return res, false
}

// Pause returns the time after which a request that waits at a message is tried again.
func (m *Mismatch) Pause() time.Duration {
	if m.Overdue && m.service.d.Leads() {
		return overduePause
	}
	return Pause
}

// Wants reports whether any member wants a message with these properties.
func (m *Mismatch) Wants(properties []byte) bool {
	return countMatches(m.filters, properties) > 0
}

// filtersIn returns the members' filters for a stored topic. A retry topic can hold the messages of another group, too.
func (m *Mismatch) filtersIn(topic string) []store.Filter {
	if !protocol.IsRetryTopic(topic) {
		return m.filters
	}
	owned := make([]store.Filter, len(m.filters))
	for i, f := range m.filters {
		owned[i] = &retry.Filter{Topic: topic, Group: m.group, Next: f}
	}
	return owned
}

// guard is the filter of one read. It selects the reader's messages up to the one at which the queue must wait, and none
// after that. It implements store.RecordFilter.
type guard struct {
	request    *store.ReadRequest
	own        store.Filter // is nil if the reader gets all messages
	unfiltered bool
	members    []store.Filter
	buried     map[int64]bool // has the queue offsets that are dead letters
	job        *job           // collects further dead letters; it is nil before the timeout

	stopped bool
	stopAt  int64 // is the queue offset of the message at which the queue must wait, if stopped is true
}

func (g *guard) NeedsProperties() bool { return true }

func (g *guard) MatchProperties(properties []byte) bool { return matches(g.own, properties) }

func (g *guard) MatchTags(code int64) bool {
	if g.stopped && !g.job.hasRoom() {
		return false
	}
	for _, f := range g.members {
		if f == nil || f.MatchTags(code) {
			return true
		}
	}
	return g.own == nil || g.own.MatchTags(code)
}

func (g *guard) MatchRecord(r *message.Record) bool {
	offset := r.QueueOffset
	if topic := g.request.Topic; protocol.IsLMQ(topic) && string(r.Topic) != topic {
		offset = message.OffsetInLMQ(r.Properties, topic)
	}
	if r.SysFlag&message.FlagNeedUnwrap != 0 && offset < g.request.Offset {
		return false // An earlier read has stopped inside this batch, and has delivered the message.
	}
	wanted := g.MatchProperties(r.Properties)
	if wanted && !g.unfiltered {
		return !g.stopped
	}
	n := countMatches(g.members, r.Properties)
	if n == 0 || (wanted && n == len(g.members)) {
		return wanted && !g.stopped
	}
	if g.buried[offset] {
		return false
	}
	if !g.stopped {
		g.stopped = true
		g.stopAt = offset
	}
	if g.job.hasRoom() {
		g.job.add(offset, r)
	}
	return false
}

// matches reports whether a filter, which may be nil, selects a message with these properties.
func matches(f store.Filter, properties []byte) bool {
	if f == nil {
		return true
	}
	tags, _ := message.FindProperty(properties, message.PropTags)
	return f.MatchTags(message.TagsCode(tags)) && (!f.NeedsProperties() || f.MatchProperties(properties))
}

func countMatches(filters []store.Filter, properties []byte) (n int) {
	for _, f := range filters {
		if matches(f, properties) {
			n++
		}
	}
	return n
}
