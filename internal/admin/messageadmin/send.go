// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package messageadmin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/admin/groupadmin"
	"github.com/goddard-mq/goddard/internal/admin/topicadmin"
	"github.com/goddard-mq/goddard/internal/routing/route"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/transport/response"
	"github.com/goddard-mq/goddard/internal/wire/message"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// outgoing is a message to send, and afterwards its result.
type outgoing struct {
	sysFlag, flag int32
	born          int64 // ms
	properties    []byte
	body          []byte
	source        string // the value of protocol.FieldCopyOf, or ""
	// queues lists where a bulkSender sends the message. Only a tombstone has several. The id -1 stands for any queue.
	queues []protocol.MessageQueue

	at   topicadmin.Place // where the message is stored
	code int32            // SUCCESS, or the reason why the stored message is not yet on disk or on replicas
	// firstID is set if a deduplication window has dropped the message. It is the id of the message that the window had.
	firstID string
}

// unanswered is a failure after which it is unknown whether the message was stored.
type unanswered struct {
	error
	later int // is the number of following messages that may be stored as well
}

// Unwrap returns the cause.
func (u unanswered) Unwrap() error { return u.error }

// callSend sends a request with messages. It returns an error unless the response has a code for stored messages.
func callSend(ctx context.Context, a *admin.Conn, b admin.Broker, source string, req *remoting.Command) (*remoting.Command, error) {
	ctx, cancel := context.WithTimeout(ctx, a.Timeout())
	defer cancel()
	conn, err := a.Connect(ctx, b.Addr)
	if err != nil {
		return nil, err
	}
	if source != "" {
		req.Fields.Add(protocol.FieldCopyOf, source)
	}
	resp, err := conn.Call(ctx, a.Sign(req))
	switch {
	case errors.Is(err, remoting.ErrTooLarge), errors.Is(err, remoting.ErrPeerSlow):
		return nil, err
	case err != nil:
		return nil, unanswered{error: err}
	case meansStored(resp.Code):
		return resp, nil
	}
	var h protocol.SendResponse
	_ = h.Decode(resp.Fields) // A refusal lacks most fields.
	if h.MaybeStored {
		return nil, unanswered{error: response.Error(resp)}
	}
	return nil, response.Error(resp)
}

// meansStored reports whether a response code says that the broker has the message.
func meansStored(code int32) bool {
	switch code {
	case protocol.Success, protocol.FlushDiskTimeout, protocol.FlushSlaveTimeout, protocol.SlaveNotAvailable:
		return true
	}
	return false
}

// store sends a message to one queue, -1 for any, and sets its result. After an error of type unanswered, the message may be stored.
func store(ctx context.Context, a *admin.Conn, b admin.Broker, q protocol.MessageQueue, m *outgoing) (physicalOffset int64, err error) {
	resp, err := callSend(ctx, a, b, m.source, &remoting.Command{Code: protocol.SendMessageV2, Body: m.body, Header: &protocol.SendRequest{
		ProducerGroup: []byte(protocol.GroupInnerProducer), Topic: []byte(q.Topic),
		DefaultTopic: []byte{}, // a deleted topic is not created again
		QueueID:      q.QueueID, SysFlag: m.sysFlag, BornTimestamp: m.born, Flag: m.flag, Properties: m.properties, BrokerName: []byte(b.Name),
	}})
	if err != nil {
		return 0, err
	}
	var h protocol.SendResponse
	if err = h.Decode(resp.Fields); err == nil {
		_, physicalOffset, err = message.ParseOffsetID(string(h.MessageID))
	}
	if err != nil {
		return 0, unanswered{error: fmt.Errorf("read the answer of %s: %w", b, err)}
	}
	if len(h.Duplicates) > 0 {
		m.firstID = string(h.TransactionID)
	}
	m.stored(b, resp.Code, &h)
	return physicalOffset, nil
}

// stored sets the result of a message. Of its results in several queues, a warning counts.
func (m *outgoing) stored(b admin.Broker, code int32, h *protocol.SendResponse) {
	m.at = topicadmin.Place{Broker: b.Name, QueueID: h.QueueID, Offset: h.QueueOffset}
	m.code = cmp.Or(code, m.code)
}

// Note is a message that an administrator sends, for example to test a topic.
type Note struct {
	Topic, Tag, Keys string
	Body             []byte
	Queue            *groupadmin.QueueRef // nil: any
}

// Sent is a note that was stored, or the first message of which the note is a duplicate.
type Sent struct {
	ID   string
	At   topicadmin.Place
	Code int32 // SUCCESS, or the reason why it is not yet on disk or on replicas
}

// Send sends one message to an existing topic. It is not retried.
func Send(ctx context.Context, a *admin.Conn, n *Note) (*Sent, error) {
	data, err := a.TopicRoute(ctx, n.Topic)
	if err != nil {
		return nil, err
	}
	rt := route.New(n.Topic, data)
	if len(rt.Write) == 0 {
		return nil, fmt.Errorf("topic %s: %w", n.Topic, ErrNotWritable)
	}
	id := message.NewUniqueID()
	queues := topicadmin.HomeQueues(rt, id, n.Keys)
	q := queues[rand.IntN(len(queues))]
	if n.Queue != nil {
		q = protocol.MessageQueue{Topic: n.Topic, BrokerName: n.Queue.Broker, QueueID: n.Queue.ID}
		if !slices.Contains(rt.Write, q) {
			return nil, admin.UnknownName("topic %s has no writable queue %s:%d", n.Topic, q.BrokerName, q.QueueID)
		}
	}
	b, _ := rt.Broker(q.BrokerName)
	properties := message.AppendProperty(nil, message.PropUniqueKey, id)
	for _, p := range []struct{ name, value string }{{message.PropTags, n.Tag}, {message.PropKeys, n.Keys}, {message.PropWait, "true"}} {
		if p.value != "" {
			properties = message.AppendProperty(properties, p.name, p.value)
		}
	}
	m := &outgoing{born: time.Now().UnixMilli(), properties: properties, body: n.Body}
	_, err = store(ctx, a, admin.Broker{Cluster: b.Cluster, Name: b.Name, Addr: b.Master()}, q, m)
	if err != nil {
		return nil, fmt.Errorf("send to topic %s: %w", n.Topic, err)
	}
	if m.firstID != "" {
		a.Notice("the message is a duplicate of message %q, so topic %s has not stored it", m.firstID, n.Topic)
	}
	return &Sent{ID: cmp.Or(m.firstID, id), At: m.at, Code: m.code}, nil
}
