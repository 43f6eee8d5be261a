// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package messageadmin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"time"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/message"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Timer is a timed message that is not delivered yet.
type Timer struct {
	protocol.PendingTimer
	Broker admin.Broker
}

// TimerQuery selects timed messages. The zero value selects all.
type TimerQuery struct {
	Namespace string // "" means all
	Topic     string
	// From and Until limit the delivery time. Zero means no limit.
	From, Until time.Time
	Max         int // 0 means no limit
	// UniqueID selects one message of Topic. Slot is then its TIMER_OUT_MS.
	UniqueID string
	Slot     int64
	// Start, if set, is the first message of the result, or the place where it would be.
	Start *TimerPlace
}

// TimerPlace is the place of a timed message in the order of Timers.
type TimerPlace struct {
	DeliverAt      int64 // Unix milliseconds
	Broker         string
	PhysicalOffset int64
}

// Place returns the place of the message in the order of Timers.
func (t *Timer) Place() TimerPlace { return TimerPlace{t.DeliverAt, t.Broker.Name, t.PhysicalOffset} }

// timerPage is the number of timed messages in one response.
const timerPage = 5000

// ErrNoTimerList is returned by brokers that cannot list timed messages (RocketMQ).
var ErrNoTimerList = errors.New("the broker cannot list timed messages: only Goddard can; single messages can be cancelled by id or recall handle")

// Timers returns timed messages that are not delivered yet, the next one first. If some brokers failed, the result
// contains the responses of the others.
func Timers(ctx context.Context, a *admin.Conn, t admin.Target, q TimerQuery) ([]Timer, error) {
	brokers, err := a.Masters(ctx, t)
	if err != nil {
		return nil, err
	}
	found, err := askForTopics(ctx, a, "list timed messages", brokers, q.Namespace, q.Topic, func(b admin.Broker, topic string) ([]Timer, error) {
		one := q
		one.Topic = topic
		return timersAt(ctx, a, b, &one)
	})
	slices.SortStableFunc(found, func(a, b Timer) int {
		return cmp.Or(cmp.Compare(a.DeliverAt, b.DeliverAt), cmp.Compare(a.Broker.Name, b.Broker.Name))
	})
	if q.Max > 0 {
		found = found[:min(len(found), q.Max)]
	}
	return found, err
}

func timersAt(ctx context.Context, a *admin.Conn, b admin.Broker, q *TimerQuery) ([]Timer, error) {
	var found []Timer
	h := protocol.ListTimersHeader{Topic: q.Topic, Max: pageOf(q.Max, timerPage), UniqueID: q.UniqueID, Slot: q.Slot}
	if q.Namespace != "" { // many of the messages may belong to other namespaces
		h.Max = timerPage
	}
	if !q.From.IsZero() {
		h.From = q.From.UnixMilli()
	}
	if start := q.Start; start != nil && start.DeliverAt >= h.From {
		h.From = start.DeliverAt
		switch {
		case b.Name < start.Broker:
			h.From++
		case b.Name == start.Broker:
			h.FromOffset = start.PhysicalOffset
		}
	}
	for {
		list, err := listTimers(ctx, a, b, &h)
		if err != nil {
			return found, err
		}
		for _, t := range list.Timers {
			if !q.Until.IsZero() && t.DeliverAt > q.Until.UnixMilli() || q.Max > 0 && len(found) == q.Max {
				return found, nil
			}
			if inNamespace(q.Namespace, t.Topic) && (q.UniqueID == "" || q.UniqueID == t.UniqueID) {
				found = append(found, Timer{t, b})
			}
			h.From, h.FromOffset = t.DeliverAt, t.PhysicalOffset+1
		}
		if !list.More || len(list.Timers) == 0 {
			return found, nil
		}
	}
}

// inNamespace reports whether a topic belongs to a namespace. The empty namespace stands for all topics.
func inNamespace(namespace, topic string) bool {
	return namespace == "" || protocol.NamespaceOf(topic) == namespace
}

// pageOf returns the number of entries to request if at most limit are wanted; 0 means all.
func pageOf(limit, page int) int32 {
	if limit > 0 {
		page = min(page, limit)
	}
	return int32(page)
}

func listTimers(ctx context.Context, a *admin.Conn, b admin.Broker, h *protocol.ListTimersHeader) (*protocol.TimerList, error) {
	req := &remoting.Command{Code: protocol.ListTimers, Header: header.Of(h)}
	body, err := admin.Fetch[protocol.TimerList](ctx, a, b.Addr, req, "the timed messages")
	if admin.IsCode(err, protocol.RequestCodeNotSupported) {
		return nil, ErrNoTimerList
	}
	return body, err
}

// TimerCounts returns the number of timed messages that are not delivered yet, by topic. The namespace "" means all.
func TimerCounts(ctx context.Context, a *admin.Conn, t admin.Target, namespace string) (map[string]int64, error) {
	brokers, err := a.Masters(ctx, t)
	if err != nil {
		return nil, err
	}
	results, err := askForTopics(ctx, a, "count timed messages", brokers, namespace, "", func(b admin.Broker, only string) ([]map[string]int64, error) {
		list, err := listTimers(ctx, a, b, &protocol.ListTimersHeader{Topic: only, Max: 1})
		if err != nil {
			return nil, err
		}
		maps.DeleteFunc(list.Topics, func(topic string, _ int64) bool {
			return topic != cmp.Or(only, topic) || !inNamespace(namespace, topic)
		})
		return []map[string]int64{list.Topics}, nil
	})
	counts := map[string]int64{}
	for _, topics := range results {
		for topic, n := range topics {
			counts[topic] += n
		}
	}
	return counts, err
}

// ErrNoTimer is returned for an id that no timed message has.
var ErrNoTimer = errors.New("no broker has a timed message with this id")

// RecallHandle returns the recall handle of the timed message with an id. The message may be delivered already.
func RecallHandle(ctx context.Context, a *admin.Conn, t admin.Target, id string) (string, error) {
	brokers, err := a.Readable(ctx, t)
	if err != nil {
		return "", err
	}
	results, err := admin.Each("ask for timed message "+id, brokers, func(b admin.Broker) (string, error) {
		found, err := byKeyAt(ctx, a, b, &KeyQuery{Topic: protocol.TopicWheelTimer, Key: id, Unique: true})
		if err != nil {
			return "", err
		}
		for _, m := range found {
			slot, err := strconv.ParseInt(m.Property(message.PropTimerOutMs), 10, 64)
			if err == nil && m.Property(message.PropTimerDelUniqueKey) == "" && !message.IsTimerReplacement(m.Properties) {
				// The handle that the sender got has the same time.
				return protocol.RecallHandle{Topic: m.Property(message.PropRealTopic), Broker: b.Name, DeliverAt: slot + 1, ID: id}.String(), nil
			}
		}
		return "", nil
	})
	for _, handle := range results {
		if handle != "" {
			return handle, nil
		}
	}
	return "", cmp.Or(err, ErrNoTimer)
}

// masterOfTimer returns a parsed recall handle, and the master that has its message.
func masterOfTimer(ctx context.Context, a *admin.Conn, t admin.Target, handle string) (protocol.RecallHandle, admin.Broker, error) {
	h, err := protocol.ParseRecallHandle(handle)
	if err != nil {
		return h, admin.Broker{}, err
	}
	t.Broker = cmp.Or(t.Broker, h.Broker)
	brokers, err := a.Masters(ctx, t)
	if err != nil {
		return h, admin.Broker{}, err
	}
	return h, brokers[0], nil
}

// CancelTimer cancels the timed message with a recall handle. It returns an error if the message is delivered already.
func CancelTimer(ctx context.Context, a *admin.Conn, t admin.Target, handle string) error {
	h, master, err := masterOfTimer(ctx, a, t, handle)
	if err != nil {
		return err
	}
	cancel := &protocol.RecallMessageHeader{ProducerGroup: protocol.GroupTools, Topic: h.Topic, RecallHandle: handle}
	_, err = a.Ask(ctx, master.Addr, &remoting.Command{Code: protocol.CancelTimer, Header: header.Of(cancel)})
	if admin.IsCode(err, protocol.RequestCodeNotSupported) {
		_, err = a.Ask(ctx, master.Addr, &remoting.Command{Code: protocol.RecallMessage, Header: header.Of(cancel)})
		if admin.IsCode(err, protocol.NoPermission) {
			err = fmt.Errorf("%w: set recallMessageEnable=true", err)
		}
	}
	if err != nil {
		return fmt.Errorf("cancel message %s to topic %s at %s: %w", h.ID, h.Topic, master, err)
	}
	return nil
}

// DeliverTimer delivers the timed message with a recall handle now instead of at its time. It returns an error if the
// message is delivered or cancelled already.
func DeliverTimer(ctx context.Context, a *admin.Conn, t admin.Target, handle string) error {
	h, master, err := masterOfTimer(ctx, a, t, handle)
	if err != nil {
		return err
	}
	deliver := &protocol.RecallMessageHeader{Topic: h.Topic, RecallHandle: handle}
	_, err = a.Ask(ctx, master.Addr, &remoting.Command{Code: protocol.DeliverTimer, Header: header.Of(deliver)})
	if admin.IsCode(err, protocol.RequestCodeNotSupported) {
		err = fmt.Errorf("%w: a Java broker cannot deliver a message early", err)
	}
	if err != nil {
		return fmt.Errorf("deliver message %s to topic %s at %s: %w", h.ID, h.Topic, master, err)
	}
	return nil
}
