// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package store

import (
	"fmt"
	"net/netip"

	"github.com/goddard-mq/goddard/internal/store/commitlog"
	"github.com/goddard-mq/goddard/internal/wire/message"
)

// StateTopic is the topic of state records. They contain changes of the broker's settings and of the progress of consumers, for the
// slaves. There is no such topic, and they are in no queue and not in the index: like rolled back messages of transactions, for which
// Java brokers take them.
const StateTopic = "rmq_sys_GODDARD_STATE"

// maxState is the maximum size of a state record. Followers refuse records that are larger than any message can be, and all that is behind them.
const maxState = 32 << 20

// AppendState appends a state record. Like Append, it does not wait: w is notified when the record is released. host is the address
// of the broker.
func (a *appender) AppendState(content []byte, host netip.AddrPort, w Waiter) {
	status, err := a.appendState(content, host, w)
	if err == nil {
		return
	}
	w.Appended(&Appended{Status: status, Err: err})
	w.Flush()
}

func (a *appender) appendState(content []byte, host netip.AddrPort, w Waiter) (Status, error) {
	if reason := a.refusal.current.Load(); reason != nil && !a.refusal.exemptsState() && !a.state.FreesSpace(content) {
		return ServiceNotAvailable, *reason
	}
	if len(content) > maxState {
		return MessageIllegal, fmt.Errorf("the change has %d bytes, at most %d can be replicated", len(content), maxState)
	}
	now := a.now().UnixMilli()
	d := commitlog.Draft{Record: message.Record{
		SysFlag: message.TransactionRollback, BornTimestamp: now, BornHost: host, StoreHost: host, Body: content, Topic: []byte(StateTopic),
	}}
	if d.HasRecordCRC = a.cfg.Load().Recovery.AppendSeal; d.HasRecordCRC {
		d.Record.Properties = commitlog.AppendRecordCRC(nil)
	}
	return a.log.Append(&a.stateCounter, []commitlog.Draft{d}, w, false)
}

// reportState passes a record that is in no queue to State.Released if it is a state record.
func (d *dispatcher) reportState(e *commitlog.Entry) {
	var r message.Record
	if _, err := message.DecodeRecord(e.Record, &r, false); err == nil && IsState(&r) {
		d.state.Released(r.Body, e.PhysicalOffset)
	}
}

// foundState passes a record to State.Found if it is a state record.
func foundState(state State, r *message.Record) {
	if IsState(r) {
		state.Found(r.Body, r.PhysicalOffset)
	}
}

// IsState reports whether a record is a state record.
func IsState(r *message.Record) bool {
	return message.Transaction(r.SysFlag) == message.TransactionRollback && string(r.Topic) == StateTopic
}
