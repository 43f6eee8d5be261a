// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package messageops

import (
	"cmp"
	"context"
	"encoding/hex"
	"errors"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/goddard-mq/goddard/internal/access/namespace"
	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/admin/messageadmin"
	"github.com/goddard-mq/goddard/internal/admin/topicadmin"
	"github.com/goddard-mq/goddard/internal/console/api"
	"github.com/goddard-mq/goddard/internal/console/apierror"
	"github.com/goddard-mq/goddard/internal/console/naming"
	"github.com/goddard-mq/goddard/internal/parallel"
	"github.com/goddard-mq/goddard/internal/text/bodyview"
	"github.com/goddard-mq/goddard/internal/wire/message"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
	"github.com/goddard-mq/goddard/internal/wire/trace"
)

type messageQuery struct {
	Topic string `json:"topic" doc:"topic in which the message is stored"`
	Place string `json:"place" doc:"position of the message, in the form broker:queue@offset; lists of messages return it in the field place"`
}

// MessagePage shows all that is known about a message.
type MessagePage struct {
	MessageRow
	Origin     string     `json:"originalTopic" doc:"topic that the message was originally sent to"`
	DeadOf     string     `json:"deadLetterOf,omitempty" doc:"consumer group that has this message as a dead letter; absent if the message is not a dead letter"`
	Broker     string     `json:"broker" doc:"name of the broker"`
	Queue      int32      `json:"queue" doc:"id of the queue at its broker"`
	Offset     int64      `json:"offset" doc:"offset of the message in its queue"`
	Physical   int64      `json:"physicalOffset" doc:"position of the message in the broker's commit log, in bytes"`
	OffsetID   string     `json:"offsetId" doc:"offset message id, which encodes the broker's address and the position in the commit log"`
	Born       time.Time  `json:"sent" doc:"time at which the message was sent, by the producer's clock"`
	BornHost   string     `json:"sender" doc:"network address of the producer"`
	BodySize   int        `json:"bodySize" doc:"size of the body after decompression, in bytes"`
	Text       string     `json:"text,omitempty" doc:"the first 256 KiB of the body; absent if the body is not UTF-8 text"`
	JSON       string     `json:"json,omitempty" doc:"the body as indented JSON; absent if the body is not a JSON object or array, is cut, or would exceed 1 MiB with indentation"`
	GBK        string     `json:"textGbk,omitempty" doc:"the first 256 KiB of the body, decoded as GBK (a Chinese encoding); present only if the body is not UTF-8 and may be GBK"`
	Hex        string     `json:"-"`
	Cut        bool       `json:"cut" doc:"true if the body is too long to be shown in full; download the body to get all of it"`
	Fault      string     `json:"bodyFault,omitempty" doc:"why the body could not be decoded; absent if there was no error"`
	Properties []Property `json:"properties" doc:"properties that the application has set"`
	System     []Property `json:"systemProperties" doc:"properties that the client library or the broker has set"`
	Wait       *waiting   `json:"waiting,omitempty" doc:"state of the later delivery; present only for the waiting copy of a timed, delayed or transactional message"`
	Groups     []trackRow `json:"groups" doc:"state of the message in each consumer group of the topic"`
	Events     []Event    `json:"events" doc:"what has happened to the message, the oldest event first"`
	Traced     bool       `json:"traced" doc:"true if clients have reported trace events for the message"`
}

// waiting describes what happened to a message that was stored to be delivered later.
type waiting struct {
	For    string    `json:"for" enum:"time|transaction|delivered|cancelled|rolled-back|given-up|unknown" doc:"what the message waits for (its delivery time or the end of its transaction), or how the wait ended"`
	Due    time.Time `json:"deliverAt,omitzero" doc:"time at which a timed message will be delivered; present only while the message is waiting"`
	Handle string    `json:"handle,omitempty" doc:"value for POST /timers/cancel that cancels the delivery; present only while a timed message is waiting"`
}

type Property struct {
	Name  string `json:"name" doc:"name of the property"`
	Value string `json:"value" doc:"value of the property, as text"`
}

type trackRow struct {
	Group string `json:"group" doc:"name of the consumer group"`
	State string `json:"state" doc:"state of the message in the group; passed means that the group is past the message, but it is unknown whether the group consumed or skipped it" enum:"consumed|acknowledged|passed|waiting|in-flight|filtered|unknown|dead-letter|broadcast|other-side"`
	Side  string `json:"side,omitempty" doc:"the lane or base group that gets the message instead; present only with the state other-side"`
	Path  string `json:"path,omitempty" doc:"path of the console page that shows the dead letter; absent if the message is not a dead letter of the group"`
}

// Event is something that happened to a message.
type Event struct {
	Time   time.Time `json:"time" doc:"time of the event"`
	Kind   string    `json:"kind" enum:"sent|stored|transaction|recalled|consumed|failed|consuming|dead-letter" doc:"kind of the event; recalled means that the delivery was cancelled, and consuming means that a consumer has started but not finished"`
	Text   string    `json:"text" doc:"description of the event for people"`
	Path   string    `json:"path,omitempty" doc:"path of the console page of another message with the same id; present only if the event is about that message"`
	Client string    `json:"client,omitempty" doc:"address of the client that caused the event; absent if no client is known"`
	Took   int64     `json:"tookMs,omitempty" doc:"duration of the sending or consuming, in milliseconds; absent if 0 or unknown"`
}

// Limits of what is shown of a body.
const (
	maxShownText = 256 << 10
	maxShownHex  = 8 << 10
	MaxIndented  = 1 << 20
)

func ShowMessage(ctx context.Context, c *api.Call, in *messageQuery) (*MessagePage, error) {
	m, err := MessageAt(ctx, c, in.Topic, in.Place)
	if err != nil {
		return nil, err
	}
	return describe(ctx, c, m), nil
}

// describe returns the page of a message.
func describe(ctx context.Context, c *api.Call, m *messageadmin.Stored) *MessagePage {
	p := &MessagePage{
		MessageRow: RowOf(m), Origin: m.Origin(), Broker: m.Broker, Queue: m.QueueID, Offset: m.QueueOffset, Physical: m.PhysicalOffset, OffsetID: m.OffsetID(),
		Born: time.UnixMilli(m.BornTimestamp), BornHost: m.BornHost.String(), Properties: []Property{}, System: []Property{}, Groups: []trackRow{},
	}
	if naming.KindOf(string(m.Topic)) == naming.KindDead {
		p.DeadOf = naming.GroupOf(string(m.Topic))
	}
	p.setBody(m)
	message.EachProperty(m.Properties, func(name, value []byte) bool {
		item := Property{string(name), strings.ToValidUTF8(string(value), "\uFFFD")}
		if SystemProperties[item.Name] != "" {
			p.System = append(p.System, item)
		} else {
			p.Properties = append(p.Properties, item)
		}
		return true
	})
	p.setGroups(ctx, c, m)
	p.setEvents(ctx, c, m)
	if m.IsWaiting() {
		p.Wait = waitOf(ctx, c, &p.MessageRow)
		p.Delivery = p.Wait.For
	} else if p.For != "" {
		p.Delivery = waitOf(ctx, c, &p.MessageRow).For
	}
	return p
}

// Values of waiting.For.
const (
	WaitsForTime   = "time"
	WaitsForCommit = "transaction"
	WasDelivered   = "delivered"
	WasCancelled   = "cancelled"
	WasRolledBack  = "rolled-back"
	WasGivenUp     = "given-up"
	IsUnknown      = "unknown"
)

// waitOf returns what a message waits for, or how that ended.
func waitOf(ctx context.Context, c *api.Call, m *MessageRow) *waiting {
	later := func() *waiting { return &waiting{For: IsUnknown} } // if nothing shows how it ended
	switch m.Topic {
	case protocol.TopicTransCheckMax: // until somebody sends it again
		later = func() *waiting { return &waiting{For: WasGivenUp} }
	case protocol.TopicTransHalf:
		if _, err := transaction(ctx, c, m.ID); err == nil {
			return &waiting{For: WaitsForCommit}
		} else if !errors.Is(err, messageadmin.ErrNoTransaction) {
			return later()
		}
	case protocol.TopicWheelTimer:
		h := protocol.RecallHandle{Topic: m.For, Broker: m.broker, DeliverAt: m.slot.UnixMilli() + 1, ID: m.ID}
		t, err := timer(ctx, c, h)
		switch {
		case err == nil:
			return &waiting{WaitsForTime, time.UnixMilli(t.DeliverAt), t.RecallHandle}
		case errors.Is(err, messageadmin.ErrNoTimerList) && m.slot.After(time.Now()):
			later = func() *waiting { return &waiting{WaitsForTime, m.slot, h.String()} }
		case !errors.Is(err, messageadmin.ErrNoTimerList) && !errors.Is(err, messageadmin.ErrNoTimer):
			return later()
		}
	}
	query := messageadmin.KeyQuery{Topic: m.For, Key: m.ID, Unique: true}
	delivered, err := messageadmin.ByKey(ctx, c.Admin, c.Target, query)
	if err != nil {
		return &waiting{For: IsUnknown}
	}
	if slices.ContainsFunc(delivered, func(d *messageadmin.Stored) bool { return !d.StoredAt().Before(m.Stored) }) {
		return &waiting{For: WasDelivered}
	}
	// The index of keys has the copy itself. If it does not, brokers do not index messages, and the missing delivery means nothing.
	copies, err := messageadmin.WaitingByKey(ctx, c.Admin, c.Target, query)
	switch {
	case err != nil || len(copies) == 0:
	case m.Topic == protocol.TopicSchedule: // these delays cannot be cancelled
		return &waiting{For: WaitsForTime}
	case m.Topic == protocol.TopicWheelTimer && slices.ContainsFunc(copies, isCancellation):
		return &waiting{For: WasCancelled}
	case m.Topic == protocol.TopicTransHalf:
		given, err := messageadmin.ByKey(ctx, c.Admin, c.Target, messageadmin.KeyQuery{Topic: protocol.TopicTransCheckMax, Key: m.ID, Unique: true})
		if len(given) > 0 {
			return &waiting{For: WasGivenUp}
		}
		if err == nil || errors.Is(err, admin.ErrNoTopic) {
			return &waiting{For: WasRolledBack}
		}
	}
	return later()
}

// isCancellation reports whether a message among the timed ones cancels another one, which has the same id.
func isCancellation(m *messageadmin.Stored) bool {
	return m.Property(message.PropTimerDelUniqueKey) != ""
}

func (p *MessagePage) setBody(m *messageadmin.Stored) {
	body, err := m.Content()
	if err != nil {
		p.Fault, body = err.Error(), m.Body
	}
	p.BodySize = len(body)
	p.Hex = hex.Dump(body[:min(len(body), maxShownHex)])
	if !IsText(body) {
		p.Cut = len(body) > maxShownHex
		if text := FromGBK(body); text != nil {
			p.GBK, p.Cut = strings.ToValidUTF8(string(text[:min(len(text), maxShownText)]), ""), len(text) > maxShownText
		}
		return
	}
	p.Cut = len(body) > maxShownText
	p.Text = strings.ToValidUTF8(string(body[:min(len(body), maxShownText)]), "")
	if !p.Cut {
		p.JSON = bodyview.Indent(body, MaxIndented)
	}
}

// setGroups sets what each group has done with the message.
func (p *MessagePage) setGroups(ctx context.Context, c *api.Call, m *messageadmin.Stored) {
	switch naming.KindOf(string(m.Topic)) {
	case naming.KindDead:
		p.Groups = []trackRow{{Group: p.DeadOf, State: "dead-letter", Path: p.Path()}}
		return
	case naming.KindSystem:
		return
	}
	tracks, err := messageadmin.Tracks(ctx, c.Admin, m)
	if err = c.Partial(err); err != nil {
		c.Warnings = append(c.Warnings, err.Error())
		return
	}
	tracks = slices.DeleteFunc(tracks, func(t messageadmin.Track) bool { return naming.IsSystemGroup(t.Group) })
	p.Groups = make([]trackRow, len(tracks))
	parallel.For(api.MaxParallel, len(tracks), func(i int) {
		p.Groups[i] = trackRow{Group: tracks[i].Group, State: tracks[i].Status, Side: tracks[i].Side}
		if tracks[i].Status != protocol.StatusDeadLetter {
			return
		}
		p.Groups[i].Path = "/dead-letters/" + url.PathEscape(tracks[i].Group)
		if dead := messageadmin.DeadLetterOf(ctx, c.Admin, m, tracks[i].Group); dead != nil {
			row := RowOf(dead)
			p.Groups[i].Path = row.Path()
		}
	})
}

// ShownTraces is the number of trace messages of each broker that the page of a message reads.
const ShownTraces = 256

// eventOrder sorts events of the same millisecond. Kinds that are not in it come last.
var eventOrder = map[string]int{"sent": -2, "stored": -1}

// setEvents sets the events of the message: those that clients have reported, and those that the message itself shows.
func (p *MessagePage) setEvents(ctx context.Context, c *api.Call, m *messageadmin.Stored) {
	add := func(ms int64, kind, client string, took int64, text string) {
		p.Events = append(p.Events, Event{Time: time.UnixMilli(ms), Kind: kind, Text: text, Client: client, Took: took})
	}
	traces, err := messageadmin.Trace(ctx, c.Admin, c.Target, traceQuery(c, m))
	if err != nil && !errors.Is(err, admin.ErrNoTopic) {
		c.Warnings = append(c.Warnings, err.Error())
	}
	var sent bool
	if traces != nil {
		if traces.Cut {
			c.Warnings = append(c.Warnings, c.Say("Only the newest %d trace records are shown. 'goddard message trace --limit' shows older ones.", ShownTraces))
		}
		for _, t := range traces.Messages {
			p.Traced = true
			for _, e := range t.Sent {
				sent = true
				text := c.Say("Sent by producer group %s", e.Group)
				if !e.Success && e.HasSuccess {
					text = c.Say("Producer group %s failed to send it", e.Group)
				}
				add(e.Time, "sent", e.Client, e.Cost, text)
			}
			for _, e := range t.Ends {
				add(e.Time, "transaction", e.Client, 0, c.Say("Transaction ended: %s", strings.ToLower(strings.TrimSuffix(e.State, "_MESSAGE"))))
			}
			for _, e := range t.Recalls {
				add(e.Time, "recalled", e.Client, 0, c.Say("Delivery was cancelled"))
			}
			for _, h := range t.Handled {
				p.handled(c, &h)
			}
		}
	}
	if !sent {
		add(m.BornTimestamp, "sent", m.BornHost.Addr().String(), 0, c.Say("Sent"))
	}
	stored := c.Say("Stored by broker %s in queue %d", m.Broker, m.QueueID)
	if p.setCopies(ctx, c, m) || m.Property(message.PropDLQOriginID) != "" {
		stored = c.Say("Sent again, and stored by broker %s in queue %d", m.Broker, m.QueueID)
	}
	if protocol.IsDeadLetterTopic(string(m.Topic)) {
		stored = c.Say("Became a dead letter, stored by broker %s in queue %d", m.Broker, m.QueueID)
	}
	add(m.StoreTimestamp, "stored", "", 0, stored)
	slices.SortStableFunc(p.Events, func(a, b Event) int {
		return cmp.Or(a.Time.Compare(b.Time), cmp.Compare(eventOrder[a.Kind], eventOrder[b.Kind]))
	})
}

// maxCopies is the number of other messages with the same id that are shown.
const maxCopies = 10

// setCopies adds the other messages of the original topic with the same id to the events, and reports whether one of them is older and in
// the same topic. A message that is sent again keeps its id and the time at which it was sent first.
func (p *MessagePage) setCopies(ctx context.Context, c *api.Call, m *messageadmin.Stored) (again bool) {
	copies, _ := messageadmin.ByKey(ctx, c.Admin, c.Target, messageadmin.KeyQuery{Topic: m.Origin(), Key: m.ID(), Unique: true, Max: maxCopies}) // the topic may be deleted
	for _, other := range copies {
		if other.Broker == m.Broker && other.PhysicalOffset == m.PhysicalOffset {
			continue
		}
		row := RowOf(other)
		p.Events = append(p.Events, Event{Time: other.StoredAt(), Kind: "stored", Text: c.Say("A message with the same ID was stored in topic %s", row.Topic), Path: row.Path()})
		again = again || string(other.Topic) == string(m.Topic) && other.StoreTimestamp <= m.StoreTimestamp
	}
	return again
}

func (p *MessagePage) handled(c *api.Call, h *messageadmin.Handling) {
	e := Event{Time: time.UnixMilli(h.Began), Kind: "consuming", Client: h.Client, Took: h.Cost}
	switch {
	case !h.Ended:
		e.Text = c.Say("Group %s started to consume it (attempt %d), and has not finished", h.Group, h.Retries+1)
	case h.Success:
		e.Kind, e.Text = "consumed", c.Say("Consumed by group %s (attempt %d)", h.Group, h.Retries+1)
		i := slices.IndexFunc(p.Groups, func(g trackRow) bool { return g.Group == h.Group })
		if i < 0 { // it may be deleted
			i, p.Groups = len(p.Groups), append(p.Groups, trackRow{Group: h.Group, State: "unknown"})
		}
		if p.Groups[i].State == "passed" || p.Groups[i].State == "unknown" {
			p.Groups[i].State = "consumed"
		}
	default:
		e.Kind, e.Text = "failed", c.Say("Group %s failed to consume it (attempt %d)", h.Group, h.Retries+1)
		if h.HasCode && h.ReturnCode == trace.TimedOut {
			e.Text = c.Say("Group %s did not consume it in time (attempt %d)", h.Group, h.Retries+1)
		}
	}
	p.Events = append(p.Events, e)
}

// SystemProperties describes the properties that clients and brokers set.
var SystemProperties = map[string]string{
	message.PropKeys: "Keys, which find the message", message.PropTags: "Tag, by which consumers can filter", message.PropUniqueKey: "ID created by the sender",
	message.PropWait: "The sender waited until the message was safe", message.PropDelay: "Delay level", message.PropRealTopic: "Topic to deliver to",
	message.PropRealQueueID: "Queue to deliver to", message.PropRetryTopic: "Topic before the first retry", message.PropOriginID: "ID before the first retry",
	message.PropReconsumeTime: "Failed attempts", message.PropMaxReconsumeTimes: "Allowed retries", message.PropTransaction: "Part of a transaction",
	message.PropProducerGroup: "Producer group", message.PropTransactionID: "Transaction", message.PropPreparedQueueOff: "Offset of the half message",
	message.PropCheckTimes: "How often the producer was asked for the outcome", message.PropCheckImmunity: "Seconds before the first check",
	message.PropCluster: "Cluster", message.PropRegion: "Region of the broker", message.PropTraceOn: "Clients report traces",
	message.PropInstanceID: "Namespace", message.PropPopCK: "Handle of a popped message", message.PropPopCKOffset: "Offset of the handle",
	message.PropFirstPopTime: "First delivery", message.PropInnerNum: "Messages in the batch", message.PropInnerBase: "First offset of the batch",
	message.PropMultiDispatch: "Further queues", message.PropMultiQueueOffset: "Offsets in further queues", message.PropShardingKey: "Key that selected the queue",
	message.PropMessageType: "Type", message.PropCorrelationID: "Request that a reply belongs to", message.PropReplyTo: "Client that gets the reply",
	message.PropTTL: "Timeout of the request, ms", message.PropArriveTime: "Arrival at the broker", message.PropBornHost: "Address of the sender",
	message.PropBornTimestamp: "Time of sending", message.PropTimerDelaySec: "Delay, s", message.PropTimerDelayMs: "Delay, ms",
	message.PropTimerDeliverMs: "Time of delivery, ms", message.PropTimerOutMs: "Time at which it was due, ms", message.PropTimerEnqueueMs: "Time at which the timer started, ms",
	message.PropTimerDequeueMs: "Time at which the timer ended, ms", message.PropTimerRollTimes: "Rounds of the timer", message.PropTimerDelayLevel: "Delay level",
	message.PropDLQOriginTopic: "Dead-letter topic that it was resent from", message.PropDLQOriginID: "ID of the dead letter", message.PropFailureReason: "Why the last attempt failed",
}

const AnyContent = "application/octet-stream"

func DownloadBody(ctx context.Context, c *api.Call, in *messageQuery) (*api.Download, error) {
	m, err := MessageAt(ctx, c, in.Topic, in.Place)
	if err != nil {
		return nil, err
	}
	body, err := m.Content()
	if err != nil {
		return nil, err
	}
	name := m.ID()
	if IsText(body) {
		name += ".txt"
	}
	return &api.Download{Name: name, Kind: AnyContent, Content: func(_ context.Context, w http.ResponseWriter) error {
		_, err := w.Write(body)
		return err
	}}, nil
}

type resendMessageInput struct {
	messageQuery
	Group string `json:"group" doc:"the only consumer group that receives the copy; default: all groups of the topic"`
}

func ResendMessage(ctx context.Context, c *api.Call, in *resendMessageInput) (*api.Done, error) {
	if naming.KindOf(in.Topic) == naming.KindSystem && in.Topic != protocol.TopicTransCheckMax {
		return nil, apierror.Invalid("messages of the system topic %s cannot be sent again", in.Topic)
	}
	span, err := spanAt(ctx, c, in.Topic, in.Place)
	if err != nil {
		return nil, err
	}
	job := &messageadmin.ResendJob{Group: in.Group, ToTopic: in.Group == "", Spans: []topicadmin.QueueSpan{span}}
	if job.ToTopic && naming.KindOf(in.Topic) == naming.KindDead {
		job.Group = naming.GroupOf(in.Topic)
	}
	var result messageadmin.Resent
	summary, err := messageadmin.Resend(ctx, c.Admin, job, func(r messageadmin.Resent) error {
		result = r
		return nil
	})
	if err = cmp.Or(err, result.Err); err != nil {
		return nil, err
	}
	if summary.Sent == 0 {
		return nil, apierror.Missing("topic %s has no message at %s", in.Topic, in.Place)
	}
	if naming.KindOf(in.Topic) == naming.KindDead || in.Topic == protocol.TopicTransCheckMax {
		c.Jobs.Mark(naming.GroupOf(in.Topic), result.Place())
	}
	copied := MessageRow{Topic: result.Topic, Place: result.To.String()}
	if in.Group != "" {
		return &api.Done{Message: c.Say("The message was sent to group %s again.", in.Group)}, nil
	}
	return &api.Done{Message: c.Say("The message was sent to topic %s again.", result.Topic), Location: copied.Path()}, nil
}

// traceQuery returns the query for the trace of a message. It reads the trace topic of the message's namespace if that
// topic exists.
func traceQuery(c *api.Call, m *messageadmin.Stored) messageadmin.TraceQuery {
	q := messageadmin.TraceQuery{ID: m.ID(), Max: ShownTraces, MayRead: c.MayRead}
	name := cmp.Or(c.User.Namespace, namespace.OfName(m.Origin()))
	own := namespace.Full(name, protocol.TopicTrace)
	if _, exists := slices.BinarySearch(c.Snap.Topics, own); exists || c.User.Namespace != "" {
		q.Topic = own
	}
	return q
}
