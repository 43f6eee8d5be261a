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
			n += list.Count(s.QueueID, s.First, s.End)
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
		return decodeResends(resp)
	})
	all := Resends{}
	for i, list := range lists {
		if list != nil {
			all[brokers[i].Name] = list
		}
	}
	return all, err
}

// decodeResends returns the list in a response, with all its messages in ranges.
func decodeResends(resp *remoting.Command) (*protocol.Resends, error) {
	list, err := admin.Read[protocol.Resends](resp, "the resent dead letters")
	if err != nil {
		return nil, err
	}
	list.Unpack()
	return list, nil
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

// resendLog stores at the brokers which of their messages a job has sent.
type resendLog struct {
	a       *admin.Conn
	unsaved map[resendSource][]protocol.ResentRange
	due     time.Time
}

// resendSource is a topic at a broker.
type resendSource struct {
	broker admin.Broker
	topic  string
}

func newResendLog(a *admin.Conn) *resendLog {
	return &resendLog{a: a, unsaved: map[resendSource][]protocol.ResentRange{}, due: time.Now().Add(storeEvery)}
}

// add adds a message of a span that was sent.
func (l *resendLog) add(ctx context.Context, s *topicadmin.QueueSpan, offset int64) {
	if !recordsResends(s.Topic) {
		return
	}
	now := time.Now()
	source := resendSource{s.Broker, s.Topic}
	ranges := l.unsaved[source]
	if last := len(ranges) - 1; last >= 0 && ranges[last].QueueID == s.QueueID && ranges[last].End == offset {
		ranges[last].End++
		ranges[last].Time = now.UnixMilli()
	} else {
		l.unsaved[source] = append(ranges, protocol.ResentRange{QueueID: s.QueueID, First: offset, End: offset + 1, Time: now.UnixMilli()})
	}
	if now.After(l.due) {
		l.store(ctx)
	}
}

// store sends what is not stored yet, also if ctx has ended. A failure does not end the job.
func (l *resendLog) store(ctx context.Context) {
	pause := storeEvery
	for source := range l.unsaved {
		if err := l.storeAt(context.WithoutCancel(ctx), source); err != nil {
			pause = storeRetry
			l.a.Notice("%s cannot store which dead letters were resent, so they still count as not resent: %v", source.broker, err)
		}
	}
	l.due = time.Now().Add(pause)
}

func (l *resendLog) storeAt(ctx context.Context, source resendSource) error {
	for ranges := range slices.Chunk(l.unsaved[source], protocol.MaxResentRanges) {
		_, err := l.a.Ask(ctx, source.broker.Addr, &remoting.Command{
			Code:   protocol.AddResends,
			Header: header.Of(&protocol.ResendsHeader{Topic: source.topic}),
			Body:   javajson.Marshal(&protocol.Resends{Ranges: ranges}, javajson.Bare),
		})
		if err != nil && !admin.IsCode(err, protocol.RequestCodeNotSupported) {
			return err
		}
		l.unsaved[source] = l.unsaved[source][len(ranges):]
	}
	delete(l.unsaved, source)
	return nil
}
