// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package messageadmin

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"net"
	"slices"
	"time"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/message"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
	"github.com/goddard-mq/goddard/internal/wire/trace"
)

// TraceQuery selects trace events.
type TraceQuery struct {
	Topic string // the trace topic; "": RMQ_SYS_TRACE_TOPIC
	// ID of a message, or a Key that messages have.
	ID, Key string
	// Since and Until limit when the events were stored. Zero means no limit.
	Since, Until time.Time
	Max          int // trace messages of each broker at most, see KeyQuery
	// MayRead reports whether the user may read a topic, if the connection has more rights than the user. It may be nil.
	MayRead func(topic string) bool
}

// Traces holds the traces of messages, sorted by their first event.
type Traces struct {
	Messages []*MessageTrace
	// Faults lists trace messages that could not be decoded.
	Faults []error
	// Cut is set if a broker has more trace messages than TraceQuery.Max. The oldest are missing then.
	Cut bool
}

// MessageTrace holds the events of one message. Each list is sorted by time.
type MessageTrace struct {
	ID, Topic, Tags, Keys string
	Sent                  []ClientEvent // sends, also those of the same message that were tried again
	Ends                  []ClientEvent // of its transaction
	Recalls               []ClientEvent // of its delivery
	Handled               []Handling    // by consumers
}

// ClientEvent is an event and the client that reported it.
type ClientEvent struct {
	trace.Event
	Client string // its address, without a port
}

// Handling is one attempt of a consumer to handle a message.
type Handling struct {
	Group, Client string
	Began         int64 // ms, by the consumer's clock; 0: not reported
	Retries       int32 // how often the group had failed on it
	// Ended is true if the end was reported and the fields below are set. Otherwise the handler still runs, or its client has
	// ended or not reported yet.
	Ended      bool
	Cost       int64 // ms
	Success    bool
	ReturnCode trace.ReturnCode
	HasCode    bool // old clients do not report it
}

// Trace returns the events of a message, or of all messages with a key. It is no error if there are none. The error is
// ErrNoTopic if there is no trace topic.
func Trace(ctx context.Context, a *admin.Conn, t admin.Target, q TraceQuery) (*Traces, error) {
	most := min(cmp.Or(max(q.Max, 0), DefaultKeyMax), math.MaxInt32-1)
	found, err := ByKey(ctx, a, t, KeyQuery{
		Topic: cmp.Or(q.Topic, protocol.TopicTrace), Key: cmp.Or(q.ID, q.Key), Since: q.Since, Until: q.Until, Max: most + 1,
	})
	traces := &Traces{}
	found, traces.Cut = newestOfEach(found, most)
	var events []ClientEvent
	seen := map[string]bool{}
	for _, m := range found {
		if seen[m.OffsetID()] {
			continue // brokers may find a message twice
		}
		seen[m.OffsetID()] = true
		reported, err := tracesIn(m)
		if err != nil {
			traces.Faults = append(traces.Faults, fmt.Errorf("trace message %s: %w", m.Place(), err))
		}
		events = append(events, reported...)
	}
	traces.Messages = byMessage(permittedEvents(ctx, a, t, q, events), q)
	return traces, err
}

// newestOfEach removes the oldest message of each broker that has more than most, and reports whether there was one.
func newestOfEach(found []*Stored, most int) (kept []*Stored, cut bool) {
	counts, oldest := map[string]int{}, map[string]*Stored{}
	for _, m := range found {
		if counts[m.Broker]++; oldest[m.Broker] == nil || m.PhysicalOffset < oldest[m.Broker].PhysicalOffset {
			oldest[m.Broker] = m
		}
	}
	kept = slices.DeleteFunc(found, func(m *Stored) bool { return counts[m.Broker] > most && m == oldest[m.Broker] })
	return kept, len(kept) < len(found)
}

// permittedEvents removes the events of the topics to which the user has no right. The trace topic has the keys of all topics.
func permittedEvents(ctx context.Context, a *admin.Conn, t admin.Target, q TraceQuery, events []ClientEvent) []ClientEvent {
	brokers, _ := a.MastersOfTopic(ctx, t, cmp.Or(q.Topic, protocol.TopicTrace)) // they have just returned the events
	denied := map[string]bool{"": false}                                         // by topic
	hidden := map[string]bool{}                                                  // by message id: the events of consumers name no topic
	for _, e := range events {
		// The events in the trace topic of a namespace name their topics without that namespace.
		topic := protocol.WrapNamespace(protocol.NamespaceOf(q.Topic), e.Topic)
		switch _, known := denied[e.Topic]; {
		case known:
		case q.MayRead != nil:
			denied[e.Topic] = !q.MayRead(topic)
		case len(brokers) > 0:
			_, err := a.Ask(ctx, brokers[0].Addr, &remoting.Command{Code: protocol.GetTopicConfig, Header: header.Of(&protocol.TopicHeader{Topic: topic})})
			denied[e.Topic] = admin.IsCode(err, protocol.NoPermission)
		}
		hidden[e.MessageID] = hidden[e.MessageID] || denied[e.Topic]
	}
	return slices.DeleteFunc(events, func(e ClientEvent) bool { return hidden[e.MessageID] })
}

// maxTraceBytes limits the size of a trace message. Clients send at most some hundred KiB, and decoded events need more memory
// than their text.
const maxTraceBytes = 4 << 20

func tracesIn(m *Stored) ([]ClientEvent, error) {
	body, err := m.content(maxTraceBytes)
	if err != nil {
		return nil, err
	}
	decoded, err := trace.Decode(string(body))
	events := make([]ClientEvent, len(decoded))
	for i, e := range decoded {
		events[i] = ClientEvent{Event: e, Client: cmp.Or(hostOf(e.ClientHost), m.BornHost.Addr().String())}
	}
	return events, err
}

// hostOf removes the port, if there is one.
func hostOf(addr string) string {
	if host, _, err := net.SplitHostPort(addr); err == nil {
		return host
	}
	return addr
}

// byMessage groups the events by message.
func byMessage(events []ClientEvent, q TraceQuery) []*MessageTrace {
	slices.SortStableFunc(events, func(a, b ClientEvent) int { return cmp.Compare(a.Time, b.Time) })
	lives := map[string]*MessageTrace{}
	var order []*MessageTrace
	for _, e := range events {
		if lives[e.MessageID] == nil && (e.MessageID == q.ID || q.ID == "" && slices.Contains(message.SplitKeys(e.Keys, ""), q.Key)) {
			l := &MessageTrace{ID: e.MessageID}
			lives[e.MessageID] = l
			order = append(order, l)
		}
	}
	type request struct{ id, message string }
	began := map[request]ClientEvent{}
	for _, e := range events {
		l := lives[e.MessageID]
		if l == nil {
			continue
		}
		l.Topic, l.Tags, l.Keys = cmp.Or(l.Topic, e.Topic), cmp.Or(l.Tags, e.Tags), cmp.Or(l.Keys, e.Keys)
		switch e.Kind {
		case trace.Pub:
			l.Sent = append(l.Sent, e)
		case trace.EndTransaction:
			l.Ends = append(l.Ends, e)
		case trace.Recall:
			l.Recalls = append(l.Recalls, e)
		case trace.SubBefore:
			began[request{e.RequestID, e.MessageID}] = e
		}
	}
	for _, e := range events { // ends may be reported, or dated, before beginnings
		l := lives[e.MessageID]
		if l == nil || e.Kind != trace.SubAfter {
			continue
		}
		key := request{e.RequestID, e.MessageID}
		before := began[key]
		delete(began, key)
		l.Handled = append(l.Handled, handling(before, e))
	}
	for key, before := range began {
		l := lives[key.message]
		l.Handled = append(l.Handled, Handling{Group: before.Group, Client: before.Client, Began: before.Time, Retries: before.Retries})
	}
	for _, l := range order {
		slices.SortStableFunc(l.Handled, func(a, b Handling) int { return cmp.Compare(a.Began, b.Began) })
	}
	return order
}

// handling combines the events for the beginning and the end of an attempt. before may be missing.
func handling(before, after ClientEvent) Handling {
	h := Handling{
		Group: cmp.Or(before.Group, after.Group), Client: cmp.Or(before.Client, after.Client), Began: before.Time, Retries: before.Retries,
		Ended: true, Cost: after.Cost, Success: after.Success, ReturnCode: after.ReturnCode, HasCode: after.HasCode,
	}
	if h.Began == 0 && after.Time > 0 {
		h.Began = after.Time - after.Cost
	}
	return h
}
