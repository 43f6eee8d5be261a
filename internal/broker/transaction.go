// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package broker

// END_TRANSACTION (37): a producer commits or rolls back a transaction, or does not know the outcome yet. LIST_TRANSACTIONS (900002,
// Goddard only): transactions that are neither committed nor rolled back. RESUME_CHECK_HALF_MESSAGE (323): producers are asked again.

import (
	"github.com/goddard-mq/goddard/internal/broker/deferred/transaction"
	"github.com/goddard-mq/goddard/internal/broker/produce"
	"github.com/goddard-mq/goddard/internal/disk/vfs"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/vsync"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/message"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// transactionHandler serves the requests above.
type transactionHandler struct {
	sender       *produce.Sender
	transactions *transaction.Manager
	resuming     vsync.Mutex // held during ResumeChecks
}

func (b *Broker) createTransactions(fsys vfs.FS, path string) {
	b.transactions = transaction.New(transaction.Config{
		FS: fsys, Path: path, Logger: b.log, Broker: b.cfg.Load().Identity.Name, Host: b.storeHost(), Offsets: b.offsets,
		Settings: func() transaction.Settings {
			c := b.cfg.Load()
			return transaction.Settings{
				Timeout: c.Transactions.Timeout, Interval: c.Transactions.CheckInterval, Max: c.Transactions.CheckMax, Reserved: c.Store.Retention.Reserved,
				PropertyLimit: c.Store.PropertyLimit(),
			}
		},
		Producers: b.members.ProducerConns, MayCheck: b.mayCheck,
		Namespaces: func() bool { return b.isolation.InCluster() },
		CreateTopic: func() error {
			c := protocol.NewTopicConfig(protocol.TopicTransCheckMax)
			c.ReadQueueNums, c.WriteQueueNums = 1, 1
			_, err := b.topics.Ensure(c)
			return err
		},
		Ended: b.metrics.transactionEnded,
	})
}

func (h *transactionHandler) endInline(x *remoting.Exchange) (*remoting.Command, error) {
	return h.end(x, true)
}

func (h *transactionHandler) endOnPool(x *remoting.Exchange) (*remoting.Command, error) {
	return h.end(x, false)
}

func (h *transactionHandler) end(x *remoting.Exchange, inline bool) (*remoting.Command, error) {
	var req protocol.EndTransactionRequest
	if err := req.Decode(x.Request.Fields); err != nil {
		return nil, err
	}
	reply := newLaterReply(x, inline)
	taken, err := h.sender.End(&req, originOf(x, inline), reply)
	if taken {
		return nil, nil
	}
	reply.release()
	switch {
	case err != nil:
		return nil, routerError(err)
	case req.CommitOrRollback == 0: // the producer does not know the outcome; RocketMQ does not answer
		x.ReplyTo().Skip()
		return nil, nil
	}
	return okAnswer, nil
}

func (h *transactionHandler) list(x *remoting.Exchange) (*remoting.Command, error) {
	var req protocol.ListTransactionsHeader
	if err := header.Decode(x.Request.Fields, &req); err != nil {
		return nil, err
	}
	list, err := h.transactions.List(req.Topic, req.Group, req.From, int(req.Max))
	if err != nil {
		return nil, err
	}
	return jsonAnswer(list), nil
}

func (h *transactionHandler) resume(x *remoting.Exchange) (*remoting.Command, error) {
	offset, err := resumedOffset(x.Request.Fields)
	if err != nil {
		return nil, err
	}
	h.resuming.Lock()
	defer h.resuming.Unlock()
	if err := h.sender.ResumeChecks(offset); err != nil {
		return nil, routerError(err)
	}
	return okAnswer, nil
}

// resumedOffset returns the physical offset of the message that RESUME_CHECK_HALF_MESSAGE names.
func resumedOffset(f header.Fields) (int64, error) {
	var req protocol.ResumeCheckHeader
	if err := header.Decode(f, &req); err != nil {
		return 0, err
	}
	_, offset, err := message.ParseOffsetID(req.MsgID)
	if err != nil {
		return 0, protocol.Errorf(protocol.SystemError, "msgId %.64q is not the offset id of a message", req.MsgID)
	}
	return offset, nil
}
