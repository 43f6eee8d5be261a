// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package transaction

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strconv"
	"time"

	"github.com/goddard-mq/goddard/internal/broker/table/group"
	"github.com/goddard-mq/goddard/internal/store"
	"github.com/goddard-mq/goddard/internal/wire/message"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// maxUnanswered is the number of checks that a connection gets before it answers one. Java clients drop checks if more than 2000 wait.
const maxUnanswered = 1000

// due is a transaction that is old enough to be checked.
type due struct {
	queueOffset, physicalOffset, storeTime int64
	checks                                 int32
	lastCheck                              int64
	about                                  *about
	// unasked is true if the transaction is given up only because no producer could be asked.
	unasked bool
}

// groupDue holds the transactions of a producer group that are due.
type groupDue struct {
	name string
	list []due
}

// due returns the transactions to check by producer group, those that have waited longest first, and those to give up.
// Without sweep, it leaves out those that only CheckNow handles.
func (m *Manager) due(ctx context.Context, s *Settings, sweep bool) (groups []*groupDue, old []due) {
	now, aged := m.store.TimeOfDay().UnixMilli(), m.store.Now().UnixMilli()
	// A time is in the future if the clock was set back. Its real age is then unknown, so it waits for the next sweep.
	passed := func(since int64, wait time.Duration) bool {
		return now-since >= wait.Milliseconds() || (sweep && since > now)
	}
	isDue := func(d due) bool {
		return d.about != nil && passed(d.storeTime, d.about.immunity) && passed(d.lastCheck, s.pauseAfter(d.checks))
	}
	var all []due
	m.pending.each(func(h *half) {
		d := due{h.queueOffset, h.physicalOffset, h.storeTime, h.checks, h.lastCheck, h.about, false}
		if h.ending == 0 && passed(d.storeTime, s.Timeout) && (sweep || isDue(d)) {
			all = append(all, d)
		}
	})
	slices.SortStableFunc(all, func(a, b due) int { return cmp.Compare(a.lastCheck, b.lastCheck) })
	byName := map[string]*groupDue{}
	var r record
	for _, d := range all {
		if ctx.Err() != nil {
			break
		}
		exhausted := s.Max > 0 && d.checks >= s.Max && d.checks-m.javaChecks(&r, d.physicalOffset) >= s.Max
		expired := sweep && d.storeTime >= 0 && aged-d.storeTime > s.Reserved.Milliseconds()
		if exhausted {
			if sweep && passed(d.lastCheck, s.Interval) { // The producer has had time to answer the last check.
				old = append(old, d)
			}
			continue
		}
		if d.about == nil {
			half, err := m.read(&r, d.physicalOffset)
			if errors.Is(err, store.ErrNoMessage) || (err != nil && expired) {
				old = append(old, d)
			}
			if err != nil {
				continue // else tried again in the next round
			}
			if d.about = m.describe(d.queueOffset, &half); d.about == nil {
				continue // ended meanwhile
			}
			d.storeTime = half.First.StoreTimestamp
		}
		if expired && !m.outlivesRetention(d.about) {
			justConnected := d.checks == 0 && isDue(d)
			d.unasked = justConnected || len(m.askable(d.about)) == 0
			old = append(old, d)
			continue
		}
		if !isDue(d) {
			continue
		}
		g := byName[d.about.group]
		if g == nil {
			g = &groupDue{name: d.about.group}
			byName[g.name], groups = g, append(groups, g)
		}
		g.list = append(g.list, d)
	}
	return groups, old
}

func (m *Manager) describe(queueOffset int64, half *Half) *about {
	p := &m.pending
	p.mu.Lock()
	defer p.mu.Unlock()
	h := p.halves[queueOffset]
	if h == nil {
		return nil
	}
	p.describeLocked(h, half)
	return h.about
}

// javaChecks returns how many checks of a half message a Java broker has counted. They do not count for the limit, because they include
// those that reached no producer, as all do while producers move to this broker.
func (m *Manager) javaChecks(r *record, physicalOffset int64) int32 {
	half, err := m.read(r, physicalOffset)
	if err != nil {
		return 0
	}
	checks, _ := strconv.ParseInt(string(half.checks), 10, 32)
	return int32(max(checks, 0))
}

// round holds the state of the checks between two calls of CheckNow.
type round struct {
	manager    *Manager
	unanswered map[group.Peer]*unanswered
	record     record
	body       []byte
	properties []byte
}

// checkGroup sends the checks of a group until all members have maxUnanswered. It returns true if nothing is left to do for now:
// all checks are sent, or no member is connected.
func (r *round) checkGroup(g *groupDue) (done bool) {
	for len(g.list) > 0 {
		if len(r.manager.cfg.Producers(g.name)) == 0 {
			return true
		}
		d := &g.list[0]
		conns := r.manager.askable(d.about)
		if len(conns) == 0 {
			g.list = g.list[1:]
			continue
		}
		half, err := r.manager.read(&r.record, d.physicalOffset)
		if err != nil {
			g.list = g.list[1:]
			continue
		}
		conns = r.manager.closest(d.about, half.Record.BornHost, d.checks, conns)
		// Another member each time: one may hang.
		conn := r.choose(conns, int(d.queueOffset%int64(len(conns)))+int(d.checks))
		if conn == nil {
			return false
		}
		r.ask(d, &half, conn)
		g.list = g.list[1:]
	}
	return true
}

// askable returns the producers that may get the checks of some transactions.
func (m *Manager) askable(a *about) []group.Peer {
	conns := m.cfg.Producers(a.group)
	if may := m.cfg.MayCheck; may != nil {
		refused := func(c group.Peer) bool { return !may(c, a.topic) }
		if slices.ContainsFunc(conns, refused) {
			conns = slices.DeleteFunc(slices.Clone(conns), refused)
		}
	}
	return m.inNamespaceOf(a, conns)
}

// CanAsk reports whether a producer is connected that may get the checks of a producer group's transactions in a topic.
func (m *Manager) CanAsk(topic, producerGroup string) bool {
	return len(m.askable(&about{topic: topic, group: producerGroup})) > 0
}

// choose returns the first connection, starting with number first, that can get another check, or nil.
func (r *round) choose(conns []group.Peer, first int) group.Peer {
	p := &r.manager.pending
	p.mu.Lock()
	defer p.mu.Unlock()
	for i := range conns {
		conn := conns[(first+i)%len(conns)]
		if u := r.unanswered[conn]; (u == nil || u.count < maxUnanswered) && !conn.Backlogged() {
			return conn
		}
	}
	return nil
}

// ask sends a check to a producer. The check counts if it could be sent.
func (r *round) ask(d *due, half *Half, conn group.Peer) {
	m := r.manager
	u := r.unanswered[conn]
	if u == nil {
		u = new(unanswered)
		r.unanswered[conn] = u
	}
	checks, lastCheck, ok := m.pending.asked(d.queueOffset, u, m.store.TimeOfDay())
	if !ok {
		return // ended meanwhile
	}
	if err := conn.CheckTransaction(r.request(half, checks)); err != nil {
		m.pending.notAsked(d.queueOffset, lastCheck)
	}
}

// request returns the check of a half message, which is the body, with the topic and queue to which it was sent.
func (r *round) request(half *Half, checks int32) (*protocol.CheckTransactionHeader, []byte) {
	m := half.Record
	p := appendWithout(r.properties[:0], m.Properties, message.PropCheckTimes, message.PropWait, message.PropCRC32)
	p = appendIfFits(p, message.MaxProperties, message.PropCheckTimes, strconv.Itoa(int(checks)))
	p = appendIfFits(p, message.MaxProperties, message.PropWait, "false")
	if half.immunity != nil {
		p = appendIfFits(p, message.MaxProperties, message.PropPreparedQueueOff, strconv.FormatInt(m.QueueOffset, 10))
	}
	r.properties = p
	copied := *m
	copied.Topic, copied.QueueID, copied.Properties = half.Topic, half.QueueID, p
	r.body = message.AppendRecord(r.body[:0], &copied)
	id := string(half.ID)
	return &protocol.CheckTransactionHeader{
		Topic: string(half.Topic), TranStateTableOffset: half.First.QueueOffset, CommitLogOffset: half.First.PhysicalOffset, MsgID: id, TransactionID: id,
		OffsetMsgID: string(message.AppendOffsetID(nil, m.StoreHost, m.PhysicalOffset)), BrokerName: r.manager.cfg.Broker,
	}, r.body
}

// asked counts a check, to which u has to answer. It returns the number of checks including this one, and the time of the one before.
func (p *pending) asked(queueOffset int64, u *unanswered, now time.Time) (checks int32, lastCheck int64, ok bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	h := p.halves[queueOffset]
	if h == nil || h.ending != 0 {
		return 0, 0, false
	}
	if h.asked != nil {
		h.asked.count-- // the answer is not expected any more
	}
	lastCheck = h.lastCheck
	h.checks, h.lastCheck, h.asked = h.checks+1, now.UnixMilli(), u
	u.count++
	p.changes++
	return h.checks, lastCheck, true
}

// notAsked undoes asked.
func (p *pending) notAsked(queueOffset, lastCheck int64) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if h := p.halves[queueOffset]; h != nil && h.asked != nil {
		h.asked.count--
		h.checks, h.lastCheck, h.asked = h.checks-1, lastCheck, nil
	}
}
