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
	ID            string // unique id, set by this client (RocketMQ: msgId)
	OffsetID      string // broker address and position in its commit log (RocketMQ: offsetMsgId)
	Queue         Queue
	Offset        int64  // in the queue; for a delayed message, in the system queue where it waits
	TransactionID string // "" if the message is not part of a transaction
	RecallHandle  string // for Producer.Recall, "" if the message cannot be recalled
	Region        string // region of the broker (RocketMQ: regionId)
	// Duplicate reports that the deduplication window of the topic had the message already, from an earlier attempt or an earlier
	// send. The other fields then describe that first message.
	Duplicate bool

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
	if err == nil {
		o.places, err = protocol.ParseSentPlaces(string(h.Duplicates))
	}
	if err != nil {
		return SendResult{}, &Error{Code: CodeConnect, Op: opQueue(q), Addr: addr, Err: err, MaybeStored: true}
	}
	q.ID = int(h.QueueID)
	res := SendResult{
		ID: o.id, OffsetID: string(h.MessageID), Queue: q, Offset: h.QueueOffset,
		RecallHandle: string(h.RecallHandle), Region: h.Region, Status: statusOf(resp.Code),
	}
	if len(o.places) == 1 && !o.header.Batch {
		res.setPlace(o.places[0])
	}
	if o.half { // brokers return an id for every message
		res.TransactionID = string(h.TransactionID)
	}
	if resp.Code != protocol.Success {
		stored := res
		return res, &Error{Code: Code(resp.Code), Op: opQueue(q), Addr: addr, Err: ErrNotDurable, MaybeStored: true, Result: &stored}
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
