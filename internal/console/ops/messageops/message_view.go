// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package messageops

import (
	"cmp"
	"context"
	"encoding/hex"
	"net/http"
	"strings"
	"time"

	"github.com/goddard-mq/goddard/internal/access/activity"
	"github.com/goddard-mq/goddard/internal/admin/groupadmin"
	"github.com/goddard-mq/goddard/internal/admin/messageadmin"
	"github.com/goddard-mq/goddard/internal/admin/topicadmin"
	"github.com/goddard-mq/goddard/internal/console/api"
	"github.com/goddard-mq/goddard/internal/console/apierror"
	"github.com/goddard-mq/goddard/internal/console/naming"
	"github.com/goddard-mq/goddard/internal/text/bodyview"
	"github.com/goddard-mq/goddard/internal/wire/message"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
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
	Events     []Event    `json:"events" doc:"what has happened to the message, the oldest event first, and then its present state"`
	Traced     bool       `json:"traced" doc:"true if clients have reported trace events for the message"`

	Resent time.Time `json:"resent,omitzero" doc:"time at which this dead letter or given-up transaction was resent; absent for other messages, and if it has not been resent"`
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

	Probably bool `json:"probablyConsumed,omitempty" doc:"true with the state passed if the group has not skipped the message; its filter may have rejected it, or it may have started later"`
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
		if letters, err := groupadmin.ReadDeadLetters(ctx, c.Admin, c.Target, p.DeadOf); err == nil {
			_ = c.Jobs.Load(ctx, c.Admin, p.DeadOf, letters.Spans) // The page shows what is known.
		}
		p.Resent = c.Jobs.ResentAt(p.DeadOf, m.Place())
	}
	if p.Topic == protocol.TopicTransCheckMax {
		if spans, err := topicadmin.Spans(ctx, c.Admin, c.Target, p.Topic); err == nil {
			_ = c.Jobs.Load(ctx, c.Admin, p.Topic, spans) // The page shows what is known.
		}
		p.Resent = c.Jobs.ResentAt(p.Topic, m.Place())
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
	p.setStory(ctx, c, m)
	if p.For != "" {
		w := waitOf(ctx, c, &p.MessageRow)
		p.Delivery = w.For
		if m.IsWaiting() {
			p.Wait = &waiting{w.For, w.Due, w.Handle}
		}
	}
	return p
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
	c.Did(activity.Read, in.Topic, 1)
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
	Again bool   `json:"again" doc:"true also sends a dead letter that was resent before; default: that is refused"`
}

func ResendMessage(ctx context.Context, c *api.Call, in *resendMessageInput) (*api.Done, error) {
	if naming.KindOf(in.Topic) == naming.KindSystem && in.Topic != protocol.TopicTransCheckMax {
		return nil, apierror.Invalid("messages of the system topic %s cannot be sent again", in.Topic)
	}
	span, err := spanAt(ctx, c, in.Topic, in.Place)
	if err != nil {
		return nil, err
	}
	job := &messageadmin.ResendJob{Group: in.Group, ToTopic: in.Group == "", Spans: []topicadmin.QueueSpan{span}, Again: in.Again}
	if !in.Again && naming.KindOf(in.Topic) == naming.KindDead { // Only the console knows what it has resent at Java brokers.
		job.Choice.Skip = func(p topicadmin.Place) bool { return !c.Jobs.ResentAt(naming.GroupOf(in.Topic), p).IsZero() }
	}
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
	if summary.Skipped > 0 {
		return nil, apierror.Refused(http.StatusConflict,
			"the message was resent before: to deliver it once more, ask for it again explicitly (again=true)")
	}
	if summary.Sent == 0 {
		return nil, apierror.Missing("topic %s has no message at %s", in.Topic, in.Place)
	}
	if naming.KindOf(in.Topic) == naming.KindDead || in.Topic == protocol.TopicTransCheckMax {
		c.Jobs.Mark(naming.GroupOf(in.Topic), result.Place())
	}
	c.Did(activity.Send, result.Topic, 1)
	copied := MessageRow{Topic: result.Topic, Place: result.To.String()}
	if in.Group != "" {
		return &api.Done{Message: c.Say("The message was sent to group %s again.", in.Group)}, nil
	}
	return &api.Done{Message: c.Say("The message was sent to topic %s again.", result.Topic), Location: copied.Path()}, nil
}
