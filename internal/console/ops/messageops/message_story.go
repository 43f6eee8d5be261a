// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package messageops

import (
	"cmp"
	"context"
	"net/url"
	"slices"
	"time"

	"github.com/goddard-mq/goddard/internal/access/namespace"
	"github.com/goddard-mq/goddard/internal/admin/messageadmin"
	"github.com/goddard-mq/goddard/internal/admin/messagestory"
	"github.com/goddard-mq/goddard/internal/console/api"
	"github.com/goddard-mq/goddard/internal/console/display"
	"github.com/goddard-mq/goddard/internal/console/naming"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Event is a step in the story of a message.
type Event struct {
	Time    time.Time `json:"time" doc:"time of the event; for a present state, the time of the request"`
	Kind    string    `json:"kind" enum:"sent|stored|transaction|recalled|consumed|failed|consuming|dead-letter|scheduled|prepared|cancelled|rolled-back|given-up|waiting|held|filtered|lane|retry|retry-due|resent|skipped|acknowledged|passed|unknown" doc:"kind of the event, as in the command goddard message trace; recalled means that the delivery was cancelled, and consuming means that a consumer has started but not finished"`
	Text    string    `json:"text" doc:"description of the event for people"`
	Path    string    `json:"path,omitempty" doc:"path of the console page of another message with the same id; present only if the event is about that message"`
	Client  string    `json:"client,omitempty" doc:"address or id of the client that caused the event; absent if no client is known"`
	Took    int64     `json:"tookMs,omitempty" doc:"duration of the sending or consuming, in milliseconds; absent if 0 or unknown"`
	Group   string    `json:"group,omitempty" doc:"consumer group that the event is about; absent if it is about no group"`
	Reason  string    `json:"reason,omitempty" doc:"why an attempt to consume the message failed; absent if no reason was reported"`
	Present bool      `json:"present,omitempty" doc:"true if the entry describes the present state, and the time at which that began is unknown"`
}

// ShownTraces is the number of trace messages of each broker that the page of a message reads.
const ShownTraces = 256

// tellerOf returns a Teller with the rights and the namespace of the user.
func tellerOf(c *api.Call) *messagestory.Teller {
	return &messagestory.Teller{
		Conn:      c.Admin,
		Target:    c.Target,
		Namespace: c.Namespace,
		MayRead:   c.MayRead,
		MaySee:    func(group string) bool { return !naming.IsSystemGroup(group) && c.MaySee(group) },
		Max:       ShownTraces,
	}
}

// traceTopic returns the trace topic of the message's namespace if that topic exists, and otherwise the common one.
func traceTopic(c *api.Call, m *messageadmin.Stored) string {
	name := cmp.Or(c.User.Namespace, namespace.OfName(m.Origin()))
	own := namespace.Full(name, protocol.TopicTrace)
	if _, exists := slices.BinarySearch(c.Snap.Topics, own); exists || c.User.Namespace != "" {
		return own
	}
	return protocol.TopicTrace
}

// translate returns a text in the language and the time zone of the user.
func translate(c *api.Call, text *protocol.Phrase) string {
	printer := &display.Printer{Lang: c.Lang, Zone: c.Zone, Now: time.Now()}
	return text.In(func(format string, args ...any) string {
		for i, arg := range args {
			if at, ok := arg.(messagestory.Moment); ok {
				args[i] = printer.Clock(time.Time(at))
			}
		}
		return printer.T(format, args...)
	})
}

// setStory sets what has happened to the message, and the state of each group.
func (p *MessagePage) setStory(ctx context.Context, c *api.Call, m *messageadmin.Stored) {
	teller := tellerOf(c)
	teller.TraceTopic = traceTopic(c, m)
	result, err := teller.Of(ctx, m)
	if err = c.Partial(err); err != nil {
		c.Warnings = append(c.Warnings, err.Error())
	}
	for _, note := range result.Notes {
		c.Warnings = append(c.Warnings, translate(c, note))
	}
	if result.TracesCut {
		text := c.Say("Only the newest %d trace records are shown. 'goddard message trace --limit' shows older ones.", ShownTraces)
		c.Warnings = append(c.Warnings, text)
	}
	story := result.Stories[0]
	p.Traced = story.Traced
	for i := range story.Steps {
		p.addEvent(c, eventOf(c, &story.Steps[i], m))
	}
	if p.DeadOf != "" {
		p.Groups = append(p.Groups, trackRow{Group: p.DeadOf, State: protocol.StatusDeadLetter, Path: p.Path()})
		return
	}
	for _, g := range story.Groups(m) {
		p.Groups = append(p.Groups, trackRowOf(&g))
	}
}

// addEvent adds an event. What a reader does with several copies at present becomes one event, with the newest copy last.
func (p *MessagePage) addEvent(c *api.Call, e Event) {
	if n := len(p.Events); n > 0 && e.Present && e.Group != "" {
		last := &p.Events[n-1]
		if last.Present && last.Group == e.Group && (last.Client == "" || last.Client == e.Client) {
			e.Text = last.Text + " " + c.Say("A later copy:") + " " + e.Text
			*last = e
			return
		}
	}
	p.Events = append(p.Events, e)
}

// eventOf converts a step for the page of the message m.
func eventOf(c *api.Call, step *messagestory.Step, m *messageadmin.Stored) Event {
	e := Event{
		Time:    step.Time,
		Kind:    string(step.Kind),
		Text:    translate(c, step.Text),
		Client:  step.Client,
		Group:   step.Group,
		Reason:  step.Reason,
		Present: step.Time.IsZero(),
	}
	if e.Present {
		e.Time = time.Now()
	}
	switch {
	case step.Copy != nil && !step.Copy.Is(m) && !step.Copy.Cancels:
		e.Path = pathOf(step.Copy)
	case step.Event != nil:
		e.Took = step.Event.Cost
	case step.Handling != nil:
		e.Took = step.Handling.Cost
	}
	return e
}

func pathOf(stored *messagestory.Copy) string {
	return (&MessageRow{Topic: stored.Topic, Place: stored.Place().String()}).Path()
}

func trackRowOf(g *messagestory.Group) trackRow {
	row := trackRow{Group: g.Name, State: g.Status, Side: g.Side}
	switch {
	case g.Consumed && (g.Status == protocol.StatusPassed || g.Status == protocol.StatusUnknown):
		row.State = "consumed"
	case g.Status == protocol.StatusPassed && g.Certain:
		row.State = "consumed"
	case g.Status == protocol.StatusPassed:
		row.Probably = g.Unskipped
	case g.DeadLetter != nil:
		row.Path = pathOf(g.DeadLetter)
	case g.Status == protocol.StatusDeadLetter:
		row.Path = "/dead-letters/" + url.PathEscape(g.Name)
	}
	return row
}

// waitOf returns what a message waits for, or how that has ended. The field For of the row must be set.
func waitOf(ctx context.Context, c *api.Call, m *MessageRow) messagestory.Wait {
	return tellerOf(c).WaitOf(ctx, *m.waiting, m.broker)
}

// explainAbsence sets what a search by key without a result has covered.
func explainAbsence(ctx context.Context, c *api.Call, list *MessageList) {
	in := &list.Query
	if naming.KindOf(in.Topic) != naming.KindNormal {
		return
	}
	// The search itself has reported the brokers that fail.
	notes, _ := tellerOf(c).Explain(ctx, messagestory.Query{Key: in.Key, Topic: in.Topic, Since: in.Since, Until: in.Until})
	for _, note := range notes {
		list.Notes = append(list.Notes, translate(c, note))
	}
}
