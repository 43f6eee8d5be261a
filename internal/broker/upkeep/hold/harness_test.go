// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package hold_test

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/goddard-mq/goddard/internal/broker/table/group"
	"github.com/goddard-mq/goddard/internal/broker/table/offset"
	"github.com/goddard-mq/goddard/internal/broker/upkeep/diskshare"
	"github.com/goddard-mq/goddard/internal/broker/upkeep/hold"
	"github.com/goddard-mq/goddard/internal/store"
	"github.com/goddard-mq/goddard/internal/testcluster/virtual/brokerparts"
	"github.com/goddard-mq/goddard/internal/wire/message"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

const (
	// reserved is the retention time of the tests, and unreadReserved that of unread messages.
	reserved       = 10 * time.Minute
	unreadReserved = 3 * reserved
	// heartbeats is the time for which a new master waits for its clients.
	heartbeats = 90 * time.Second
)

// master is a Service with the topic orders, which has one queue. It is also the hold.Segments of that Service.
type master struct {
	*brokerparts.Parts
	holds *hold.Service

	configMu         sync.Mutex // orders changes of config and the surveys that begin by themselves
	config           store.RetentionConfig
	chosen, slave    bool
	movedWhole       bool
	moving           bool
	verdict          diskshare.Verdict
	resent           protocol.Resends
	masterBegin      int64
	timesAreUnknown  bool
	filteredMessages int // counts the messages that a filter has tested
}

func withMaster(t *testing.T, situation string, test func(m *master)) {
	brokerparts.Run(t, situation, func(p *brokerparts.Parts) {
		m := newMaster(p)
		m.connect()
		m.lead()
		test(m)
	})
}

func newMaster(p *brokerparts.Parts) *master {
	m := &master{Parts: p, config: store.DefaultConfig().Retention}
	m.config.HoldUnread = true
	m.config.Reserved = reserved
	m.config.UnreadReserved = unreadReserved
	m.config.Interval = time.Hour // A test begins each survey itself.
	m.create()
	p.PutTopic("orders", 1, 1)
	return m
}

// replace gives the stored state to a new master.
func (m *master) replace() {
	m.create()
	m.connect()
	m.lead()
}

func (m *master) create() {
	p := m.Parts
	m.holds = hold.New(hold.Deps{
		Logger:          p.Logger,
		Topics:          p.Topics,
		Groups:          p.Groups,
		Readers:         p.Readers,
		Learnt:          p.Learnt,
		FileBytes:       1000,
		Config:          m.retention,
		RetentionChosen: func() bool { return m.chosen },
	})
}

func (m *master) retention() *store.RetentionConfig {
	m.configMu.Lock()
	defer m.configMu.Unlock()
	config := m.config
	return &config
}

// configure runs a function that changes m.config.
func (m *master) configure(change func()) {
	m.configMu.Lock()
	defer m.configMu.Unlock()
	change()
}

func (m *master) connect() {
	m.holds.Connect(hold.Parts{
		Store:        m.Store,
		IsMaster:     func() bool { return !m.slave },
		MasterBegin:  func() int64 { return m.masterBegin },
		OffsetByTime: m.offsetByTime,
		Resends:      func(string) protocol.Resends { return m.resent },
		MovedWhole:   func(string) bool { return m.movedWhole },
		Filter:       m.filter,
		Segments:     m,
	})
}

// lead begins a term of the master, with a survey.
func (m *master) lead() { m.Go(m.holds.Component().Run) }

func (m *master) offsetByTime(_ context.Context, q store.QueueName, ms int64) (int64, error) {
	if m.timesAreUnknown {
		return 0, errors.New("the disk has failed")
	}
	offset, end := m.Store.QueueRange(q.Topic, q.QueueID)
	for offset < end && m.Store.TimeOf(q.Topic, q.QueueID, offset) < ms {
		offset++
	}
	return offset, nil
}

// tagFilter matches the messages with one tag.
type tagFilter struct {
	tag    string
	tested *int
}

func (tagFilter) MatchTags(int64) bool  { return true }
func (tagFilter) NeedsProperties() bool { return true }

func (f tagFilter) MatchProperties(properties []byte) bool {
	*f.tested++
	tag, _ := message.FindProperty(properties, message.PropTags)
	return string(tag) == f.tag
}

func (m *master) filter(_, _, _, expression string) (store.Filter, error) {
	if expression == "*" {
		return nil, nil
	}
	return tagFilter{expression, &m.filteredMessages}, nil
}

func (m *master) MayMove(bool) bool           { return m.moving }
func (m *master) Verdict() *diskshare.Verdict { return &m.verdict }

// Measure takes each message for 10 bytes.
func (m *master) Measure(hold.Want) func(from, end int64) int64 {
	return func(from, end int64) int64 { return 10 * max(end-from, 0) }
}

func (m *master) join(name, client, expression string) group.Peer {
	return m.Join(group.Membership{Group: name}, client, "orders", expression)
}

// pulled records that a group has just pulled the queue of orders up to an offset.
func (m *master) pulled(name string, next int64) {
	m.Offsets.SetPulled([]byte("orders"), []byte(name), 0, offset.Pull{Next: next, At: time.Now()})
}

// wanted describes the result of Wanted, with "QUEUE FROM UNEXPIRED FIRM END" for each queue. If some messages are spare,
// "spare below HELD" or "unclaimed" follows, and so may "undecided".
func (m *master) wanted(withSegments ...string) string {
	m.Helper()
	hasSegments := map[string]bool{}
	for _, topic := range withSegments {
		hasSegments[topic] = true
	}
	wants, err := m.holds.Wanted(m.Context(), time.Now(), hasSegments)
	m.Must(err)
	var texts []string
	for _, w := range wants {
		text := fmt.Sprintf("%s %d %d %d %d", w.Queue.Topic, w.From, w.Unexpired, w.Firm, w.End)
		if w.Unclaimed {
			text += " unclaimed"
		} else if w.Held > w.From {
			text += fmt.Sprint(" spare below ", w.Held)
		}
		if w.Undecided {
			text += " undecided"
		}
		texts = append(texts, text)
	}
	slices.Sort(texts)
	return strings.Join(texts, ", ")
}

func neverExpired(string) bool { return false }

// needs returns the first group that keeps the whole log on a full disk, or "".
func (m *master) needs() string {
	m.Helper()
	err := m.holds.Needs(m.Store.LogEnd(), neverExpired)
	if e, ok := errors.AsType[*protocol.HoldError](err); ok {
		return e.Holds[0].Group
	}
	m.Must(err)
	return ""
}

// states describes the holds in a topic, with "GROUP MESSAGES STATE" for each.
func (m *master) states(topic string) string {
	var texts []string
	for _, h := range m.holds.Of(m.Context(), m.Topics.Get(topic)).Holds {
		texts = append(texts, fmt.Sprintf("%s %d %s", h.Group, h.Messages, cmp.Or(h.State, "-")))
	}
	return strings.Join(texts, ", ")
}
