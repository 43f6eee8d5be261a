// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package transaction

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"math"

	"github.com/goddard-mq/goddard/internal/broker/deferred/redelivery"
	"github.com/goddard-mq/goddard/internal/disk/statefile"
	"github.com/goddard-mq/goddard/internal/disk/vfs"
	"github.com/goddard-mq/goddard/internal/observe/faultlog"
	"github.com/goddard-mq/goddard/internal/store"
	"github.com/goddard-mq/goddard/internal/vsync"
	"github.com/goddard-mq/goddard/internal/wire/javajson"
	"github.com/goddard-mq/goddard/internal/wire/message"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// state is the content of transactions.json. Load can do without it, but then it reads the queues from the oldest pending
// transaction on, and does not know how often producers were asked.
type state struct {
	HalfOffset int64         `json:"halfOffset"` // earlier half messages are pending only if they are in Pending
	OpOffset   int64         `json:"opOffset"`   // earlier op messages name none of these, and none in Pending
	LogOffset  int64         `json:"logOffset"`  // every committed message that lies before has an op message
	Pending    []pendingHalf `json:"pending"`    // ascending
}

// pendingHalf is a half message in state.
type pendingHalf struct {
	QueueOffset int64 `json:"queueOffset"`
	OpOffset    int64 `json:"opOffset"` // earlier op messages do not name this half message or a later one
	Checks      int32 `json:"checks"`
	LastCheck   int64 `json:"lastCheck"`
	Unknown     bool  `json:"unknown"`
}

// maxSaved is the number of half messages in the state. The queue is read from the next one on.
const maxSaved = 10_000

// saved is what save has written last.
type saved struct {
	mu        vsync.Mutex // held by save and Rewind
	changes   int64
	logOffset int64
	rewound   bool // the pending transactions in memory belong to a longer log, and are not saved
	failed    faultlog.Fault
}

// save writes the state if it has changed, and commits the offsets for a Java broker.
func (m *Manager) save() {
	m.saved.mu.Lock()
	defer m.saved.mu.Unlock()
	if m.saved.rewound {
		return
	}
	m.forgetRemovedCopies()
	slave := m.copied.end == math.MaxInt64
	logOffset := m.store.LogEnd() // before the half messages are listed
	if slave {
		logOffset = max(m.store.Released()-maxTogether, 0)
	}
	if len(m.unrecorded) > 0 {
		logOffset = m.saved.logOffset
	}
	s, halfOffset, opOffset, changes := m.pending.state()
	if !slave { // it copies the offsets of its master
		// Commit two consumer offsets for the system group CID_RMQ_SYS_TRANS. After a restart, a Java broker resumes
		// reading at these offsets. So does Load, if there is no usable transactions.json.
		//   - Every half message below halfOffset belongs to a transaction that has ended.
		//   - Every op message below opOffset refers only to half messages below halfOffset.
		m.cfg.Offsets.Commit(protocol.TopicTransHalf, protocol.GroupSysTrans, 0, halfOffset)
		m.cfg.Offsets.Commit(protocol.TopicTransOpHalf, protocol.GroupSysTrans, 0, opOffset)
	}
	if changes == m.saved.changes {
		return
	}
	s.LogOffset = logOffset
	text := javajson.Marshal(s, javajson.Bare)
	err := m.store.Sync() // a saved end of a transaction must not be lost in a crash
	if err == nil {
		err = statefile.Write(cmp.Or(m.cfg.FS, vfs.OS), m.cfg.Path, text)
	}
	if err != nil {
		m.saved.failed.Failed(m.cfg.Logger, slog.LevelError, "cannot save the state of transactions; after a restart producers may be asked more often", "err", err)
		return
	}
	m.saved.failed.Resolved(m.cfg.Logger, "the state of transactions is saved again")
	m.saved.changes, m.saved.logOffset = changes, logOffset
}

// Rewind is called before a slave removes messages that were readable, from a physical offset on. Transactions that have ended there are pending
// again when the broker is opened next. The caller saves the committed offsets.
func (m *Manager) Rewind(physicalOffset int64) error {
	m.saved.mu.Lock()
	defer m.saved.mu.Unlock()
	half := min(m.committed(protocol.TopicTransHalf), m.firstFrom(protocol.TopicTransHalf, physicalOffset))
	err := m.store.EachRecord(physicalOffset, func(r *message.Record) bool {
		if string(r.Topic) == protocol.TopicTransOpHalf {
			eachEnded(r.Body, func(queueOffset int64) { half = min(half, queueOffset) })
		}
		return true
	})
	if err != nil {
		return fmt.Errorf("find the transactions that have ended in the removed part of the log: %w", err)
	}
	begin, end := m.store.QueueRange(protocol.TopicTransHalf, 0)
	if half = max(half, begin); half < end {
		physicalOffset = min(physicalOffset, redelivery.PhysicalOffset(m.store, store.QueueName{Topic: protocol.TopicTransHalf}, half))
	}
	op := m.firstFrom(protocol.TopicTransOpHalf, physicalOffset)
	m.saved.rewound = true
	m.cfg.Offsets.Commit(protocol.TopicTransHalf, protocol.GroupSysTrans, 0, half)
	m.cfg.Offsets.Commit(protocol.TopicTransOpHalf, protocol.GroupSysTrans, 0, op)
	s := state{HalfOffset: half, OpOffset: op, LogOffset: physicalOffset, Pending: []pendingHalf{}}
	if err := statefile.Write(cmp.Or(m.cfg.FS, vfs.OS), m.cfg.Path, javajson.Marshal(&s, javajson.Bare)); err != nil {
		return fmt.Errorf("save the state of transactions: %w", err)
	}
	return nil
}

// firstFrom returns the queue offset of the first message of a topic at or after a physical offset, or the end of the queue.
func (m *Manager) firstFrom(topic string, physicalOffset int64) int64 {
	return redelivery.QueueOffset(m.store, store.QueueName{Topic: topic}, physicalOffset)
}

// state returns the state without LogOffset, the offsets from which a Java broker must read both queues to find the pending
// transactions, and the number of changes so far.
func (p *pending) state() (s *state, half, op, changes int64) {
	p.mu.Lock()
	defer p.mu.Unlock()
	s = &state{HalfOffset: p.halfEnd, OpOffset: p.opEnd, Pending: []pendingHalf{}}
	half, op = p.halfEnd, p.opEnd
	if p.oldest != nil {
		half, op = p.oldest.queueOffset, p.oldest.opEnd
	}
	for h := p.oldest; h != nil; h = h.after {
		if len(s.Pending) == maxSaved {
			s.HalfOffset, s.OpOffset = h.queueOffset, min(s.OpOffset, h.opEnd)
			break
		}
		if h.ending != 0 { // the op message may have arrived already
			s.OpOffset = min(s.OpOffset, h.endFrom)
		}
		s.Pending = append(s.Pending, pendingHalf{h.queueOffset, h.opEnd, h.checks, h.lastCheck, h.unknown})
	}
	return s, half, op, p.changes
}

// readState returns the saved state. Without a usable one, everything is read from the committed offsets on.
func (m *Manager) readState() (s *state) {
	from, err := statefile.Load(cmp.Or(m.cfg.FS, vfs.OS), m.cfg.Path, func(b []byte) (err error) {
		s, err = decodeState(b)
		return err
	})
	_, halfEnd := m.store.QueueRange(protocol.TopicTransHalf, 0)
	_, opEnd := m.store.QueueRange(protocol.TopicTransOpHalf, 0)
	switch {
	case err == nil && s.HalfOffset <= halfEnd && s.OpOffset <= opEnd && s.LogOffset <= m.store.LogEnd():
		if from != m.cfg.Path {
			m.cfg.Logger.Warn("the state of transactions was damaged; the backup is used, and producers may be asked more often", "backup", from)
		}
		return s
	case err == nil:
		err = errors.New("it belongs to another store, or a crash removed the end of the log")
	case errors.Is(err, fs.ErrNotExist):
		err = nil
	}
	if err != nil {
		m.cfg.Logger.Warn("the state of transactions is not used: the queues are read, and producers may be asked more often", "file", m.cfg.Path, "err", err)
	}
	return &state{HalfOffset: m.committed(protocol.TopicTransHalf), OpOffset: m.committed(protocol.TopicTransOpHalf)}
}

func decodeState(b []byte) (*state, error) {
	s := &state{HalfOffset: -1}
	if err := javajson.Unmarshal(b, s); err != nil {
		return nil, err
	}
	if s.HalfOffset < 0 || s.OpOffset < 0 || s.LogOffset < 0 {
		return nil, errors.New("an offset is missing or negative")
	}
	last := int64(-1)
	for _, h := range s.Pending {
		if h.QueueOffset <= last || h.QueueOffset >= s.HalfOffset || h.OpOffset < 0 || h.Checks < 0 {
			return nil, fmt.Errorf("wrong half message: %+v", h)
		}
		last = h.QueueOffset
	}
	return s, nil
}
