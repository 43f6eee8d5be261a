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
	// ID is the unique id of the message, which this client has generated. RocketMQ calls it msgId.
	ID string
	// OffsetID encodes the address of the broker and the position of the message in the broker's commit log. RocketMQ
	// calls it offsetMsgId.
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
	// Region is the region of the broker, from its setting regionId.
	Region string
	// Duplicate is true if the broker did not store the message again, because it had already stored it within the
	// topic's deduplication window. The other fields then describe the first message. A duplicate comes from an
	// automatic retry of the producer, or from an application that sends a message twice.
	Duplicate bool
}

// Stored reports whether a broker has confirmed that it has stored the message. Without a confirmation, the message may
// still have been stored: see [Error.MaybeStored].
func (r SendResult) Stored() bool { return r != SendResult{} }

// notDurable reports whether a response code means that the message is stored, but was not flushed to disk or not
// replicated as the broker's settings require.
func notDurable(code int32) bool {
	return code == protocol.FlushDiskTimeout || code == protocol.FlushSlaveTimeout || code == protocol.SlaveNotAvailable
}

// sendResult converts the broker's response into the result of sending o to q. For a batch, the result has the offset
// of the first message and the ids of all messages. [setResults] splits it into one result per message.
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
		res, err = storedResult(o, q, &h)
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

// storedResult builds the SendResult for the message o from the header of the broker's response. The
// broker has stored the message in the queue q. storedResult returns an error if the header is malformed.
func storedResult(o *outgoing, q Queue, h *protocol.SendResponse) (SendResult, error) {
	var err error
	if o.places, err = protocol.ParseSentPlaces(string(h.Duplicates)); err != nil {
		return SendResult{}, err
	}
	q.ID = int(h.QueueID)
	res := SendResult{
		ID: o.id, OffsetID: string(h.MessageID), Queue: q, Offset: h.QueueOffset,
		RecallHandle: string(h.RecallHandle), Region: h.Region,
	}
	if len(o.places) == 1 && !o.header.Batch {
		res.setPlace(o.places[0])
	}
	// Brokers return a transaction id even for ordinary messages. Keep it only for the message of a transaction.
	if o.half {
		res.TransactionID = string(h.TransactionID)
	}
	return res, nil
}

// setResults splits res, the result of a whole batch request, into one result per message. It stores the result of
// message i in results[indexes[i]].
//
// For example, a result with the ID "a,b,c" and the Offset 10 becomes three results with the offsets 10, 11 and 12.
// res.OffsetID is split at its commas too. If the broker has stored the batch as a single record (an inner batch),
// there is only one offset id, which all messages share.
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
