// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package client

import (
	"strings"

	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// SendResult describes where a message is stored. The zero value means that no broker has confirmed
// the message.
type SendResult struct {
	// ID is the unique id of the message, which this client has generated (RocketMQ: msgId).
	ID string
	// OffsetID encodes the address of the broker and the position of the message in the broker's commit log
	// (RocketMQ: offsetMsgId).
	OffsetID string
	// Queue is the queue in which the message is stored.
	Queue Queue
	// Offset is the position of the message in its queue. For a delayed message, it is the position in the system
	// queue in which the message waits.
	Offset int64
	// TransactionID identifies the transaction. It is empty if the message is not part of a transaction.
	TransactionID string
	// RecallHandle is the value to pass to [Producer.Recall]. It is empty if the message cannot be recalled.
	RecallHandle string
	// Region is the region of the broker (RocketMQ: regionId).
	Region string
	// Duplicate reports whether the topic's deduplication window already contained the message, from an earlier
	// attempt or an earlier send. If so, the message was not stored again, and the other fields describe the first
	// message.
	Duplicate bool

	// Status describes how durably the message is stored.
	//
	// Deprecated: check whether the error wraps [ErrNotDurable].
	Status SendStatus
}

// Stored reports whether a broker has stored the message.
func (r SendResult) Stored() bool { return r != SendResult{} }

// notDurable holds the response codes of messages that are stored, but not as safely as the broker
// is configured to store them.
func notDurable(code int32) bool { return statusOf(code) != Stored }

// sendResult returns the result of sending o to q from the broker's response. For a batch, it is that
// of the first message, see [setResults].
func sendResult(addr string, o *outgoing, q Queue, resp *remoting.Command) (SendResult, *Error) {
	var h protocol.SendResponse
	err := h.Decode(resp.Fields)
	if resp.Code != protocol.Success && !notDurable(resp.Code) {
		failed := responseError(opQueue(q), addr, resp)
		failed.MaybeStored = h.MaybeStored
		return SendResult{}, failed
	}
	var res SendResult
	if err == nil {
		res, err = storedResult(o, q, resp.Code, &h)
	}
	if err != nil {
		return SendResult{}, &Error{Code: CodeConnect, Op: opQueue(q), Addr: addr, Err: err, MaybeStored: true}
	}
	if resp.Code != protocol.Success {
		stored := res
		return res, &Error{Code: Code(resp.Code), Op: opQueue(q), Addr: addr, Err: ErrNotDurable, MaybeStored: true, Result: &stored}
	}
	return res, nil
}

// storedResult returns the result of sending o to q, which the broker has stored and has answered with code and h. It
// returns an error if h is malformed.
func storedResult(o *outgoing, q Queue, code int32, h *protocol.SendResponse) (SendResult, error) {
	var err error
	if o.places, err = protocol.ParseSentPlaces(string(h.Duplicates)); err != nil {
		return SendResult{}, err
	}
	q.ID = int(h.QueueID)
	res := SendResult{
		ID: o.id, OffsetID: string(h.MessageID), Queue: q, Offset: h.QueueOffset,
		RecallHandle: string(h.RecallHandle), Region: h.Region, Status: statusOf(code),
	}
	if len(o.places) == 1 && !o.header.Batch {
		res.setPlace(o.places[0])
	}
	if o.half { // brokers return an id for every message
		res.TransactionID = string(h.TransactionID)
	}
	return res, nil
}

// setResults stores the result of each message of a batch, at the given indexes. The ids of res are those of all messages,
// separated by commas; an inner batch has only one offset id. The offset is that of the first message.
func setResults(results []SendResult, indexes []int, res SendResult) {
	ids, offsetIDs := res.ID, res.OffsetID
	for _, at := range indexes {
		res.ID, ids, _ = strings.Cut(ids, ",")
		id, rest, more := strings.Cut(offsetIDs, ",")
		if res.OffsetID = id; more {
			offsetIDs = rest
		}
		results[at] = res
		res.Offset++
	}
}
