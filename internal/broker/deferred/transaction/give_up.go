// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package transaction

import (
	"context"
	"errors"
	"strconv"
	"sync"
	"sync/atomic"

	"github.com/goddard-mq/goddard/internal/broker/deferred/redelivery"
	"github.com/goddard-mq/goddard/internal/observe/events"
	"github.com/goddard-mq/goddard/internal/store"
	"github.com/goddard-mq/goddard/internal/wire/message"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// ends stores the ends of transactions that no request has asked for.
type ends struct {
	manager *Manager
	waiting sync.WaitGroup
	stored  atomic.Int64 // the number of ends that are in the log
}

// append ends a transaction with these messages, of which the last one is the op message. It does not wait.
func (e *ends) append(queueOffset int64, messages []store.Message) {
	e.waiting.Add(1)
	e.manager.store.AppendTogether(messages, &endWaiter{ends: e, queueOffset: queueOffset})
}

// wait waits until all ends are stored, or refused.
func (e *ends) wait() {
	e.manager.store.Commit()
	e.waiting.Wait()
}

type endWaiter struct {
	store.Patient
	ends        *ends
	queueOffset int64
	duplicates  []redelivery.Reply
}

// Appended ends the transaction, if that is stored (store.Waiter).
func (w *endWaiter) Appended(a *store.Appended) {
	if a.Status.Stored() {
		w.ends.stored.Add(1)
	}
	if a.Unconfirmed() {
		w.ends.manager.Unconfirmed(w.queueOffset)
		return
	}
	stored := a.Status.Stored()
	w.duplicates = w.ends.manager.Finish(w.queueOffset, stored)
	code, remark := int32(protocol.Success), ""
	if !stored {
		code, remark = protocol.SystemError, "the end of the transaction cannot be stored now"
	}
	for _, reply := range w.duplicates {
		reply.Queue(code, remark)
	}
}

// Flush writes the responses (store.Waiter).
func (w *endWaiter) Flush() {
	for _, reply := range w.duplicates {
		reply.Flush(false)
	}
	w.ends.waiting.Done()
}

// recordEnds writes the op messages for transactions that were found to be ended by Load. It is called again for those that the store
// refuses.
func (m *Manager) recordEnds() {
	if len(m.unrecorded) == 0 {
		return
	}
	e := ends{manager: m}
	for _, offset := range m.unrecorded {
		e.append(offset, []store.Message{Op(offset, m.cfg.Host, nil)})
	}
	e.wait()
	left := m.unrecorded[:0]
	p := &m.pending
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, offset := range m.unrecorded {
		if p.halves[offset] != nil {
			left = append(left, offset)
		}
	}
	m.cfg.Logger.Info("transactions that had ended before the last stop have an op message now", "transactions", len(m.unrecorded)-len(left), "left", len(left))
	m.unrecorded = left
}

// giveUp ends transactions that no producer has decided. Their messages are copied to TRANS_CHECK_MAX_TIME_TOPIC.
func (m *Manager) giveUp(ctx context.Context, list []due) {
	if len(list) == 0 {
		return
	}
	if err := m.cfg.CreateTopic(); err != nil {
		m.cfg.Logger.Error("cannot give up transactions: the topic for their messages cannot be created", "topic", protocol.TopicTransCheckMax, "err", err)
		return
	}
	e, limit := ends{manager: m}, m.cfg.Settings().PropertyLimit
	defer func() {
		e.wait()
		m.reportGivenUp(e.stored.Load())
	}()
	var r record
	for _, d := range list {
		if ctx.Err() != nil {
			return
		}
		started, _, err := m.Begin(d.queueOffset, d.physicalOffset, Discard, nil)
		if !started || err != nil {
			continue
		}
		half, err := m.read(&r, d.physicalOffset)
		op := Op(d.queueOffset, m.cfg.Host, nil)
		switch {
		case errors.Is(err, store.ErrNoMessage):
			m.cfg.Logger.Error("transaction is given up: its message was removed because the disk is full, or is damaged",
				"physical_offset", d.physicalOffset, "err", err)
			e.append(d.queueOffset, []store.Message{op})
		case err != nil:
			m.cfg.Logger.Error("cannot read the message of a transaction that is to be given up", "physical_offset", d.physicalOffset, "err", err)
			m.Finish(d.queueOffset, false)
		default:
			unasked := d.unasked && m.topicExists(string(half.Topic), half.First.PhysicalOffset)
			m.cfg.Logger.Warn("transaction is given up: no producer has committed it or rolled it back",
				"topic", string(half.Topic), "producer_group", string(half.Group), "transaction", string(half.ID), "checks", d.checks,
				"resumes_with_a_producer", unasked,
				"remedy", "its message is in "+protocol.TopicTransCheckMax+"; see 'goddard transaction resume'")
			e.append(d.queueOffset, []store.Message{half.undecided(d.checks, unasked, limit), op})
		}
	}
}

// reportGivenUp records one event for all transactions that a sweep has given up.
func (m *Manager) reportGivenUp(count int64) {
	if count > 0 {
		m.cfg.Logger.Warn("undecided transactions were given up", events.Deletion.Attr(), "transactions", count,
			"remedy", "see 'goddard transaction list --given-up' and 'goddard transaction resume'")
	}
}

// propUnasked marks the copy of a transaction that was given up only because no producer could be asked.
const propUnasked = "TRANSACTION_UNASKED"

// undecided returns the copy of a half message for TRANS_CHECK_MAX_TIME_TOPIC, with limit bytes of properties at most.
func (h *Half) undecided(checks int32, unasked bool, limit int) store.Message {
	p := appendWithout(nil, h.Record.Properties, message.PropCheckTimes, message.PropCRC32, propUnasked)
	if unasked {
		p = appendIfFits(p, limit, propUnasked, "true")
	}
	p = appendIfFits(p, limit, message.PropCheckTimes, strconv.Itoa(int(checks)))
	return h.copyTo(protocol.TopicTransCheckMax, 0, message.AppendInMapOrder(nil, p, nil))
}
