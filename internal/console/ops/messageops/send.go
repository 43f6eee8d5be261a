// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package messageops

import (
	"context"
	"encoding/base64"
	"errors"
	"maps"
	"math"
	"net/netip"
	"strconv"
	"strings"
	"time"

	"github.com/goddard-mq/goddard/client"
	"github.com/goddard-mq/goddard/internal/access/activity"
	"github.com/goddard-mq/goddard/internal/console/api"
	"github.com/goddard-mq/goddard/internal/console/apierror"
	"github.com/goddard-mq/goddard/internal/console/naming"
	"github.com/goddard-mq/goddard/internal/transport/bornhost"
	"github.com/goddard-mq/goddard/internal/wire/message"
)

type sendInput struct {
	api.TopicName
	NewMessage
}

// NewMessage is a message to send.
type NewMessage struct {
	Body        api.RawText       `json:"body,omitzero" secret:"true" doc:"body of the message as text; either body or bodyBase64 is required, except for a tombstone"`
	Base64      string            `json:"bodyBase64,omitzero" secret:"true" doc:"body of the message in Base64, for binary data; if given, body is ignored"`
	Tag         string            `json:"tag,omitzero" doc:"tag by which consumers can filter the message; default: no tag"`
	Keys        string            `json:"keys,omitzero" doc:"keys by which the message can be found later, separated by spaces; default: no keys"`
	ShardingKey string            `json:"shardingKey,omitzero" doc:"key that selects the queue, so that messages with the same sharding key stay in order"`
	Properties  map[string]string `json:"properties,omitzero" secret:"true" doc:"your own properties of the message, by name"`
	Delay       int64             `json:"delaySeconds,omitzero" doc:"delay before the message is delivered, in seconds; ignored if deliverAt is given; default: no delay"`
	DeliverAt   time.Time         `json:"deliverAt,omitzero" time:"ahead" doc:"time at which the message is delivered; a duration such as 10m counts forward from now; default: no delay"`
	LiteTopic   string            `json:"liteTopic,omitzero" doc:"lite topic of the message, in a topic of the type LITE; default: none, so that no lite consumer gets it"`
	Tombstone   bool              `json:"tombstone,omitzero" doc:"true sends a message that deletes its keys from a compacted topic; it must have keys and no body; default: false"`
}

type SentMessage struct {
	api.Done
	ID        string `json:"id" doc:"message id"`
	Duplicate bool   `json:"duplicate,omitempty" doc:"true if the message was not stored because it is a duplicate; id, place and handle then refer to the first message"`
	Place     string `json:"place,omitempty" doc:"position of the message, in the form broker:queue@offset; absent for a message that is delivered later"`
	Handle    string `json:"handle,omitempty" doc:"value for POST /timers/cancel that cancels the delivery; present only for a message that is delivered later"`
	Warning   string `json:"warning,omitempty" doc:"present if the message was stored, but is not yet as durable as the broker's settings require; the text gives the cause"`
}

// message returns the message for the producer, or the reason why it is invalid.
func (in *NewMessage) message(topic string) (*client.Message, error) {
	m := &client.Message{
		Topic: topic, Body: []byte(in.Body), Tag: in.Tag, Keys: strings.Fields(in.Keys), ShardingKey: in.ShardingKey, Properties: in.Properties,
		Tombstone: in.Tombstone,
	}
	if in.LiteTopic != "" {
		m.Properties = map[string]string{message.PropLiteTopic: in.LiteTopic}
		maps.Copy(m.Properties, in.Properties)
	}
	if in.Base64 != "" {
		body, err := base64.StdEncoding.DecodeString(in.Base64)
		if err != nil {
			return nil, apierror.Invalid("bodyBase64: %v", err)
		}
		m.Body = body
	}
	switch {
	case in.Tombstone && (len(m.Body) > 0 || len(m.Keys) == 0):
		return nil, apierror.Invalid("to delete a key, enter the key and no body")
	case len(m.Body) == 0 && !in.Tombstone:
		return nil, apierror.Invalid("the message is empty: it needs a body")
	case in.Delay > int64(math.MaxInt64/time.Second):
		return nil, apierror.BadParameter("delaySeconds", strconv.ErrRange)
	case !in.DeliverAt.IsZero():
		m.Delivery = client.At(in.DeliverAt)
	case in.Delay > 0:
		m.Delivery = client.After(time.Duration(in.Delay) * time.Second)
	}
	return m, nil
}

// sendFailure returns the error of the API for the result of a send. It returns nil if the message is stored.
func sendFailure(topic string, err error) error {
	switch code := client.CodeOf(err); {
	case err == nil, errors.Is(err, client.ErrNotDurable):
		return nil
	case errors.Is(err, client.ErrNotWritable):
		return apierror.Invalid("topic %s accepts no messages: its access is read only, or its brokers refuse messages", topic)
	case code == client.CodeNoRoute, code == client.CodeTopicNotExist:
		return apierror.Missing("topic %s does not exist", topic)
	case code == client.CodeClient:
		return apierror.Invalid("%v", err)
	}
	return err
}

// withBornHost returns a context in which sends name the client of a call. They leave out its port, so that the sends of
// all its connections can share a request to a broker.
func withBornHost(ctx context.Context, c *api.Call) context.Context {
	return bornhost.NewContext(ctx, netip.AddrPortFrom(c.Remote.Addr(), 0))
}

func SendMessage(ctx context.Context, c *api.Call, in *sendInput) (*SentMessage, error) {
	m, err := in.message(in.Topic)
	if err != nil {
		return nil, err
	}
	if err := c.CountSend(m); err != nil {
		return nil, err
	}
	r, err := sendByKey(withBornHost(ctx, c), c, m)
	if failure := sendFailure(in.Topic, err); failure != nil {
		return nil, failure
	}
	c.Did(activity.Send, in.Topic, 1)
	sent := &SentMessage{ID: r.ID, Duplicate: r.Duplicate, Handle: r.RecallHandle}
	if err != nil {
		sent.Warning = err.Error()
	}
	doubts := in.doubts(c)
	c.Warnings = append(c.Warnings, doubts...)
	defer func() {
		if sent.Duplicate {
			sent.Message = c.Say("The message is a duplicate of an earlier one, and was not stored.")
			c.Note("duplicate", true)
		}
		sent.Message = strings.Join(append([]string{sent.Message}, doubts...), " ")
	}()
	if !m.Delivery.Immediate() {
		sent.Message = c.Say("The message was stored and will be delivered later.")
		if in.overdue() {
			sent.Message = c.Say("The message was sent.")
		}
		c.Note("id", sent.ID)
		return sent, nil
	}
	row := MessageRow{Topic: in.Topic, Place: naming.PlaceText(r.Queue.Broker, r.Queue.ID, r.Offset)}
	c.Note("place", row.Place)
	sent.Place, sent.Location, sent.Message = row.Place, row.Path(), c.Say("The message was sent.")
	return sent, nil
}

// overdue reports whether the time of delivery has passed, by more than a slow request explains.
func (in *NewMessage) overdue() bool {
	return !in.DeliverAt.IsZero() && time.Since(in.DeliverAt) > time.Minute || in.DeliverAt.IsZero() && in.Delay < 0
}

// doubts returns warnings about input that is valid, but was probably meant otherwise.
func (in *NewMessage) doubts(c *api.Call) (texts []string) {
	if strings.ContainsAny(in.Keys, ",，") {
		texts = append(texts, c.Say("A text with a comma is one key: separate several keys by spaces."))
	}
	if in.overdue() {
		texts = append(texts, c.Say("The time of delivery is in the past, so the message is delivered at once."))
	}
	return texts
}
