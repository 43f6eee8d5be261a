// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package produce

import (
	"math/rand/v2"

	"github.com/goddard-mq/goddard/internal/broker/table/stats"
	"github.com/goddard-mq/goddard/internal/store"
	"github.com/goddard-mq/goddard/internal/wire/message"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// PrepareReply checks the reply to a request message. It returns the message, which aliases req.Body, and the result for its sender. If
// that has Header.Refused, there is no message. The error is that of Start. PrepareReply may block.
//
// pushOnly means that the caller will not store the reply. The broker then need not be able to store messages.
func (h *Sender) PrepareReply(req *Request, pushOnly bool) (store.Message, *Result, error) {
	if err := h.admit(); err != nil && !pushOnly {
		return store.Message{}, nil, err
	}
	s := newSending(h, req)
	defer s.done()
	t, err := h.check(s)
	if err != nil {
		return store.Message{}, s.refuse(err), nil
	}
	queueID := req.QueueID
	if queueID < 0 {
		queueID = rand.Int32N(max(t.WriteQueueNums, 1))
	}
	properties := message.AppendInMapOrder(nil,
		appendTracing(message.NormalizeProperties(nil, req.Properties, message.PropRegion, message.PropTraceOn), s.cfg), nil)
	m := store.Message{
		Topic: t.TopicName, QueueID: queueID, Flag: req.Flag, SysFlag: req.SysFlag,
		BornTimestamp: req.BornTimestamp, BornHost: req.Addr, StoreHost: h.d.StoreHost,
		ReconsumeTimes: req.ReconsumeTimes, Body: req.Body, Properties: properties,
	}
	return m, &Result{Header: protocol.SendResponse{MessageID: []byte("0"), QueueID: queueID, Region: s.cfg.RegionID, TraceOn: s.cfg.TraceOn}}, nil
}

// StoreReply appends a message from PrepareReply, and keeps nothing of m. If the message is stored, its ids are added to header. Then done
// is called in any case, which must not block.
func (h *Sender) StoreReply(m *store.Message, header *protocol.SendResponse, done func()) {
	h.inFlight.Add(1)
	h.d.Store.Append(m, &storedReply{sender: h, topic: m.Topic, queueID: m.QueueID, header: header, done: done})
	h.d.Store.Commit()
}

// storedReply is the store.Waiter of StoreReply.
type storedReply struct {
	sender  *Sender
	topic   string
	queueID int32
	header  *protocol.SendResponse
	done    func()
}

func (r *storedReply) Appended(a *store.Appended) {
	r.sender.inFlight.Add(-1)
	r.sender.count(r.topic, r.queueID, stats.Normal, 1, a)
	if a.Status.Stored() {
		r.header.MessageID, r.header.QueueOffset = appendIDs(nil, r.sender.d.StoreHost, a), a.QueueOffset
	}
}

func (r *storedReply) Flush() { r.done() }
