// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package client

import (
	"context"
	"fmt"
	"runtime/debug"
	"sync"
	"time"

	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/message"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// TransactionCheck is a function that reports whether the local transaction of a message was committed. If it
// returns an error, the broker asks again later. See [CheckTransaction].
type TransactionCheck func(ctx context.Context, m *Received) (committed bool, err error)

// CheckTransaction sets the function that the producer calls when a broker asks for the outcome of a transaction. That
// happens when the broker has received neither a commit nor a rollback, for example because a process or a connection
// failed. [Producer.SendInTransaction] requires this option.
//
// A broker may ask any producer of the same group. So f must look up the outcome in a place that all these producers
// share, usually by searching the database of the local transaction for a key of the message. If the local transaction
// may still be running, f must return [ErrUndecided].
//
// Calls of f run concurrently, and the context of each call expires after 30 seconds. The function corresponds to
// RocketMQ's method TransactionListener.checkLocalTransaction.
func CheckTransaction(f TransactionCheck) ProducerOption {
	return producerOption(func(c *producerConfig) { c.check = f })
}

const (
	checkTimeout    = 30 * time.Second
	concurrentCalls = 16
	// maxPendingChecks is the maximum number of transaction checks that are running or waiting to run. The producer
	// ignores further checks, and the brokers send those again later.
	maxPendingChecks = 2000
)

// checks is the producer's handler for CHECK_TRANSACTION_STATE (39). With that request, a broker asks for the outcome
// of a transaction.
type checks struct {
	cfg    *producerConfig
	ctx    context.Context // canceled by close
	cancel context.CancelFunc
	slots  chan struct{} // limits the concurrent calls of cfg.check; see checks.decide

	// mu guards the fields below.
	mu sync.Mutex
	// busy holds the ids of the messages whose local transaction or transaction check is running in this process. A new
	// check for one of these messages gets the answer "unknown".
	busy    map[string]bool
	running int
	idle    chan struct{} // closed once the method close was called and the last check has ended
}

func newChecks(cfg *producerConfig) *checks {
	c := &checks{cfg: cfg, slots: make(chan struct{}, concurrentCalls), busy: map[string]bool{}, idle: make(chan struct{})}
	c.ctx, c.cancel = context.WithCancel(context.Background())
	return c
}

// begin marks a message as busy while its local transaction or a transaction check runs, until checks.end is called. It
// returns false if the message is already busy. A transaction check for a busy message gets the answer "unknown".
func (c *checks) begin(id string) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.busy[id] {
		return false
	}
	c.busy[id] = true
	return true
}

func (c *checks) end(id string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	delete(c.busy, id)
}

// close cancels the running transaction checks and waits until they have returned. It gives up after the time set by
// the option SendTimeout.
func (c *checks) close() {
	// c is nil if the option CheckTransaction is not set. Producer.Close calls this method anyway.
	if c == nil {
		return
	}
	c.mu.Lock()
	c.cancel()
	if c.running == 0 {
		close(c.idle)
	}
	c.mu.Unlock()
	timer := time.NewTimer(c.cfg.sendTimeout)
	defer timer.Stop()
	select {
	case <-c.idle:
	case <-timer.C:
		c.cfg.cluster.logger.Warn("transaction check still runs although its context has ended", "group", c.cfg.group)
	}
}

// start counts a transaction check as running, so that closing the producer waits for it. It returns false if the
// producer is closing or already has too many checks. Otherwise the caller must call checks.done when the check has
// ended.
func (c *checks) start() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.ctx.Err() != nil || c.running == maxPendingChecks {
		return false
	}
	c.running++
	return true
}

func (c *checks) done() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.running--
	if c.running == 0 && c.ctx.Err() != nil {
		close(c.idle)
	}
}

// serve answers a broker's transaction check in a new goroutine.
func (c *checks) serve(x *remoting.Exchange) {
	if !c.start() {
		return // the broker will repeat the check, with this producer or another one
	}
	x = x.Clone()
	go func() {
		defer c.done()
		if err := c.check(x); err != nil {
			c.cfg.cluster.logger.Warn("invalid transaction check ignored", "addr", x.Conn.RemoteAddr(), "group", c.cfg.group, "err", err)
		}
	}()
}

// check answers one request of a broker for the outcome of a transaction. It returns an error only if the request
// cannot be decoded. Other failures are logged.
func (c *checks) check(x *remoting.Exchange) error {
	var h protocol.CheckTransactionHeader
	if err := header.Decode(x.Request.Fields, &h); err != nil {
		return err
	}
	var record message.Record
	if _, err := message.DecodeRecord(x.Request.Body, &record, false); err != nil {
		return fmt.Errorf("decode message: %w", err)
	}
	m := copyMessage(record, string(record.Topic), "")
	end := protocol.EndTransactionHeader{
		ProducerGroup: c.cfg.group, TranStateTableOffset: h.TranStateTableOffset, CommitLogOffset: h.CommitLogOffset,
		FromTransactionCheck: true, MsgID: m.ID, TransactionID: h.TransactionID,
	}
	if c.begin(m.ID) {
		defer c.end(m.ID)
		end.CommitOrRollback = c.decide(m)
	}
	// Send the outcome as a one-way END_TRANSACTION request. No confirmation is needed: if the request is lost, the
	// broker repeats its transaction check.
	req := c.cfg.cluster.credentials.sign(newBrokerRequest(protocol.EndTransaction, h.BrokerName, header.Of(&end)))
	if err := x.Conn.Oneway(req); err != nil {
		c.cfg.cluster.logger.Warn("cannot answer a transaction check, the broker will ask again", "topic", m.Topic, "group", c.cfg.group, "id", m.ID, "err", err)
	}
	return nil
}

// decide asks the application's TransactionCheck function whether the transaction of m was committed. It returns
// message.TransactionCommit, message.TransactionRollback, or 0 if the outcome is unknown.
func (c *checks) decide(m *Received) (outcome int32) {
	select {
	case c.slots <- struct{}{}:
	case <-c.ctx.Done():
		return 0
	}
	ctx, cancel := context.WithTimeout(c.ctx, checkTimeout)
	defer cancel()
	// Each running check occupies a slot in c.slots, which limits their number. Free the slot when the application's
	// function returns or its timeout ends, whichever comes first. A function that hangs would otherwise keep its slot
	// forever, and could block all later checks.
	context.AfterFunc(ctx, func() { <-c.slots })
	log := c.cfg.cluster.logger.With("topic", m.Topic, "group", c.cfg.group, "id", m.ID)
	defer func() {
		if p := recover(); p != nil {
			outcome = 0
			c.cfg.cluster.urgentLogger().Error("transaction check panicked, the broker will ask again", "topic", m.Topic, "group", c.cfg.group, "id", m.ID,
				"err", p, "stack", string(debug.Stack()))
		}
	}()
	m, err := m.unpacked(message.DefaultMaxDecompressed)
	committed := false
	if err == nil {
		committed, err = c.cfg.check(ctx, c.cfg.cluster.shortNames(m))
	}
	switch {
	case err != nil:
		log.Warn("transaction check has no result, the broker will ask again", "err", err)
		return 0
	case committed:
		return message.TransactionCommit
	}
	return message.TransactionRollback
}
