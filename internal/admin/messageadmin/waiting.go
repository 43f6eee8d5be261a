// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package messageadmin

import (
	"context"
	"errors"
	"strconv"
	"strings"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Waiting counts the messages that producers have sent to a topic, and that are not in its queues yet.
type Waiting struct {
	Timed, Delayed, Transactions int64
	// Unknown counts the messages that wait at the broker for a topic that is not known.
	Unknown int64
}

// exactTimers is the number of timed messages up to which Waiting.Timed is exact. A higher one may include those of a deleted
// topic with the same name.
const exactTimers = 1000

// WaitingAt returns what waits for a topic at one broker. Java brokers count no transactions, and nothing by topic.
func WaitingAt(ctx context.Context, a *admin.Conn, b admin.Broker, topic string) (w Waiting, err error) {
	timers, err := listTimers(ctx, a, b, &protocol.ListTimersHeader{Topic: topic, Max: exactTimers, CountDelayed: true})
	if errors.Is(err, ErrNoTimerList) {
		w.Unknown, err = waitingForAnyTopic(ctx, a, b)
		return w, err
	}
	if err != nil {
		return w, err
	}
	w.Timed = timers.Topics[topic]
	if timers.Delayed != nil {
		w.Delayed = timers.Delayed.OfTopic
		w.Unknown = timers.Delayed.Unknown
	} else if w.Unknown, err = waitingForAnyTopic(ctx, a, b); err != nil {
		return w, err
	}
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

// waitingForAnyTopic counts the delayed messages at a broker, and at a Java broker also the timed ones.
func waitingForAnyTopic(ctx context.Context, a *admin.Conn, b admin.Broker) (int64, error) {
	req := &remoting.Command{Code: protocol.GetBrokerRuntimeInfo}
	info, err := admin.Fetch[protocol.KVTable](ctx, a, b.Addr, req, "the state of "+b.String())
	if err != nil {
		return 0, err
	}
	timed, _ := strconv.ParseInt(info.Table["timerCongestNum"], 10, 64)
	return DelayedIn(info) + max(timed, 0), nil
}

// DelayedIn returns the number of messages that wait at all delay levels, from a response to GET_BROKER_RUNTIME_INFO.
func DelayedIn(info *protocol.KVTable) (delayed int64) {
	for key, value := range info.Table {
		if strings.HasPrefix(key, "scheduleMessageOffset_") {
			delivered, end, _ := strings.Cut(value, ",")
			from, _ := strconv.ParseInt(delivered, 10, 64)
			to, _ := strconv.ParseInt(end, 10, 64)
			delayed += max(to-from, 0)
		}
	}
	return delayed
}
