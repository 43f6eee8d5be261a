// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package messagecmd

import (
	"fmt"
	"io"
	"strings"
	"unicode/utf8"

	"github.com/goddard-mq/goddard/internal/admin/messageadmin"
	"github.com/goddard-mq/goddard/internal/cli/render"
	"github.com/goddard-mq/goddard/internal/wire/message"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// StoredLine is the JSON form of a stored message: that of consume, plus fields of retried messages.
type StoredLine struct {
	ReceivedLine
	System        map[string]string `json:"system,omitempty"` // properties that clients and brokers set
	OriginalTopic string            `json:"originalTopic,omitempty"`
	OriginalID    string            `json:"originalId,omitempty"`
	Reason        string            `json:"reason,omitempty"`
	Fault         string            `json:"fault,omitempty"` // why the body is as it was stored
	Flag          int32             `json:"flag,omitempty"`
	Tombstone     bool              `json:"tombstone,omitempty"`
	// AncestorQueue is set in an export, for a new queue of a grown topic. It is the first queue that had the message's key.
	AncestorQueue *int32 `json:"ancestorQueue,omitempty"`
	// Binary has the properties that are not UTF-8, in RocketMQ's encoding. JSON strings cannot hold them unchanged.
	Binary []byte `json:"propertiesBase64,omitempty"`
}

func StoredLineOf(m *messageadmin.Stored) StoredLine {
	line := StoredLine{
		ReceivedLine: ReceivedLine{
			Topic: string(m.Topic), Broker: m.Broker, Queue: int(m.QueueID), Offset: m.QueueOffset, ID: m.ID(), OffsetID: m.OffsetID(),
			Tag: m.Property(message.PropTags), Keys: m.Keys(), Attempts: int(m.ReconsumeTimes),
			BornAt: render.MillisJSON(m.BornTimestamp), StoredAt: render.MillisJSON(m.StoreTimestamp), BornHost: render.HostText(m.BornHost),
		},
		OriginalTopic: m.OriginalTopic(), OriginalID: m.OriginID(), Reason: m.FailureReason(), Flag: m.Flag,
	}
	line.Properties, line.System = map[string]string{}, map[string]string{}
	binary := map[string]string{}
	for name, value := range message.ParseProperties(m.Properties) {
		if !utf8.ValidString(name) || !utf8.ValidString(value) {
			binary[name] = value
		}
		if message.IsReserved(name) {
			line.System[name] = value
		} else {
			line.Properties[name] = value
		}
	}
	line.Binary = message.AppendProperties(nil, binary)
	body, err := m.Content()
	if err != nil {
		body, line.Fault = m.Body, err.Error()
	}
	if utf8.Valid(body) {
		line.Body = new(string(body))
	} else {
		line.BodyBase64 = body
	}
	return line
}

// storedLine is like StoredLineOf, but adds the decoded body.
func (d *bodyDisplay) storedLine(m *messageadmin.Stored) StoredLine {
	line := StoredLineOf(m)
	d.addDecoded(&line.ReceivedLine)
	return line
}

// printStored prints a message: all fields as text, one line of json, or only the body.
func (d *bodyDisplay) printStored(w io.Writer, format string, m *messageadmin.Stored) error {
	switch format {
	case "json":
		return render.PrintJSON(w, d.storedLine(m))
	case "body":
		body, err := m.Content()
		if err != nil {
			return err
		}
		return d.printBody(w, m.ID(), body)
	}
	description, body := storedText(m)
	return d.printText(w, description, body)
}

// storedText returns the description of a message, with one field per line, and its body.
func storedText(m *messageadmin.Stored) (description string, body []byte) {
	var text strings.Builder
	field := func(name, format string, args ...any) {
		render.Fprintf(&text, "  %-9s %s\n", name, fmt.Sprintf(format, args...))
	}
	known := func(name, value string) {
		if value != "" {
			field(name, "%s", render.Readable(value))
		}
	}
	render.Fprintf(&text, "%s  %s\n", m.Place(), render.Readable(string(m.Topic)))
	field("id", "%s", render.Readable(m.ID()))
	if m.OffsetID() != m.ID() {
		field("offset id", "%s", m.OffsetID())
	}
	field("stored", "%s at %s", render.MillisText(m.StoreTimestamp), m.StoreHost)
	field("sent", "%s from %s", render.MillisText(m.BornTimestamp), m.BornHost)
	if topic := m.OriginalTopic(); topic != "" {
		field("origin", "topic %s, id %s", render.Readable(topic), render.Readable(m.OriginID()))
	}
	if m.ReconsumeTimes > 0 {
		field("attempts", "%d failed", m.ReconsumeTimes)
	}
	if m.ReconsumeTimes == 1 && protocol.IsDeadLetterTopic(string(m.Topic)) {
		field("", "not counting the retries within an orderly Go or gRPC consumer")
	}
	known("reason", m.FailureReason())
	known("tag", m.Property(message.PropTags))
	known("keys", m.Property(message.PropKeys))
	known("shard key", m.Property(message.PropShardingKey))
	if m.Flag != 0 {
		field("flag", "%d", m.Flag)
	}
	message.EachProperty(m.Properties, func(name, value []byte) bool {
		if !message.IsReserved(string(name)) {
			field("property", "%s=%s", render.Readable(string(name)), render.Readable(string(value)))
		}
		return true
	})
	body, err := m.Content()
	if err != nil {
		body = m.Body
		field("fault", "%v", err)
	}
	field("body", "%d bytes", len(body))
	return text.String(), body
}
