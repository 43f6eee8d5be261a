// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package messagecmd

import (
	"bufio"
	"encoding/json"
	"maps"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/goddard-mq/goddard/client"
	"github.com/goddard-mq/goddard/internal/cli/render"
)

// printer prints messages. If limited is set, left is the number of messages still to print.
type printer struct {
	out     *bufio.Writer
	format  string
	bodies  *bodyDisplay
	left    int
	limited bool
	printed int
}

// print prints one message. more is false if it was the last one to print.
func (p *printer) print(m *client.Received) (more bool, err error) {
	return p.printLine(MessageLine(m), m.StoredAt)
}

// printLine is like print, for a message in its JSON form.
func (p *printer) printLine(line ReceivedLine, storedAt time.Time) (more bool, err error) {
	body := line.BodyBase64
	if line.Body != nil {
		body = []byte(*line.Body)
	}
	switch p.format {
	case "json":
		p.bodies.addDecoded(&line)
		err = render.PrintJSON(p.out, line)
	case "body":
		err = p.bodies.printBody(p.out, line.ID, body)
	default:
		err = p.bodies.printText(p.out, messageText(&line, storedAt), body)
	}
	p.left--
	p.printed++
	return !p.limited || p.left > 0, err
}

// messageText returns what precedes the body in the line of a message: position, store time, tag, keys, properties.
func messageText(m *ReceivedLine, storedAt time.Time) string {
	var text strings.Builder
	render.Fprintf(&text, "%s:%d@%d  %s", m.Broker, m.Queue, m.Offset, storedAt.Format("2006-01-02 15:04:05.000"))
	if m.Tag != "" {
		render.Fprintf(&text, "  tag=%s", render.Readable(m.Tag))
	}
	if len(m.Keys) > 0 {
		render.Fprintf(&text, "  keys=%s", render.Readable(strings.Join(m.Keys, ",")))
	}
	for _, name := range slices.Sorted(maps.Keys(m.Properties)) {
		render.Fprintf(&text, "  %s=%s", render.Readable(name), render.Readable(m.Properties[name]))
	}
	if m.Attempts > 0 {
		render.Fprintf(&text, "  attempt=%d", m.Attempts+1)
	}
	text.WriteString("  | ")
	return text.String()
}

// ReceivedLine is the JSON form of a message. A body that is not UTF-8 is encoded as base64.
type ReceivedLine struct {
	Topic      string            `json:"topic"`
	Broker     string            `json:"broker"`
	Queue      int               `json:"queue"`
	Offset     int64             `json:"offset"`
	ID         string            `json:"id"`
	OffsetID   string            `json:"offsetId"`
	Tag        string            `json:"tag,omitempty"`
	Keys       []string          `json:"keys,omitempty"`
	Properties map[string]string `json:"properties,omitempty"`
	Attempts   int               `json:"attempts,omitempty"`
	BornAt     string            `json:"bornAt"`
	StoredAt   string            `json:"storedAt"`
	BornHost   string            `json:"bornHost,omitempty"`
	Body       *string           `json:"body,omitempty"`
	BodyBase64 []byte            `json:"bodyBase64,omitempty"`

	// With --proto-descriptors, a line has one of these fields.
	Decoded     json.RawMessage `json:"decoded,omitempty"`
	DecodeError string          `json:"decodeError,omitempty"`
}

func MessageLine(m *client.Received) ReceivedLine {
	line := ReceivedLine{
		Topic: m.Topic, Broker: m.Queue.Broker, Queue: m.Queue.ID, Offset: m.Offset, ID: m.ID, OffsetID: m.OffsetID(),
		Tag: m.Tag, Keys: m.Keys(), Properties: m.Properties(), Attempts: m.Attempt - 1,
		BornAt: render.JSONTime(m.BornAt), StoredAt: render.JSONTime(m.StoredAt), BornHost: render.HostText(m.BornHost),
	}
	if utf8.Valid(m.Body) {
		line.Body = new(string(m.Body))
	} else {
		line.BodyBase64 = m.Body
	}
	return line
}
