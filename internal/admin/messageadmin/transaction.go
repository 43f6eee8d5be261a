// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package messageadmin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/message"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Transaction is a transaction that is neither committed nor rolled back.
type Transaction struct {
	protocol.PendingTransaction
	Broker admin.Broker
}

// Age returns the time since the message was sent.
func (t *Transaction) Age() time.Duration { return time.Since(time.UnixMilli(t.StoreTimestamp)) }

// TransactionQuery selects pending transactions. The zero value selects all.
type TransactionQuery struct {
	Namespace string // "" means all
	Topic     string
	Group     string   // of the producers
	IDs       []string // of the messages
	// Before excludes transactions that began later; zero means no limit.
	Before time.Time
	Max    int // of each broker; 0 means no limit
	// GivenUp selects the transactions that can be resumed, instead of the pending ones.
	GivenUp bool
}

func (q *TransactionQuery) matches(t *protocol.PendingTransaction) bool {
	return (q.Topic == "" || t.Topic == q.Topic) && (q.Group == "" || t.Group == q.Group) &&
		inNamespace(q.Namespace, t.Topic) &&
		(len(q.IDs) == 0 || slices.Contains(q.IDs, t.ID)) && (q.Before.IsZero() || t.StoreTimestamp <= q.Before.UnixMilli())
}

// transactionPage is the number of transactions in one response.
const transactionPage = 10_000

// Transactions returns pending transactions, the oldest first. If some brokers failed, the result contains the
// responses of the others.
func Transactions(ctx context.Context, a *admin.Conn, t admin.Target, q TransactionQuery) ([]Transaction, error) {
	brokers, err := a.Masters(ctx, t)
	if err != nil {
		return nil, err
	}
	found, err := askForTopics(ctx, a, "list transactions", brokers, q.Namespace, q.Topic, func(b admin.Broker, topic string) ([]Transaction, error) {
		q := q
		q.Topic = topic
		found, err := transactionsAt(ctx, a, b, &q)
		if admin.IsCode(err, protocol.RequestCodeNotSupported) {
			if q.GivenUp {
				return nil, errNoGivenUpList
			}
			found, err = TransactionsInLog(ctx, a, b, &q)
		}
		return found, err
	})
	slices.SortStableFunc(found, func(a, b Transaction) int { return cmp.Compare(a.StoreTimestamp, b.StoreTimestamp) })
	return found, err
}

func transactionsAt(ctx context.Context, a *admin.Conn, b admin.Broker, q *TransactionQuery) ([]Transaction, error) {
	var found []Transaction
	for from := int64(0); ; {
		resp, err := a.Ask(ctx, b.Addr, &remoting.Command{Code: protocol.ListTransactions, Header: header.Of(
			&protocol.ListTransactionsHeader{
				Topic: q.Topic, Group: q.Group, From: from, Max: pageOf(q.Max, transactionPage), GivenUp: q.GivenUp,
			},
		)})
		if err != nil {
			return found, err
		}
		list, err := admin.Read[protocol.TransactionList](resp, "the transactions")
		if err != nil {
			return found, err
		}
		for i := range list.Transactions {
			t := &list.Transactions[i]
			from = t.QueueOffset + 1
			if !q.matches(t) {
				continue
			}
			found = append(found, Transaction{*t, b})
			if len(found) == q.Max {
				return found, nil
			}
		}
		if list.Total <= len(list.Transactions) || len(list.Transactions) == 0 {
			return found, nil
		}
	}
}

// ErrNoTransaction is returned for a transaction that is not pending.
var ErrNoTransaction = errors.New("there is no such pending transaction: it was committed, rolled back, or given up after too many checks " +
	"(see 'goddard transaction list --given-up')")

// HalfMessage returns the message of a transaction as it is stored.
func HalfMessage(ctx context.Context, a *admin.Conn, t *Transaction) (*Stored, error) {
	m, err := view(ctx, a, t.Broker, "", t.PhysicalOffset)
	if err != nil {
		return nil, fmt.Errorf("read the message of transaction %s from %s: %w", t.ID, t.Broker, err)
	}
	return m, nil
}

// EndTransaction commits or rolls back a transaction, whatever its producer would decide. It is an error if the
// transaction has had the other end meanwhile.
func EndTransaction(ctx context.Context, a *admin.Conn, t *Transaction, commit bool) error {
	h := &protocol.EndTransactionHeader{
		Topic: t.Topic, ProducerGroup: t.Group, TranStateTableOffset: t.QueueOffset, CommitLogOffset: t.PhysicalOffset,
		CommitOrRollback: message.TransactionRollback, FromTransactionCheck: true, MsgID: t.ID, TransactionID: t.ID,
	}
	what := "roll back"
	if commit {
		what, h.CommitOrRollback = "commit", message.TransactionCommit
	}
	if _, err := a.Ask(ctx, t.Broker.Addr, &remoting.Command{Code: protocol.EndTransaction, Header: header.Of(h)}); err != nil {
		return fmt.Errorf("%s transaction %s at %s: %w", what, t.ID, t.Broker, err)
	}
	return nil
}

var errNoGivenUpList = errors.New("a Java broker does not list given-up transactions: " +
	"read the topic " + protocol.TopicTransCheckMax)

// ResumeTransaction makes a transaction that was given up pending again.
func ResumeTransaction(ctx context.Context, a *admin.Conn, t *Transaction) error {
	m, err := HalfMessage(ctx, a, t)
	if err != nil {
		return err
	}
	h := header.Of(&protocol.ResumeCheckHeader{MsgID: m.OffsetID()})
	_, err = a.Ask(ctx, t.Broker.Addr, &remoting.Command{Code: protocol.ResumeCheckHalfMessage, Header: h})
	if err != nil {
		return fmt.Errorf("resume transaction %s at %s: %w", t.ID, t.Broker, err)
	}
	return nil
}
