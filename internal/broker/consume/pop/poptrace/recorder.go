// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package poptrace

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/netip"
	"slices"
	"time"

	"github.com/goddard-mq/goddard/internal/access/namespace"
	"github.com/goddard-mq/goddard/internal/broker/background"
	"github.com/goddard-mq/goddard/internal/broker/consume/pop"
	"github.com/goddard-mq/goddard/internal/broker/table/topic"
	"github.com/goddard-mq/goddard/internal/observe/faultlog"
	"github.com/goddard-mq/goddard/internal/sleep"
	"github.com/goddard-mq/goddard/internal/store"
	"github.com/goddard-mq/goddard/internal/vsync"
	"github.com/goddard-mq/goddard/internal/wire/message"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
	"github.com/goddard-mq/goddard/internal/wire/trace"
)

const (
	maxWaiting = 65_536                 // events
	linger     = 100 * time.Millisecond // in which events accumulate
	// A trace message ends when its keys have batchBytes. One event adds at most twice maxText, so the keys fit into the properties.
	batchBytes = 8 << 10
	maxText    = 4 << 10
)

// Deps holds the dependencies of a Recorder.
type Deps struct {
	Logger   *slog.Logger
	Topics   *topic.Table
	Store    *store.Store
	Settings func() Settings
}

// Settings are those of the broker.
type Settings struct {
	Topic string // the trace topic
	// Namespaces is true if the events of a topic in a namespace go to that namespace's own trace topic.
	Namespaces bool
	Region     string
	Host       netip.AddrPort
}

// Recorder turns events into trace messages. Its methods may be called concurrently.
type Recorder struct {
	d       Deps
	wake    chan struct{}
	failing faultlog.Fault

	mu      vsync.Mutex
	waiting []pop.Event
}

// New returns a Recorder, which stores nothing until Run is called.
func New(d Deps) *Recorder { return &Recorder{d: d, wake: make(chan struct{}, 1)} }

// Add records an event soon. It does not block.
func (r *Recorder) Add(e pop.Event) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if len(r.waiting) < maxWaiting {
		r.waiting = append(r.waiting, e)
	}
	background.Notify(r.wake)
}

func (r *Recorder) take() (events []pop.Event) {
	r.mu.Lock()
	defer r.mu.Unlock()
	events, r.waiting = r.waiting, nil
	return events
}

// Run stores the events until ctx ends. The broker must be the master.
func (r *Recorder) Run(ctx context.Context) error {
	defer r.take() // under another master, their offsets may get other messages
	for {
		select {
		case <-r.wake:
		case <-ctx.Done():
		}
		if !sleep.For(ctx, linger) {
			return nil
		}
		events := r.take()
		if len(events) == maxWaiting {
			r.dropped(errors.New("they arrive faster than they are stored: set trace=true on fewer topics"))
		}
		if err := r.record(ctx, events); err != nil && ctx.Err() == nil {
			r.dropped(err)
		}
	}
}

func (r *Recorder) dropped(cause error) {
	r.failing.Failed(r.d.Logger, slog.LevelWarn, "trace events of POP consumers dropped", "err", cause)
}

// record stores events in their trace topics, and waits for the outcome.
func (r *Recorder) record(ctx context.Context, events []pop.Event) (err error) {
	settings := r.d.Settings()
	if !settings.Namespaces {
		return r.recordIn(ctx, settings, events)
	}
	byNamespace := map[string][]pop.Event{}
	for _, e := range events {
		name := namespace.OfName(e.Topic)
		byNamespace[name] = append(byNamespace[name], e)
	}
	for name, events := range byNamespace {
		own := settings
		own.Topic = namespace.Full(name, settings.Topic)
		err = cmp.Or(err, r.recordIn(ctx, own, events))
	}
	return err
}

// recordIn stores events in settings.Topic, and waits for the outcome. Tools take the born host of a trace message for
// the client, so each has one client.
func (r *Recorder) recordIn(ctx context.Context, settings Settings, events []pop.Event) (err error) {
	if err := r.d.Store.Writable(); err != nil { // Traces must not use up the space that a full disk keeps for retries.
		return err
	}
	config := protocol.NewTopicConfig(settings.Topic)
	config.ReadQueueNums, config.WriteQueueNums = 1, 1
	if _, err := r.d.Topics.Ensure(config); err != nil {
		return err
	}
	events = slices.DeleteFunc(events, func(e pop.Event) bool { return e.Topic == settings.Topic }) // each event would cause another one
	slices.SortStableFunc(events, func(a, b pop.Event) int { return a.Client.Compare(b.Client) })
	results, appended := make(outcomes, len(events)), 0
	for len(events) > 0 && ctx.Err() == nil {
		var m *store.Message
		if m, events = r.batch(events, &settings); len(m.Body) > 0 {
			r.d.Store.Append(m, results)
			appended++
		}
	}
	r.d.Store.Commit()
	for range appended {
		select {
		case failure := <-results:
			err = cmp.Or(err, failure)
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	return err
}

// batch returns a trace message with the first events, and the other events.
func (r *Recorder) batch(events []pop.Event, settings *Settings) (*store.Message, []pop.Event) {
	client := events[0].Client
	m := &store.Message{Topic: settings.Topic, BornTimestamp: events[0].Time, BornHost: cmp.Or(client, settings.Host), StoreHost: settings.Host, Copy: true}
	var keys, buffer []byte
	for ; len(events) > 0 && events[0].Client == client && len(keys) < batchBytes; events = events[1:] {
		var record message.Record
		var err error
		if buffer, err = events[0].ReadMessage(r.d.Store, buffer[:0]); err == nil && len(buffer) > 0 {
			_, err = message.DecodeRecord(buffer, &record, false)
		}
		if err != nil {
			r.dropped(err)
		} else if len(buffer) > 0 {
			e := convert(&events[0], &record, settings.Region)
			m.Body, keys = trace.Append(m.Body, &e), fmt.Appendf(keys, "%s %s ", e.MessageID, e.Keys)
		}
	}
	m.Properties = message.AppendProperty(message.AppendProperty(nil, message.PropUniqueKey, message.NewUniqueID()), message.PropKeys, string(message.KeySet(keys)))
	return m, events
}

var returnCodes = map[pop.EventKind]trace.ReturnCode{pop.Acknowledged: trace.Succeeded, pop.Expired: trace.TimedOut, pop.Failed: trace.Failed}

func convert(e *pop.Event, r *message.Record, region string) trace.Event {
	text := func(name string) string {
		value, _ := message.FindProperty(r.Properties, name)
		return string(value[:min(len(value), maxText)])
	}
	out := trace.Event{
		Kind: trace.SubBefore, Time: e.Time, Region: region, Group: e.Group, Retries: r.ReconsumeTimes + e.Redeliveries,
		MessageID: cmp.Or(text(message.PropUniqueKey), message.OffsetID(r.StoreHost, r.PhysicalOffset)), Keys: text(message.PropKeys),
		// The request id links the start of a delivery with its end. It is computed from values that a failover does
		// not change. So a new master computes the same id, and can record the end of a delivery that the old master
		// began.
		RequestID: fmt.Sprintf("%s-%X-%d", e.Group, r.PhysicalOffset, e.Redeliveries),
	}
	if e.Kind != pop.Delivered {
		out.Kind, out.Cost, out.Success, out.ReturnCode = trace.SubAfter, max(e.Time-e.PopTime, 0), e.Kind == pop.Acknowledged, returnCodes[e.Kind]
	}
	return out
}

// outcomes is the store.Waiter of trace messages. It has room for all of them.
type outcomes chan error

func (o outcomes) Appended(a *store.Appended) {
	if a.InLog() {
		o <- nil
	} else {
		o <- fmt.Errorf("append to the trace topic: %s: %v", a.Status, a.Err)
	}
}

func (outcomes) Flush() {}
