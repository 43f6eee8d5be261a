// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package console

import (
	"context"
	"encoding/base64"
	"errors"
	"math"
	"strconv"
	"strings"
	"time"

	"github.com/goddard-mq/goddard/client"
)

type sendInput struct {
	topicName
	Body        rawText           `json:"body" secret:"true" doc:"content as text"`
	Base64      string            `json:"bodyBase64" secret:"true" doc:"content that is not text, instead of body"`
	Tag         string            `json:"tag" doc:"label that consumers can filter by"`
	Keys        string            `json:"keys" doc:"keys that find the message, separated by spaces"`
	ShardingKey string            `json:"shardingKey" doc:"messages with the same sharding key stay in order"`
	Properties  map[string]string `json:"properties" secret:"true" doc:"properties of the application"`
	Delay       int64             `json:"delaySeconds" doc:"deliver after this time"`
	DeliverAt   time.Time         `json:"deliverAt" time:"ahead" doc:"deliver at this time"`
	Tombstone   bool              `json:"tombstone" doc:"the message has no body, and deletes its keys from a compacted topic"`
}

type sentMessage struct {
	done
	ID        string `json:"id"`
	Duplicate bool   `json:"duplicate,omitempty" doc:"the deduplication window had the message, and nothing was stored; id, place and handle are those of the first message"`
	Place     string `json:"place,omitempty" doc:"broker:queue@offset; empty for messages that are delivered later"`
	Handle    string `json:"handle,omitempty" doc:"cancels a message that is delivered later"`
	Warning   string `json:"warning,omitempty" doc:"the message is stored, but not yet as safely as the broker is configured"`
}

func sendMessage(ctx context.Context, c *call, in *sendInput) (*sentMessage, error) {
	m := &client.Message{
		Topic: in.Topic, Body: []byte(in.Body), Tag: in.Tag, Keys: strings.Fields(in.Keys), ShardingKey: in.ShardingKey, Properties: in.Properties,
		Tombstone: in.Tombstone,
	}
	if in.Base64 != "" {
		body, err := base64.StdEncoding.DecodeString(in.Base64)
		if err != nil {
			return nil, invalid("bodyBase64: %v", err)
		}
		m.Body = body
	}
	switch {
	case in.Tombstone && (len(m.Body) > 0 || len(m.Keys) == 0):
		return nil, invalid("to delete a key, enter the key and no body")
	case len(m.Body) == 0 && !in.Tombstone:
		return nil, invalid("the message is empty: it needs a body")
	case in.Delay > int64(math.MaxInt64/time.Second):
		return nil, invalid("%s: %v", "delaySeconds", strconv.ErrRange)
	case !in.DeliverAt.IsZero():
		m.Delivery = client.At(in.DeliverAt)
	case in.Delay > 0:
		m.Delivery = client.After(time.Duration(in.Delay) * time.Second)
	}
	if err := c.countSend(m); err != nil {
		return nil, err
	}
	r, err := sendByKey(ctx, c, m)
	if err != nil && !errors.Is(err, client.ErrNotDurable) {
		if errors.Is(err, client.ErrNotWritable) {
			return nil, invalid("topic %s accepts no messages: its access is read only, or its brokers refuse messages", in.Topic)
		}
		if client.CodeOf(err) == client.CodeNoRoute || client.CodeOf(err) == client.CodeTopicNotExist {
			return nil, missing("topic %s does not exist", in.Topic)
		}
		if client.CodeOf(err) == client.CodeClient {
			return nil, invalid("%v", err)
		}
		return nil, err
	}
	sent := &sentMessage{ID: r.ID, Duplicate: r.Duplicate, Handle: r.RecallHandle}
	if err != nil {
		sent.Warning = err.Error()
	}
	doubts := in.doubts(c)
	c.warnings = append(c.warnings, doubts...)
	defer func() {
		if sent.Duplicate {
			sent.Message = c.say("The message is a duplicate of an earlier one, and was not stored.")
			c.note("duplicate", true)
		}
		sent.Message = strings.Join(append([]string{sent.Message}, doubts...), " ")
	}()
	if !m.Delivery.Immediate() {
		sent.Message = c.say("The message was stored and will be delivered later.")
		if in.overdue() {
			sent.Message = c.say("The message was sent.")
		}
		c.note("id", sent.ID)
		return sent, nil
	}
	row := messageRow{Topic: in.Topic, Place: placeText(r.Queue.Broker, r.Queue.ID, r.Offset)}
	c.note("place", row.Place)
	sent.Place, sent.Location, sent.Message = row.Place, row.Path(), c.say("The message was sent.")
	return sent, nil
}

// overdue reports whether the time of delivery has passed, by more than a slow request explains.
func (in *sendInput) overdue() bool {
	return !in.DeliverAt.IsZero() && time.Since(in.DeliverAt) > time.Minute || in.DeliverAt.IsZero() && in.Delay < 0
}

// doubts returns warnings about input that is valid, but was probably meant otherwise.
func (in *sendInput) doubts(c *call) (texts []string) {
	if strings.ContainsAny(in.Keys, ",，") {
		texts = append(texts, c.say("A text with a comma is one key: separate several keys by spaces."))
	}
	if in.overdue() {
		texts = append(texts, c.say("The time of delivery is in the past, so the message is delivered at once."))
	}
	return texts
}
