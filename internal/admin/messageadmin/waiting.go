// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package messageadmin

import (
	"context"
	"errors"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Waiting counts the messages that producers have sent to a topic, and that are not in its queues yet.
type Waiting struct{ Timed, Transactions int64 }

// WaitingAt returns what waits for a topic at one broker. Java brokers cannot count that, so their result is zero.
func WaitingAt(ctx context.Context, a *admin.Conn, b admin.Broker, topic string) (w Waiting, err error) {
	timers, err := listTimers(ctx, a, b, &protocol.ListTimersHeader{Topic: topic, Max: 1})
	if errors.Is(err, ErrNoTimerList) {
		return w, nil
	}
	if err != nil {
		return w, err
	}
	w.Timed = timers.Topics[topic]
	h := protocol.ListTransactionsHeader{Topic: topic, Max: 1}
	resp, err := a.Ask(ctx, b.Addr, &remoting.Command{Code: protocol.ListTransactions, Header: header.Of(&h)})
	if err != nil {
		return w, err
	}
	transactions, err := admin.Read[protocol.TransactionList](resp, "the transactions")
	if err == nil {
		w.Transactions = int64(transactions.Total)
	}
	return w, err
}
