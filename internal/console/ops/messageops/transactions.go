// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package messageops

import (
	"cmp"
	"context"
	"time"

	"github.com/goddard-mq/goddard/internal/admin/change"
	"github.com/goddard-mq/goddard/internal/admin/messageadmin"
	"github.com/goddard-mq/goddard/internal/admin/topicadmin"
	"github.com/goddard-mq/goddard/internal/console/api"
	"github.com/goddard-mq/goddard/internal/parallel"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

type transactionsQuery struct {
	Topic string `json:"topic" doc:"return only transactions of this topic; default: all topics"`
	Group string `json:"group" doc:"return only transactions of this producer group; default: all producer groups"`
	Sort  string `json:"sort" enum:"began|topic|group|checks|checked" doc:"column by which the list is sorted; default: the oldest first"`
	Page  int    `json:"page" doc:"number of the page to return, starting at 1; a page has 500 entries; default: 1"`
	api.Ordering
}

type TransactionList struct {
	api.PageInfo
	Query        transactionsQuery `json:"-"`
	Transactions []transactionRow  `json:"transactions" doc:"pending transactions that match the filters, the oldest first"`
	GivenUp      int64             `json:"givenUp" doc:"number of messages whose transaction the brokers gave up without a commit or rollback; these messages are in the topic TRANS_CHECK_MAX_TIME_TOPIC"`
	Resent       int64             `json:"givenUpResent" doc:"number of given-up messages that have been resent"`
}

// GivenUpPath returns the path of the list of messages whose transactions were given up.
func (TransactionList) GivenUpPath() string { return "/messages?topic=" + protocol.TopicTransCheckMax }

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

	source *messageadmin.Transaction
}

func transactionRowOf(t *messageadmin.Transaction) transactionRow {
	row := transactionRow{ID: t.ID, Topic: t.Topic, Group: t.Group, Began: time.UnixMilli(t.StoreTimestamp), Checks: t.Checks, Answer: t.LastAnswer, Broker: t.Broker.Name}
	row.source = t
	if t.LastCheck > 0 {
		row.Checked = time.UnixMilli(t.LastCheck)
	}
	return row
}

const (
	maxTransactions     = 5000 // in a list, on all its pages
	transactionPageSize = 500
	keysTime            = time.Second // limits how long a list waits for the keys of messages, which brokers do not list
)

func ListTransactions(ctx context.Context, c *api.Call, in *transactionsQuery) (*TransactionList, error) {
	query := messageadmin.TransactionQuery{Namespace: c.Namespace, Topic: in.Topic, Group: in.Group, Max: maxTransactions + 1}
	found, err := messageadmin.Transactions(ctx, c.Admin, c.Target, query)
	if err = c.Partial(err); err != nil {
		return nil, err
	}
	list := &TransactionList{Query: *in, Transactions: []transactionRow{}}
	given, _ := topicadmin.Spans(ctx, c.Admin, c.Target, protocol.TopicTransCheckMax) // it may not exist yet
	if c.Namespace != "" {                                                            // that topic holds the messages of all namespaces
		given = nil
	}
	for i := range given {
		list.GivenUp += given[i].Count()
	}
	_ = c.Jobs.Load(ctx, c.Admin, protocol.TopicTransCheckMax, given) // the page shows what is known
	list.Resent = c.Jobs.CountResent(protocol.TopicTransCheckMax, given)
	if len(found) > maxTransactions {
		found = found[:maxTransactions]
		c.WarnCut(c.Say("The list has only the oldest %d transactions.", maxTransactions), in.Sort)
	}
	for i := range found {
		list.Transactions = append(list.Transactions, transactionRowOf(&found[i]))
	}
	api.Sort(c, list.Transactions, in.Sort, in.Ordering,
		api.HighestFirst("began", func(t transactionRow) int64 { return t.Began.UnixMilli() }),
		api.LowestFirst("topic", func(t transactionRow) string { return t.Topic }),
		api.LowestFirst("group", func(t transactionRow) string { return t.Group }),
		api.HighestFirst("checks", func(t transactionRow) int32 { return t.Checks }),
		api.HighestFirst("checked", func(t transactionRow) int64 { return t.Checked.UnixMilli() }),
	)
	list.Transactions, list.PageInfo = api.PageOfSize(list.Transactions, in.Page, transactionPageSize)
	ctx, cancel := context.WithTimeout(ctx, keysTime)
	defer cancel()
	parallel.For(api.MaxParallel, len(list.Transactions), func(i int) {
		if ctx.Err() != nil {
			return
		}
		if half, err := messageadmin.HalfMessage(ctx, c.Admin, list.Transactions[i].source); err == nil {
			list.Transactions[i].Keys = half.Keys()
		}
	})
	return list, nil
}

type transactionID struct {
	ID string `json:"transaction" doc:"id of the transaction"`
}

func transaction(ctx context.Context, c *api.Call, id string) (*messageadmin.Transaction, error) {
	found, err := messageadmin.Transactions(ctx, c.Admin, c.Target, messageadmin.TransactionQuery{Namespace: c.Namespace, IDs: []string{id}})
	if len(found) == 0 {
		return nil, cmp.Or(err, messageadmin.ErrNoTransaction)
	}
	return &found[0], nil
}

type transactionPage struct {
	transactionRow
	Message *MessagePage `json:"message" doc:"the uncommitted (half) message of the transaction"`
}

func ShowTransaction(ctx context.Context, c *api.Call, in *transactionID) (*transactionPage, error) {
	t, err := transaction(ctx, c, in.ID)
	if err != nil {
		return nil, err
	}
	half, err := messageadmin.HalfMessage(ctx, c.Admin, t)
	if err != nil {
		return nil, err
	}
	p := &transactionPage{transactionRowOf(t), describe(ctx, c, half)}
	p.Keys = half.Keys()
	return p, nil
}

type transactionEnd struct {
	transactionID
	Outcome string `json:"outcome" enum:"commit|rollback" need:"true" doc:"commit delivers the message to consumers, and rollback discards it"`
	api.Confirming
}

func EndTransaction(ctx context.Context, c *api.Call, in *transactionEnd) (*api.Done, error) {
	t, err := transaction(ctx, c, in.ID)
	if err != nil {
		return nil, err
	}
	c.Note("topic", t.Topic)
	c.Note("producerGroup", t.Group)
	end := &change.Known{Name: in.Outcome + " " + in.ID}
	if in.Outcome == "rollback" {
		end.Loss = change.LostTransactions(1)
	}
	if _, err := c.Approve(ctx, end, in.Confirming); err != nil {
		return nil, err
	}
	if err := messageadmin.EndTransaction(ctx, c.Admin, t, in.Outcome == "commit"); err != nil {
		return nil, err
	}
	if in.Outcome == "commit" {
		return &api.Done{Message: c.Say("The transaction was committed. Consumers receive the message."), Location: "/transactions"}, nil
	}
	return &api.Done{Message: c.Say("The transaction was rolled back. The message is not delivered."), Location: "/transactions"}, nil
}
