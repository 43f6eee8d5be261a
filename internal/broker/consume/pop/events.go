// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package pop

import (
	"cmp"
	"net/netip"

	"github.com/goddard-mq/goddard/internal/store"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// EventKind is what has happened to a message.
type EventKind uint8

// Kinds of events.
const (
	Delivered EventKind = iota
	Acknowledged
	Expired // its invisible time has ended, and it was copied to the retry or dead-letter topic
	Failed  // its consumer has made it a dead letter
)

// Event is the beginning or the end of a delivery from a topic with the attribute trace=true.
type Event struct {
	Kind          EventKind
	Group, Topic  string // Topic stores the message, so it can be a retry topic or the queue of a lite topic
	QueueID       int32
	Redeliveries  int32 // earlier deliveries from an ordered queue
	Offset        int64
	Time, PopTime int64          // ms
	Client        netip.AddrPort // only with Delivered
}

// traces reports whether the deliveries of a subscription are events.
func (s *Service) traces(n name) bool {
	topic, _ := protocol.SplitPopRetryTopic(n.base(), n.topic)
	if parent, _, ok := protocol.SplitLiteQueue(topic); ok {
		topic = parent
	}
	t := s.d.Topics.Get(topic)
	return t != nil && t.Traced
}

func (s *Service) eventOf(kind EventKind, k key, l lease) Event {
	return Event{Kind: kind, Group: k.base(), Topic: k.topic, QueueID: k.id, Offset: l.offset, Redeliveries: l.redeliveries, PopTime: l.popTime, Time: s.d.Now()}
}

// traceEnd reports the end of a lease.
func (s *Service) traceEnd(kind EventKind, k key, l lease) {
	if s.traces(k.name) {
		s.d.Traces.Add(s.eventOf(kind, k, l))
	}
}

// traceDelivered reports the messages of a pop.
func (s *Service) traceDelivered(r *request, messages []protocol.PoppedMessage) {
	if !s.traces(r.name) {
		return
	}
	client, _ := netip.ParseAddrPort(cmp.Or(r.client, r.peer.String()))
	for _, m := range messages {
		h := &m.Handle
		e := s.eventOf(Delivered, key{name{r.group, h.StoredTopic(r.base(), r.topic)}, h.QueueID}, lease{offset: h.Offset, popTime: h.PopTime, redeliveries: m.Redeliveries})
		e.Client = client
		s.d.Traces.Add(e)
	}
}

// ReadMessage appends the record of the message of an event to dst, or nothing if the store does not have it any more. It may block.
func (e *Event) ReadMessage(st *store.Store, dst []byte) ([]byte, error) {
	return readReserved(st, dst, key{name{e.Group, e.Topic}, e.QueueID}, e.Offset, nil)
}
