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
	Topic string `json:"topic"`
	Group string `json:"group" doc:"producer group"`
}

type transactionList struct {
	Query        transactionsQuery `json:"-"`
	Transactions []transactionRow  `json:"transactions" doc:"the oldest first; at most 500"`
	GivenUp      int64             `json:"givenUp" doc:"messages of transactions without an outcome; they are in the topic TRANS_CHECK_MAX_TIME_TOPIC"`
	Resent       int64             `json:"givenUpResent" doc:"those of them that were sent again"`
}

// GivenUpPath returns the path of the list of messages whose transactions were given up.
func (transactionList) GivenUpPath() string { return "/messages?topic=" + protocol.TopicTransCheckMax }

type transactionRow struct {
	ID      string    `json:"id"`
	Topic   string    `json:"topic"`
	Keys    []string  `json:"keys,omitempty" doc:"of the message; missing in a list if reading all messages takes too long"`
	Group   string    `json:"group" doc:"producer group"`
	Began   time.Time `json:"began"`
	Checks  int32     `json:"checks" doc:"how often a producer was asked for the outcome"`
	Checked time.Time `json:"lastCheck,omitzero"`
	Answer  string    `json:"lastAnswer,omitempty"`
	Broker  string    `json:"broker"`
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
	found, err := messageadmin.Transactions(ctx, c.admin, c.target, messageadmin.TransactionQuery{Topic: in.Topic, Group: in.Group, Max: maxTimers})
	if err = c.partial(err); err != nil {
		return nil, err
	}
	list := &transactionList{Query: *in, Transactions: []transactionRow{}}
	given, _ := topicadmin.Spans(ctx, c.admin, c.target, protocol.TopicTransCheckMax) // it may not exist yet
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
	found, err := messageadmin.Transactions(ctx, c.admin, c.target, messageadmin.TransactionQuery{IDs: []string{id}})
	if len(found) == 0 {
		return nil, cmp.Or(err, messageadmin.ErrNoTransaction)
	}
	return &found[0], nil
}

type transactionPage struct {
	transactionRow
	Message *messagePage `json:"message"`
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
	Outcome string `json:"outcome" enum:"commit|rollback" need:"true"`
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
