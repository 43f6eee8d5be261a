// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package cutover

// A broker group can lose the tail of its log without a cut-over, for example in a power cut with ASYNC_FLUSH. New
// messages then get offsets that running consumers have passed already.
//
// A master that may lack a tail notes where its queues end, before it accepts messages. For some time, it then applies
// the checks of stale.go to the offsets beyond these ends. If nothing was lost, no consumer has such an offset.

import (
	"context"
	"time"

	"github.com/goddard-mq/goddard/internal/broker/table/topic"
	"github.com/goddard-mq/goddard/internal/sleep"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// TailRisk says whether a new master may lack messages that consumers have received.
type TailRisk int

const (
	// TailKept means that the master has all such messages.
	TailKept TailRisk = iota
	// TailUnknown means that only a forced step of an operator can have lost some. This is also the state after an
	// ordinary restart, so only groups with connected members are checked.
	TailUnknown
	// TailAtRisk means that the settings for durability allow a loss.
	TailAtRisk
	// OtherHistory means that the last master may have had other messages at any offset. So only the offsets that this
	// broker has stored for the groups are valid.
	OtherHistory
)

// tailTime is how long a master checks offsets against the ends of its queues. Clients reconnect far sooner.
const tailTime = 15 * time.Minute

// oldEnds holds the ends that the queues had when this broker became the master. It is never modified.
type oldEnds struct {
	risk   TailRisk
	noted  time.Time
	topics map[string]topicEnds
	// unresolved holds the marks of earlier masters until resolveMarks has found their ends.
	unresolved []tailMark
}

type topicEnds struct {
	since int64   // tells the topic from a later one with its name, see topic.Config.Since
	ends  []int64 // indexed by queue id
	// marked holds, by queue id, the ascending ends at the marks of earlier masters.
	marked map[int32][]int64
}

// noteEnds starts the checks if this new master may lack the tail of the log.
func (t *Table) noteEnds() {
	marks, risk := t.updateMarks(t.d.TailRisk())
	old := &oldEnds{risk: risk, noted: time.Now(), topics: map[string]topicEnds{}, unresolved: marks}
	if risk == TailKept && len(marks) == 0 && t.forced() == nil {
		return
	}
	t.d.Topics.Each(func(name string, c *topic.Config) bool {
		if t.d.Topics.IsSystem(name) {
			return true
		}
		was := topicEnds{since: c.Since}
		for id := range min(c.ReadQueueNums, protocol.MaxQueues) {
			// NextOffset includes unconfirmed messages, and QueueRange those that only the tiered store has.
			_, end := t.d.Store.QueueRange(name, id)
			was.ends = append(was.ends, max(end, t.d.Store.NextOffset(name, id)))
		}
		old.topics[name] = was
		return true
	})
	if len(old.topics) > 0 {
		t.oldEnds.Store(old)
	}
	// Usually the marked part of the log is readable already, and then no consumer has to wait for runChecks.
	if len(marks) > 0 && marks[len(marks)-1].At <= t.d.Store.Readable() {
		t.resolveMarks()
	}
}

// resolveMarks sets topicEnds.marked. It searches the queues, so the messages of earlier masters must be readable.
func (t *Table) resolveMarks() {
	old := t.oldEnds.Load()
	if old == nil || len(old.unresolved) == 0 {
		return
	}
	next := &oldEnds{risk: old.risk, noted: old.noted, topics: map[string]topicEnds{}}
	for name, was := range old.topics {
		was.marked = map[int32][]int64{}
		for id := range int32(len(was.ends)) {
			for _, m := range old.unresolved {
				if was.since <= m.At {
					was.marked[id] = append(was.marked[id], t.endAt(name, id, m.At))
				}
			}
		}
		next.topics[name] = was
	}
	t.oldEnds.Store(next)
}

var errUnresolved = protocol.Errorf(protocol.SystemBusy,
	"the broker has just become the master, and cannot check this offset yet: try again")

// mustWait reports whether an offset can be judged only after resolveMarks.
func (t *Table) mustWait(r reader, offset int64) bool {
	old := t.oldEnds.Load()
	return old != nil && len(old.unresolved) > 0 && t.stale(r, offset)
}

// runChecks completes the checks, and ends them after tailTime. It returns when ctx ends.
func (t *Table) runChecks(ctx context.Context) error {
	t.resolveMarks()
	if sleep.For(ctx, tailTime) {
		t.oldEnds.Store(nil)
	}
	<-ctx.Done()
	return nil
}

// endsOf returns the old ends of a reader's topic, and whether they include its queue.
func (t *Table) endsOf(old *oldEnds, r reader) (topicEnds, bool) {
	was := old.topics[r.topic]
	c := t.d.Topics.Get(r.topic)
	return was, c != nil && c.Since == was.since && r.queue >= 0 && int(r.queue) < len(was.ends)
}

// oldEnd returns the offset beyond which a reader may have read messages that are lost. The risk is TailKept if the
// reader's offsets are not checked.
func (t *Table) oldEnd(r reader) (int64, TailRisk) {
	old := t.oldEnds.Load()
	seeker := reader{conn: r.conn, topic: r.topic, queue: r.queue}
	if old == nil || t.informed.has(r) || t.informed.has(seeker) {
		return 0, TailKept
	}
	was, noted := t.endsOf(old, r)
	if !noted {
		return 0, TailKept
	}
	committed, _ := t.d.Offsets.Query(r.topic, r.group, r.queue)
	members := t.d.Members.Consumers(r.group)
	if old.risk == OtherHistory && (members == nil || members.Model != protocol.Broadcasting) {
		return max(committed, 0), TailAtRisk
	}
	for _, end := range was.marked[r.queue] {
		if committed <= end { // otherwise the group has passed the check of an earlier master
			return end, TailAtRisk
		}
	}
	if old.risk == TailUnknown && members == nil {
		return 0, TailKept
	}
	return was.ends[r.queue], min(old.risk, TailAtRisk)
}

// noteSeek records that a client asks for an offset of a queue, as it does before it moves there on purpose. The
// request names no group.
func (t *Table) noteSeek(x *remoting.Exchange, _ bool) (*remoting.Command, error) {
	if old := t.oldEnds.Load(); old != nil {
		var h protocol.QueueHeader
		if header.Decode(x.Request.Fields, &h) == nil && old.topics[h.Topic].ends != nil {
			t.informed.add(reader{conn: x.Conn.ID(), topic: h.Topic, queue: h.QueueID})
		}
	}
	return nil, nil
}

// checkTail returns the response to a pull whose offset is from the lost tail, and nil for any other pull.
func (t *Table) checkTail(r reader, h *protocol.PullRequest) *remoting.Command {
	end, risk := t.oldEnd(r)
	if risk == TailKept || t.d.Offsets.PendingReset(h.Topic, h.Group, r.queue) {
		return nil
	}
	if h.QueueOffset <= end {
		t.informed.add(r)
		return nil
	}
	if c := t.d.Members.Consumers(r.group); c != nil && c.Model == protocol.Broadcasting {
		// The group's offsets say nothing about this member, so a member that merely reconnects is moved, too.
		if risk == TailAtRisk {
			return t.moved(r, end)
		}
		return nil
	}
	if !t.stale(r, h.QueueOffset) || !t.storesOffsets(h) {
		return nil
	}
	// A consumer that is moved drops the messages that it holds, so it must continue at its first unfinished one.
	next, _ := t.d.Offsets.Query(r.topic, r.group, r.queue)
	if h.SysFlag&protocol.PullCommit != 0 {
		next = max(next, min(h.CommitOffset, end))
	}
	return t.moved(r, max(next, 0))
}
