// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package messageadmin

import (
	"context"
	"slices"
	"time"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/admin/topicadmin"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/javajson"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Resends lists the messages of a dead-letter topic that were sent again, by broker name.
type Resends map[string]*protocol.Resends

// Find returns the range with a message, or nil.
func (r Resends) Find(p topicadmin.Place) *protocol.ResentRange {
	if r[p.Broker] == nil {
		return nil
	}
	return r[p.Broker].Find(p.QueueID, p.Offset)
}

// Count returns how many messages in spans were sent again.
func (r Resends) Count(spans []topicadmin.QueueSpan) (n int64) {
	for _, s := range spans {
		if list := r[s.Broker.Name]; list != nil {
			for _, one := range list.Ranges {
				if one.QueueID == s.QueueID {
					n += max(min(one.End, s.End)-max(one.First, s.First), 0)
				}
			}
		}
	}
	return n
}

// ReadResends returns which messages of the topic of spans were sent again. If some brokers failed, the result contains the responses of the others.
func ReadResends(ctx context.Context, a *admin.Conn, spans []topicadmin.QueueSpan) (Resends, error) {
	var brokers []admin.Broker
	for _, s := range spans {
		if s.Count() > 0 && !slices.Contains(brokers, s.Broker) {
			brokers = append(brokers, s.Broker)
		}
	}
	lists, err := admin.Each("ask which dead letters were resent", brokers, func(b admin.Broker) (*protocol.Resends, error) {
		resp, err := a.Ask(ctx, b.Addr, &remoting.Command{Code: protocol.GetResends, Header: header.Of(&protocol.ResendsHeader{Topic: spans[0].Topic})})
		if admin.IsCode(err, protocol.RequestCodeNotSupported) || admin.IsCode(err, protocol.TopicNotExist) {
			return &protocol.Resends{}, nil
		}
		if err != nil {
			return nil, err
		}
		return admin.Read[protocol.Resends](resp, "the resent dead letters")
	})
	all := Resends{}
	for i, list := range lists {
		if list != nil {
			all[brokers[i].Name] = list
		}
	}
	return all, err
}

// recordsResends reports whether brokers record which messages of a topic were sent again.
func recordsResends(topic string) bool {
	return protocol.IsDeadLetterTopic(topic) || topic == protocol.TopicTransCheckMax
}

// Pauses between two requests that store the progress of a job.
const (
	storeEvery = time.Second
	storeRetry = 30 * time.Second // after a failure, which takes some seconds
)

// resendLog stores at the broker of a span which of its messages a job has sent.
type resendLog struct {
	a       *admin.Conn
	span    *topicadmin.QueueSpan
	unsaved protocol.Resends
	due     time.Time
}

// add adds a message that was sent.
func (l *resendLog) add(ctx context.Context, offset int64) {
	if !recordsResends(l.span.Topic) {
		return
	}
	now := time.Now()
	l.unsaved.Add(protocol.ResentRange{QueueID: l.span.QueueID, First: offset, End: offset + 1, Time: now.UnixMilli()})
	if l.unsaved.Limit(); now.After(l.due) {
		l.store(ctx)
	}
}

// store sends what is not stored yet, also if ctx has ended. A failure does not end the job.
func (l *resendLog) store(ctx context.Context) {
	if len(l.unsaved.Ranges) == 0 {
		return
	}
	_, err := l.a.Ask(context.WithoutCancel(ctx), l.span.Broker.Addr, &remoting.Command{
		Code: protocol.AddResends, Header: header.Of(&protocol.ResendsHeader{Topic: l.span.Topic}), Body: javajson.Marshal(&l.unsaved, javajson.Bare),
	})
	if err == nil || admin.IsCode(err, protocol.RequestCodeNotSupported) {
		l.unsaved.Ranges, l.due = nil, time.Now().Add(storeEvery)
		return
	}
	l.due = time.Now().Add(storeRetry)
	l.a.Notice("%s cannot store which dead letters were resent, so they still count as not resent: %v", l.span.Broker, err)
}
