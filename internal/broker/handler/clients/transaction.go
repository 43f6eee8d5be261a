// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// END_TRANSACTION (37): a producer commits or rolls back a transaction, or does not know the outcome yet. LIST_TRANSACTIONS (900002,
// Goddard only): transactions that are neither committed nor rolled back. RESUME_CHECK_HALF_MESSAGE (323): producers are asked again.

package clients

import (
	"github.com/goddard-mq/goddard/internal/broker/deferred/transaction"
	"github.com/goddard-mq/goddard/internal/broker/handler"
	"github.com/goddard-mq/goddard/internal/broker/produce"
	"github.com/goddard-mq/goddard/internal/broker/upkeep/resume"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// TransactionHandler serves the requests above.
type TransactionHandler struct {
	Sender       *produce.Sender
	Transactions *transaction.Manager
	Resumer      *resume.Service
}

// EndInline serves protocol.EndTransaction without blocking.
func (h *TransactionHandler) EndInline(x *remoting.Exchange) (*remoting.Command, error) {
	return h.end(x, true)
}

// EndOnPool serves protocol.EndTransaction, and may block.
func (h *TransactionHandler) EndOnPool(x *remoting.Exchange) (*remoting.Command, error) {
	return h.end(x, false)
}

func (h *TransactionHandler) end(x *remoting.Exchange, inline bool) (*remoting.Command, error) {
	var req protocol.EndTransactionRequest
	if err := req.Decode(x.Request.Fields); err != nil {
		return nil, err
	}
	reply := newLaterReply(x, inline)
	taken, err := h.Sender.End(&req, originOf(x, inline), reply)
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
	return handler.OK, nil
}

// List serves protocol.ListTransactions.
func (h *TransactionHandler) List(x *remoting.Exchange) (*remoting.Command, error) {
	var req protocol.ListTransactionsHeader
	if err := header.Decode(x.Request.Fields, &req); err != nil {
		return nil, err
	}
	read := h.Transactions.List
	if req.GivenUp {
		read = h.Transactions.ListGivenUp
	}
	list, err := read(req.Topic, req.Group, req.From, int(req.Max))
	if err != nil {
		return nil, err
	}
	return handler.JSON(list), nil
}

// Resume serves protocol.ResumeCheckHalfMessage.
func (h *TransactionHandler) Resume(x *remoting.Exchange) (*remoting.Command, error) {
	offset, err := handler.ResumedOffset(x.Request.Fields)
	if err != nil {
		return nil, err
	}
	if err := h.Resumer.Resume(offset); err != nil {
		return nil, routerError(err)
	}
	return handler.OK, nil
}
