// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package cutover

// After a forced promotion, running clients have offsets from the lost tail. A consumer that has read a queue up to 105, of which the mirror
// has 100 messages, would skip five new ones. Even an offset below 100 is unsafe: the retry of a message before it may have been in the tail.
//
// So a group gets no further than its committed offset, or than this broker has delivered, unless the client has asked this broker for the
// offset of the group. Unlike a pending reset, this rule covers all members, however late they arrive, and groups that the mirror does not know.

import (
	"strconv"
	"time"

	"github.com/goddard-mq/goddard/internal/access/router"
	"github.com/goddard-mq/goddard/internal/store"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/vsync"
	"github.com/goddard-mq/goddard/internal/wire/message"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

const (
	// staleTime is how long after a forced promotion requests are checked. An election in this time repeats the messages that consumers
	// have not committed.
	staleTime = 72 * time.Hour
	// firstCommit is how long a new group may consume until the mirror has an offset of it.
	firstCommit = time.Minute
	// maxInformed limits the memory of informed. A consumer that is forgotten continues at the offset of its group.
	maxInformed = 1 << 18
)

// forced returns the first forced promotion of the last staleTime, or nil.
func (t *Table) forced() *protocol.Promotion {
	next, pending := t.pending()
	all := t.now.Load().Promotions
	for i := range all {
		if p := &all[i]; p.Forced && t.d.Store.TimeOfDay().Sub(time.UnixMilli(p.Time)) < staleTime {
			return p
		}
	}
	if pending && next.Forced { // clients are served from the decision on
		return new(next)
	}
	return nil
}

// reader is a client that reads a queue for a group.
type reader struct {
	conn         uint64
	topic, group string
	queue        int32
}

// informed is the set of the readers that have got their offset from this broker.
type informed struct {
	mu      vsync.Mutex
	readers map[reader]bool
}

func (s *informed) add(r reader) {
	if max(len(r.topic), len(r.group)) > protocol.MaxRetryTopicLength {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.readers == nil || len(s.readers) >= maxInformed {
		s.readers = map[reader]bool{}
	}
	s.readers[r] = true
}

func (s *informed) has(r reader) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.readers[r]
}

// checksOffsets reports whether clients may have offsets from a lost tail.
func (t *Table) checksOffsets() bool { return t.oldEnds.Load() != nil || t.forced() != nil }

func (t *Table) noteQuery(x *remoting.Exchange, _ bool) (*remoting.Command, error) {
	var h protocol.QueryOffsetHeader
	if t.checksOffsets() && h.Decode(x.Request.Fields) == nil {
		t.informed.add(reader{x.Conn.ID(), string(h.Topic), string(h.ConsumerGroup), h.QueueID})
	}
	return nil, nil
}

// stale reports whether an offset of a reader may be from a lost tail.
func (t *Table) stale(r reader, offset int64) bool {
	committed, _ := t.d.Offsets.Query(r.topic, r.group, r.queue)
	pulled, _ := t.d.Offsets.Pulled(r.topic, r.group, r.queue)
	return offset > max(committed, pulled, 0) && !protocol.IsPredefinedGroup(r.group) && !t.informed.has(r)
}

// storesOffsets reports whether the broker stores the offsets of the consumer that has sent a pull.
func (t *Table) storesOffsets(h *protocol.PullRequest) bool {
	if c := t.d.Members.ConsumersBytes(h.Group); c != nil && (c.Model == protocol.Broadcasting || c.Type != protocol.ConsumeActively) {
		return c.Model != protocol.Broadcasting
	}
	return h.SysFlag&protocol.PullCommit != 0 || t.d.Offsets.Offsets(string(h.Topic), string(h.Group)) != nil
}

// apart reports whether the broker is a slave at which the offsets of its master's consumers mean other messages.
func (t *Table) apart() bool { return t.d.Diverged() && !t.d.State.Leads() }

var errApart = protocol.Errorf(protocol.ServiceNotAvailable,
	"this slave has other messages than its master, so it serves no consumers: see 'goddard status'")

// checkPull sends a consumer with a stale offset to the offset of its group.
func (t *Table) checkPull(x *remoting.Exchange, inline bool) (*remoting.Command, error) {
	var h protocol.PullRequest
	apart := t.apart()
	if (!apart && !t.checksOffsets()) || h.Decode(x.Request.Fields) != nil {
		return nil, nil
	}
	r := reader{x.Conn.ID(), string(h.Topic), string(h.Group), h.QueueID}
	if apart && !protocol.IsPredefinedGroup(r.group) {
		return nil, errApart
	}
	if t.mustWait(r, h.QueueOffset) {
		return nil, errUnresolved
	}
	p := t.forced()
	if p == nil {
		return t.checkTail(r, &h), nil
	}
	if !t.stale(r, h.QueueOffset) || !t.storesOffsets(&h) {
		return nil, nil
	}
	next, known := t.d.Offsets.Query(r.topic, r.group, r.queue)
	if !known {
		if inline {
			return nil, router.ErrWouldBlock
		}
		if next = t.d.Store.OffsetByTime(r.topic, r.queue, p.CopiedUntil-firstCommit.Milliseconds(), false); h.QueueOffset <= next {
			return nil, nil
		}
		t.d.Offsets.CommitBytes(h.Topic, h.Group, r.queue, next) // the client asks for it next
	}
	return t.moved(r, next), nil
}

// moved returns the response that makes a reader continue at the offset next.
func (t *Table) moved(r reader, next int64) *remoting.Command {
	first, end := t.d.Store.QueueRange(r.topic, r.queue)
	return &remoting.Command{
		Code:   protocol.PullOffsetMoved,
		Remark: store.OffsetReset.String(),
		Header: &protocol.PullResponse{NextBeginOffset: next, MinOffset: first, MaxOffset: end},
	}
}

// errStaleCommit has a code after which a replica drops an offset that it has kept for the master.
var errStaleCommit = protocol.Errorf(protocol.InvalidParameter,
	"the offset may be from messages that were lost in a crash, a failover or a cut-over, and would skip messages: "+
		"query the offset of the group first")

func (t *Table) checkCommit(x *remoting.Exchange, _ bool) (*remoting.Command, error) {
	if t.apart() {
		return nil, errApart
	}
	var h protocol.UpdateOffsetHeader
	if !t.checksOffsets() || h.Decode(x.Request.Fields) != nil {
		return nil, nil
	}
	r := reader{x.Conn.ID(), string(h.Topic), string(h.ConsumerGroup), h.QueueID}
	stale, err := t.staleCommit(r, h.CommitOffset)
	if stale {
		return nil, errStaleCommit
	}
	return nil, err
}

// staleCommit reports whether a commit could skip messages. It returns an error if that is not known yet.
func (t *Table) staleCommit(r reader, offset int64) (bool, error) {
	if t.mustWait(r, offset) {
		return false, errUnresolved
	}
	end, risk := t.oldEnd(r)
	inTail := risk != TailKept && offset > end
	return (inTail || t.forced() != nil) && t.stale(r, offset), nil
}

// checkID returns the check of a request that has the physical offset and the id of a message in two fields.
func (t *Table) checkID(offsetField, idField string) check {
	return func(x *remoting.Exchange, inline bool) (*remoting.Command, error) {
		p := t.forced()
		if p == nil {
			return nil, nil
		}
		id := x.Request.Fields.Text(idField)
		named, err := strconv.ParseInt(x.Request.Fields.Text(offsetField), 10, 64)
		if err != nil || named < p.At || id == "" {
			return nil, nil
		}
		at := t.d.Locate(named)
		if inline && !t.d.Store.RecordInMemory(at) {
			return nil, router.ErrWouldBlock
		}
		var r message.Record
		if _, err := t.d.Store.ViewRecord(nil, at, &r); err == nil && hasID(&r, named, id) {
			return nil, nil
		}
		return nil, protocol.Errorf(protocol.SystemError, "%s, %d: message %.64s is not there. It may be lost with the site that this mirror has replaced", protocol.ErrNothingToRetry, named, id)
	}
}

// hasID reports whether a client may know a record by an id.
func hasID(r *message.Record, physicalOffset int64, id string) bool {
	has := func(properties []byte, name string) bool {
		value, _ := message.FindProperty(properties, name)
		return string(value) == id
	}
	found := has(r.Properties, message.PropUniqueKey) || has(r.Properties, message.PropOriginID) || id == message.OffsetID(r.StoreHost, physicalOffset)
	if !found && r.SysFlag&message.FlagInnerBatch != 0 {
		_ = message.EachBatchItem(r.Body, func(item message.BatchItem) error { // a damaged batch has no such message
			found = found || has(item.Properties, message.PropUniqueKey)
			return nil
		})
	}
	return found
}
