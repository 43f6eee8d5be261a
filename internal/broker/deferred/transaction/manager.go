// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package transaction

import (
	"context"
	"errors"
	"log/slog"
	"math"
	"net/netip"
	"sync"
	"time"

	"github.com/goddard-mq/goddard/internal/broker/deferred/redelivery"
	"github.com/goddard-mq/goddard/internal/broker/table/group"
	"github.com/goddard-mq/goddard/internal/disk/vfs"
	"github.com/goddard-mq/goddard/internal/sleep"
	"github.com/goddard-mq/goddard/internal/store"
	"github.com/goddard-mq/goddard/internal/vsync"
	"github.com/goddard-mq/goddard/internal/wire/message"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Offsets is the table of committed offsets.
type Offsets interface {
	Query(topic, group string, queueID int32) (offset int64, ok bool)
	Commit(topic, group string, queueID int32, offset int64)
}

// Settings are read at each use.
type Settings struct {
	Timeout  time.Duration // age from which a transaction is checked
	Interval time.Duration // between two checks
	Max      int32         // number of checks after which a transaction is given up; 0: no limit
	Reserved time.Duration // age at which it is given up even if no producer could be asked
	// PropertyLimit is the number of bytes of properties that the store accepts.
	PropertyLimit int
}

// Config configures a Manager. Its functions must not block, except for CreateTopic.
type Config struct {
	FS        vfs.FS // nil: vfs.OS
	Path      string // of transactions.json
	Logger    *slog.Logger
	Broker    string         // name of the broker
	Host      netip.AddrPort // address of the broker in messages
	Offsets   Offsets
	Settings  func() Settings
	Producers func(group string) []group.Peer // open connections of the members of a producer group
	// MayCheck reports whether a producer may be asked about the transactions of a topic. nil: all may.
	MayCheck func(producer group.Peer, topic string) bool
	// Confirmed reports whether a producer has joined with a heartbeat, or needs none because no topic is in a namespace.
	// If it is nil, all producers count as confirmed.
	Confirmed func(producer group.Peer) bool
	// Namespaces reports whether the cluster keeps namespaces apart. If it is nil, the cluster does not.
	Namespaces func() bool
	// TopicExists reports whether a topic exists, and has existed since a physical offset. If it is nil, all topics do.
	TopicExists func(topic string, physicalOffset int64) bool
	// CreateTopic creates TRANS_CHECK_MAX_TIME_TOPIC if it does not exist, and waits until it is on disk.
	CreateTopic func() error
	// Resends returns the messages of TRANS_CHECK_MAX_TIME_TOPIC that an operator has sent again. It may be nil.
	Resends func() protocol.Resends
	Ended   func(d Decision) // called for each transaction that ended
}

// Manager holds the transactions that are neither committed nor rolled back. It asks producers for the outcome of old ones, and gives
// them up in the end.
type Manager struct {
	cfg     Config
	store   *store.Store // set by Load
	copied  copied
	pending pending
	saved   saved
	senders senders
	// unrecorded are queue offsets of half messages whose transactions have ended, but without an op message. They are found at the start.
	unrecorded []int64

	roundMu vsync.Mutex // It is held while checks are sent, and is taken before pending.mu.
	round   *round
}

// New returns a manager. Load must be called before messages are appended to the store.
func New(cfg Config) *Manager {
	m := &Manager{cfg: cfg, pending: pending{
		halves: map[int64]*half{}, moved: map[int64]position{}, kinds: map[about]*about{}, byGroup: map[string]int{},
		answered: make(chan struct{}, 1),
	}}
	m.senders.byConn = map[uint64]*sender{}
	m.senders.inNamespace = map[string]bool{}
	return m
}

// Arrived must be called for each message that is added to the store, before its sender is answered. It does not block.
func (m *Manager) Arrived(a *store.Arrival) {
	m.update(a)
	m.copied.last = a.PhysicalOffset
}

func (m *Manager) update(a *store.Arrival) {
	if a.QueueID != 0 {
		return
	}
	p := &m.pending
	switch a.Topic {
	case protocol.TopicTransHalf:
		p.mu.Lock()
		if !m.copied.endedAhead(a.Next - 1) {
			p.addLocked(a.Next-1, a.PhysicalOffset, a.StoreTimestamp)
		}
		var r message.Record
		if _, err := message.DecodeRecord(a.Record, &r, false); err == nil {
			p.noteCopyLocked(&r)
			if half, err := Decode(&r); err == nil && p.halves[a.Next-1] != nil {
				p.describeLocked(p.halves[a.Next-1], &half)
			}
		}
		p.halfEnd = a.Next
		p.mu.Unlock()
	case protocol.TopicTransOpHalf:
		p.mu.Lock()
		unsure := p.unsure > 0
		p.mu.Unlock()
		if unsure || a.PhysicalOffset < m.copied.end {
			m.endCopied(a.PhysicalOffset)
		}
		p.mu.Lock()
		p.opEnd = a.Next
		p.mu.Unlock()
	}
}

// Begin starts to end the transaction of the half message at these offsets. started is true if the caller must store the decision and
// call Finish. If it is false and err is nil, the decision is the same as an earlier one: if joined is true, reply is among the
// duplicates that Finish returns for that one, else it is stored already. reply may be nil.
func (m *Manager) Begin(queueOffset, physicalOffset int64, d Decision, reply redelivery.Reply) (started, joined bool, err error) {
	return m.pending.begin(queueOffset, physicalOffset, d, reply)
}

// Finish ends a transaction if its decision is stored. If not, the transaction stays pending. It returns the duplicates of the request
// for which Begin was called first. They get the same response.
func (m *Manager) Finish(queueOffset int64, stored bool) (duplicates []redelivery.Reply) {
	d, duplicates := m.pending.finish(queueOffset, stored)
	if d != 0 {
		m.cfg.Ended(d)
	}
	return duplicates
}

// Unconfirmed is called instead of Finish if the decision is in the log, but the other brokers of the group have not confirmed it. The
// transaction stays pending until the op message arrives. That does not happen if another master is elected that does not have it.
func (m *Manager) Unconfirmed(queueOffset int64) {
	p := &m.pending
	p.mu.Lock()
	defer p.mu.Unlock()
	if h := p.halves[queueOffset]; h != nil && !h.unsure {
		h.unsure = true
		p.unsure++
	}
}

// Unknown records that a producer does not know the outcome of a transaction yet.
func (m *Manager) Unknown(queueOffset int64) {
	p := &m.pending
	p.mu.Lock()
	defer p.mu.Unlock()
	if h := p.halves[queueOffset]; h != nil {
		h.unknown = true
		p.changes++
		p.answeredLocked(h)
	}
}

// First returns the physical offset of the first pending half message, or math.MaxInt64.
func (m *Manager) First() int64 {
	p := &m.pending
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.oldest == nil {
		return math.MaxInt64
	}
	return p.oldest.physicalOffset
}

// Len returns the number of pending transactions.
func (m *Manager) Len() int {
	m.pending.mu.Lock()
	defer m.pending.mu.Unlock()
	return len(m.pending.halves)
}

// StoredBefore returns the number of pending transactions that began before a time in Unix milliseconds.
func (m *Manager) StoredBefore(ms int64) (n int64) {
	m.pending.each(func(h *half) {
		if h.storeTime < ms {
			n++
		}
	})
	return n
}

// Topics returns the number of pending transactions by topic. The topic is "" while the half message cannot be read.
func (m *Manager) Topics() map[string]int {
	counts := map[string]int{}
	m.pending.each(func(h *half) {
		if h.about == nil {
			counts[""]++
		} else {
			counts[h.about.topic]++
		}
	})
	return counts
}

// EachSize calls use for the half message of each pending transaction that has been read. use must not block.
func (m *Manager) EachSize(use func(topic string, physicalOffset, bytes int64)) {
	m.pending.each(func(h *half) {
		if h.about != nil {
			use(h.about.topic, h.physicalOffset, int64(h.size))
		}
	})
}

// saveInterval is the time between two writes of the state.
const saveInterval = 5 * time.Second

// Run checks old transactions and saves the state until ctx ends.
func (m *Manager) Run(ctx context.Context) error {
	var checking sync.WaitGroup
	defer checking.Wait()
	checking.Go(func() { m.runChecks(ctx) })
	m.endCopiedHalves()
	m.recordEnds()
	for sleep.For(ctx, saveInterval) {
		m.recordEnds()
		m.save()
		m.senders.forgetClosed()
	}
	checking.Wait()
	m.save()
	return nil
}

const (
	defaultList = 1000
	maxList     = 10_000
)

// List returns pending transactions whose half messages have the queue offset from or a later one, the oldest first: up to most and
// maxList, and fewer if their texts are longer than protocol.MaxListText. An empty topic or group matches all, and 0 means 1000
// transactions.
func (m *Manager) List(topic, group string, from int64, most int) (protocol.TransactionList, error) {
	if most <= 0 {
		most = defaultList
	}
	most = min(most, maxList)
	list := protocol.TransactionList{Transactions: []protocol.PendingTransaction{}}
	var found []protocol.PendingTransaction // may match
	m.pending.each(func(h *half) {
		switch a := h.about; {
		case topic != "" && !m.topicExists(topic, h.physicalOffset):
		case h.queueOffset < from, a != nil && (topic != "" && topic != a.topic || group != "" && group != a.group):
		case len(found) >= most && (a != nil || topic == "" && group == ""):
			list.Total++
		default:
			t := protocol.PendingTransaction{
				QueueOffset: h.queueOffset, PhysicalOffset: h.physicalOffset, StoreTimestamp: h.storeTime, Checks: h.checks, LastCheck: h.lastCheck,
			}
			if h.unknown {
				t.LastAnswer = "unknown"
			}
			found = append(found, t)
		}
	})
	var r record
	text := 0 // bytes
	for _, t := range found {
		half, err := m.read(&r, t.PhysicalOffset)
		if errors.Is(err, store.ErrNoMessage) {
			continue
		}
		if err != nil {
			return list, err
		}
		if topic != "" && topic != string(half.Topic) || group != "" && group != string(half.Group) {
			continue
		}
		if list.Total++; len(list.Transactions) < most {
			t.ID, t.Topic, t.Group = string(half.ID), string(half.Topic), string(half.Group)
			if half.checks != nil { // a Java broker stored it again, after a check
				t.StoreTimestamp = half.Record.BornTimestamp
			}
			list.Transactions = append(list.Transactions, t)
			if text += len(t.ID) + len(t.Topic) + len(t.Group); text > protocol.MaxListText {
				most = len(list.Transactions)
			}
		}
	}
	return list, nil
}

// topicExists reports whether a transaction can be committed, and does not belong to a deleted topic of the same name.
func (m *Manager) topicExists(topic string, physicalOffset int64) bool {
	return m.cfg.TopicExists == nil || m.cfg.TopicExists(topic, physicalOffset)
}

// record is a record that was read, and memory for further ones.
type record struct {
	message.Record
	memory []byte
}

// read reads a half message. It is valid until the next call with the same r. The error wraps store.ErrNoMessage if there is no half
// message, for example because its log file was removed.
func (m *Manager) read(r *record, physicalOffset int64) (Half, error) {
	memory, err := m.store.ReadRecord(r.memory[:0], physicalOffset, &r.Record)
	if err != nil {
		return Half{}, err
	}
	r.memory = memory
	h, err := Decode(&r.Record)
	if err != nil {
		return h, errors.Join(store.ErrNoMessage, err)
	}
	return h, nil
}
