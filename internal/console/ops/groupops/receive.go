// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package groupops

// Consumption over HTTP. Package httpconsumer does the work.

import (
	"context"
	"encoding/base64"
	"errors"
	"net/http"
	"time"

	"github.com/goddard-mq/goddard/internal/access/activity"
	"github.com/goddard-mq/goddard/internal/access/quota"
	"github.com/goddard-mq/goddard/internal/admin/groupadmin"
	"github.com/goddard-mq/goddard/internal/console/api"
	"github.com/goddard-mq/goddard/internal/console/apierror"
	"github.com/goddard-mq/goddard/internal/console/httpconsumer"
	"github.com/goddard-mq/goddard/internal/console/naming"
	"github.com/goddard-mq/goddard/internal/console/ops/messageops"
)

const longestPoll = 30 * time.Second

type receiveInput struct {
	api.GroupName
	Topic  string `json:"topic" need:"true" doc:"topic to receive messages from"`
	Tag    string `json:"tag" doc:"receive only messages with one of these tags, separated by ||; all members of the group must send the same value; default: all messages"`
	Member string `json:"member" doc:"name of this program as a member of the group, with which it can be paused; required in a group with deliver.to=all, where each name gets every message"`
	Max    int    `json:"max" doc:"maximum number of messages to return, 1 to 256; default: 32"`
	Wait   *int   `json:"waitSeconds" doc:"how long to wait for the first message, in seconds, 0 to 30; default: 20"`

	Invisible *int `json:"invisibleSeconds" doc:"time to acknowledge the messages, after which they are delivered again, in seconds, 1 to 43200; default: 60"`
}

type Received struct {
	Messages []receivedMessage `json:"messages" doc:"received messages; empty if no message arrived within waitSeconds"`
}

type receivedMessage struct {
	Receipt    string            `json:"receipt" doc:"value with which you acknowledge the message; a message that is not acknowledged within invisibleSeconds is delivered again"`
	ID         string            `json:"id" doc:"message id"`
	Topic      string            `json:"topic" doc:"name of the topic"`
	Place      string            `json:"place" doc:"position of the message, in the form broker:queue@offset"`
	Tag        string            `json:"tag,omitempty" doc:"tag of the message; absent if the message has no tag"`
	Keys       []string          `json:"keys,omitempty" doc:"keys of the message; absent if the message has no keys"`
	Properties map[string]string `json:"properties,omitempty" doc:"properties of the message, by name; absent if there are none"`
	Stored     time.Time         `json:"stored" doc:"time at which the broker stored the message"`
	Attempt    int               `json:"attempt" doc:"number of this delivery attempt; 1 for the first delivery"`
	Body       string            `json:"body,omitempty" doc:"body of the message; absent if the body is empty or is not UTF-8 text"`
	Base64     string            `json:"bodyBase64,omitempty" doc:"body of the message in Base64; present instead of body if the body is not UTF-8 text"`
}

// request returns the limits of a receive. An invisible time is never adjusted, because the program relies on it.
func (in *receiveInput) request() (httpconsumer.Request, error) {
	req := httpconsumer.Request{Max: 32, Wait: 20 * time.Second}
	if in.Wait != nil {
		req.Wait = min(max(time.Duration(*in.Wait)*time.Second, 0), longestPoll)
	}
	if in.Max != 0 {
		req.Max = min(max(in.Max, 1), httpconsumer.MaxMessages)
	}
	if in.Invisible != nil {
		const most = int(httpconsumer.MaxInvisible / time.Second)
		if *in.Invisible < 1 || *in.Invisible > most {
			return req, apierror.Invalid("invisibleSeconds must be from 1 to %d", most)
		}
		req.Invisible = time.Duration(*in.Invisible) * time.Second
	}
	return req, nil
}

// ReceiveMessages waits for the first message and then returns all that are there.
func ReceiveMessages(ctx context.Context, c *api.Call, in *receiveInput) (*Received, error) {
	req, err := in.request()
	if err != nil {
		return nil, err
	}
	if err := c.WithinQuota((*quota.Pass).Read); err != nil {
		return nil, err
	}
	if c.Snap != nil && c.Snap.Mirror != nil { // the request would wait for the promotion
		route, err := c.Admin.TopicRoute(ctx, in.Topic)
		if err == nil {
			err = groupadmin.MayConsume(ctx, c.Admin, route, in.Topic, in.Group)
		}
		if err != nil {
			return nil, err
		}
	}
	from := httpconsumer.Program{Name: in.Member, Addr: c.Remote.String()}
	messages, err := c.Receivers.Receive(ctx, httpconsumer.Subscription{Group: in.Group, Topic: in.Topic, Tag: in.Tag}, from, req, c.Memory)
	if other, ok := errors.AsType[*httpconsumer.ConflictError](err); ok {
		return nil, apierror.Refused(http.StatusConflict, "group %s receives topic %s with tag %q over HTTP, until two minutes after the last request: use another group for each topic and tag",
			other.Group, other.Topic, other.Tag)
	}
	if groups, ok := errors.AsType[httpconsumer.LimitError](err); ok {
		return nil, apierror.Invalid("%d groups consume over HTTP already: use a RocketMQ client", int(groups))
	}
	out := &Received{Messages: []receivedMessage{}}
	for i := range messages {
		out.Messages = append(out.Messages, messageOf(&messages[i]))
		c.CountDelivered(len(messages[i].Body))
	}
	c.Did(activity.Read, in.Topic, len(messages))
	return out, err
}

func messageOf(m *httpconsumer.Message) receivedMessage {
	r := receivedMessage{
		Receipt: m.Receipt, ID: m.ID, Topic: m.Topic, Place: naming.PlaceText(m.Queue.Broker, m.Queue.ID, m.Offset), Tag: m.Tag, Keys: m.Keys, Properties: m.Properties,
		Stored: m.Stored, Attempt: m.Attempt,
	}
	if messageops.IsText(m.Body) {
		r.Body = string(m.Body)
	} else {
		r.Base64 = base64.StdEncoding.EncodeToString(m.Body)
	}
	return r
}

type ackInput struct {
	api.GroupName
	Receipts []string `json:"receipts" secret:"true" doc:"receipts of the messages that were processed successfully"`
	Failed   []string `json:"failed" secret:"true" doc:"receipts of the messages that could not be processed and should be delivered again later"`
	Reason   string   `json:"reason" doc:"why the messages listed in failed could not be processed; the reason is stored with each message"`
}

type Acked struct {
	Acknowledged int      `json:"acknowledged" doc:"number of valid receipts in the request, including those listed in failed"`
	Unknown      []string `json:"unknown" doc:"receipts that are no longer valid; their messages are delivered again"`
}

func Acknowledge(ctx context.Context, c *api.Call, in *ackInput) (*Acked, error) {
	c.Note("processed", len(in.Receipts))
	c.Note("failed", len(in.Failed))
	unknown, err := c.Receivers.Acknowledge(context.WithoutCancel(ctx), httpconsumer.Outcome{
		Group: in.Group, Done: in.Receipts, Failed: in.Failed, Reason: in.Reason, MayRead: c.MayRead,
	})
	return &Acked{Acknowledged: len(in.Receipts) + len(in.Failed) - len(unknown), Unknown: append([]string{}, unknown...)}, err
}
