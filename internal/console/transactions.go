// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package console

import (
	"cmp"
	"context"
	"time"

	"github.com/goddard-mq/goddard/internal/admin/messageadmin"
	"github.com/goddard-mq/goddard/internal/admin/topicadmin"
	"github.com/goddard-mq/goddard/internal/parallel"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

type transactionsQuery struct {
	Topic string `json:"topic" doc:"return only transactions of this topic; default: all topics"`
	Group string `json:"group" doc:"return only transactions of this producer group; default: all producer groups"`
}

type transactionList struct {
	Query        transactionsQuery `json:"-"`
	Transactions []transactionRow  `json:"transactions" doc:"pending transactions that match the filters, the oldest first; at most 500"`
	GivenUp      int64             `json:"givenUp" doc:"number of messages whose transaction the brokers gave up without a commit or rollback; these messages are in the topic TRANS_CHECK_MAX_TIME_TOPIC"`
	Resent       int64             `json:"givenUpResent" doc:"number of given-up messages that have been resent"`
}

// GivenUpPath returns the path of the list of messages whose transactions were given up.
func (transactionList) GivenUpPath() string { return "/messages?topic=" + protocol.TopicTransCheckMax }

type transactionRow struct {
	ID      string    `json:"id" doc:"id of the transaction"`
	Topic   string    `json:"topic" doc:"topic to which the message is delivered after a commit"`
	Keys    []string  `json:"keys,omitempty" doc:"keys of the message; absent if the message has none, or in a list if reading the messages took too long"`
	Group   string    `json:"group" doc:"name of the producer group"`
	Began   time.Time `json:"began" doc:"time at which the broker stored the uncommitted (half) message"`
	Checks  int32     `json:"checks" doc:"number of times that the broker has asked a producer whether to commit or roll back"`
	Checked time.Time `json:"lastCheck,omitzero" doc:"time at which the broker last asked a producer; absent if the broker has not asked yet"`
	Answer  string    `json:"lastAnswer,omitempty" doc:"the text unknown if a producer has answered without a decision; absent if no producer has answered"`
	Broker  string    `json:"broker" doc:"name of the broker"`
}

func transactionRowOf(t *messageadmin.Transaction) transactionRow {
	row := transactionRow{ID: t.ID, Topic: t.Topic, Group: t.Group, Began: time.UnixMilli(t.StoreTimestamp), Checks: t.Checks, Answer: t.LastAnswer, Broker: t.Broker.Name}
	if t.LastCheck > 0 {
		row.Checked = time.UnixMilli(t.LastCheck)
	}
	return row
}

// keysTime limits how long a list waits for the keys of messages. Brokers do not list them.
const keysTime = time.Second

func listTransactions(ctx context.Context, c *call, in *transactionsQuery) (*transactionList, error) {
	found, err := messageadmin.Transactions(ctx, c.admin, c.target, messageadmin.TransactionQuery{Namespace: c.namespace, Topic: in.Topic, Group: in.Group, Max: maxTimers})
	if err = c.partial(err); err != nil {
		return nil, err
	}
	list := &transactionList{Query: *in, Transactions: []transactionRow{}}
	given, _ := topicadmin.Spans(ctx, c.admin, c.target, protocol.TopicTransCheckMax) // it may not exist yet
	if c.namespace != "" {                                                            // that topic holds the messages of all namespaces
		given = nil
	}
	for i := range given {
		list.GivenUp += given[i].Count()
	}
	_ = c.jobs.load(ctx, c.admin, protocol.TopicTransCheckMax, given) // the page shows what is known
	list.Resent = c.jobs.countResent(protocol.TopicTransCheckMax, given)
	for i := range found[:min(len(found), maxTimers)] {
		list.Transactions = append(list.Transactions, transactionRowOf(&found[i]))
	}
	ctx, cancel := context.WithTimeout(ctx, keysTime)
	defer cancel()
	parallel.For(maxParallel, len(list.Transactions), func(i int) {
		if ctx.Err() != nil {
			return
		}
		if half, err := messageadmin.HalfMessage(ctx, c.admin, &found[i]); err == nil {
			list.Transactions[i].Keys = half.Keys()
		}
	})
	return list, nil
}

type transactionID struct {
	ID string `json:"transaction" doc:"id of the transaction"`
}

func (c *call) transaction(ctx context.Context, id string) (*messageadmin.Transaction, error) {
	found, err := messageadmin.Transactions(ctx, c.admin, c.target, messageadmin.TransactionQuery{Namespace: c.namespace, IDs: []string{id}})
	if len(found) == 0 {
		return nil, cmp.Or(err, messageadmin.ErrNoTransaction)
	}
	return &found[0], nil
}

type transactionPage struct {
	transactionRow
	Message *messagePage `json:"message" doc:"the uncommitted (half) message of the transaction"`
}

func showTransaction(ctx context.Context, c *call, in *transactionID) (*transactionPage, error) {
	t, err := c.transaction(ctx, in.ID)
	if err != nil {
		return nil, err
	}
	half, err := messageadmin.HalfMessage(ctx, c.admin, t)
	if err != nil {
		return nil, err
	}
	p := &transactionPage{transactionRowOf(t), c.describe(ctx, half)}
	p.Keys = half.Keys()
	return p, nil
}

type transactionEnd struct {
	transactionID
	Outcome string `json:"outcome" enum:"commit|rollback" need:"true" doc:"commit delivers the message to consumers, and rollback discards it"`
}

func endTransaction(ctx context.Context, c *call, in *transactionEnd) (*done, error) {
	t, err := c.transaction(ctx, in.ID)
	if err != nil {
		return nil, err
	}
	c.note("topic", t.Topic)
	c.note("producerGroup", t.Group)
	if err := messageadmin.EndTransaction(ctx, c.admin, t, in.Outcome == "commit"); err != nil {
		return nil, err
	}
	if in.Outcome == "commit" {
		return &done{c.say("The transaction was committed. Consumers receive the message."), "/transactions"}, nil
	}
	return &done{c.say("The transaction was rolled back. The message is not delivered."), "/transactions"}, nil
}
