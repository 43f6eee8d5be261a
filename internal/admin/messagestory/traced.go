// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package messagestory

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/goddard-mq/goddard/internal/access/namespace"
	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/admin/messageadmin"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
	"github.com/goddard-mq/goddard/internal/wire/trace"
)

// addTraces adds the events that clients have reported to the stories. With further, it also adds stories for the
// messages that are known only from such events.
func (t *Teller) addTraces(ctx context.Context, r *Result, q Query, further bool) error {
	if t.TraceTopic == "" {
		return nil
	}
	traces, err := messageadmin.Trace(ctx, t.Conn, t.Target, messageadmin.TraceQuery{
		Topic:   t.TraceTopic,
		ID:      q.ID,
		Key:     q.Key,
		Since:   q.Since,
		Until:   q.Until,
		Max:     t.Max,
		MayRead: t.MayRead,
	})
	if errors.Is(err, admin.ErrNoTopic) || admin.IsCode(err, protocol.NoPermission) { // Stories need no tracing.
		if t.TraceTopic != namespace.Full(namespace.OfName(t.TraceTopic), protocol.TopicTrace) {
			r.Notes = append(r.Notes, say("The trace topic %s does not exist, or you may not read it.", t.TraceTopic))
		}
		err = nil
	}
	r.TracesCut, r.TraceFaults = traces.Cut, traces.Faults
	for _, m := range traces.Messages {
		topic := namespace.Full(namespace.OfName(t.TraceTopic), m.Topic)
		i := slices.IndexFunc(r.Stories, func(s *Story) bool { return s.ID == m.ID })
		selected := q.Topic == "" || q.Topic == topic
		if i < 0 && further && selected && len(r.Stories) < t.max() {
			i = len(r.Stories)
			r.Stories = append(r.Stories, &Story{ID: m.ID, Topic: topic, Tag: m.Tags, Keys: m.Keys})
		}
		if i >= 0 {
			t.addEvents(r.Stories[i], m)
		}
	}
	return err
}

// addEvents adds the traced events of a message to its story. They replace the steps that say less about the same fact.
func (t *Teller) addEvents(s *Story, m *messageadmin.MessageTrace) {
	s.Traced = true
	s.consumed = map[string]bool{}
	var steps []Step
	add := func(kind Kind, e *messageadmin.ClientEvent, text *protocol.Phrase) {
		steps = append(steps, Step{Time: time.UnixMilli(e.Time), Kind: kind, Text: text, Client: e.Client, Event: e})
	}
	for _, e := range m.Sent {
		if e.HasSuccess && !e.Success {
			add(Sent, &e, say("Producer group %s failed to send it", e.Group))
		} else {
			add(Sent, &e, say("Sent by producer group %s", e.Group))
		}
	}
	for _, e := range m.Ends {
		add(Transaction, &e, say("Transaction ended: %s", strings.ToLower(strings.TrimSuffix(e.State, "_MESSAGE"))))
	}
	for _, e := range m.Recalls {
		if e.HasSuccess && !e.Success {
			add(Recalled, &e, say("A producer failed to cancel the delivery"))
		} else {
			add(Recalled, &e, say("A producer cancelled the delivery"))
		}
	}
	for _, h := range m.Handled {
		// Clients report the names of their groups without the namespace.
		group := h.Group
		if name := cmp.Or(t.Namespace, namespace.OfName(s.Topic)); namespace.OfName(group) == "" {
			group = namespace.Full(name, group)
		}
		if !t.maySee(group) {
			continue
		}
		step := Step{Time: time.UnixMilli(h.Began), Group: group, Client: h.Client, Handling: &h}
		step.Kind, step.Text = describeHandling(group, &h)
		steps = append(steps, step)
		if step.Kind == Consumed {
			s.consumed[group] = true
		}
	}
	s.Steps = slices.DeleteFunc(s.Steps, func(step Step) bool {
		return (step.Kind == Sent && len(m.Sent) > 0) || (step.Kind == Passed && step.Client == "" && s.consumed[step.Group])
	})
	s.Steps = append(s.Steps, steps...)
}

func describeHandling(group string, h *messageadmin.Handling) (Kind, *protocol.Phrase) {
	attempt := h.Retries + 1
	switch {
	case !h.Ended:
		return Consuming, say("Group %s started to consume it (attempt %d), and has not finished", group, attempt)
	case h.Success:
		return Consumed, say("Consumed by group %s (attempt %d)", group, attempt)
	case h.HasCode && h.ReturnCode == trace.TimedOut:
		return Failed, say("Group %s did not consume it in time (attempt %d)", group, attempt)
	}
	return Failed, say("Group %s failed to consume it (attempt %d)", group, attempt)
}
