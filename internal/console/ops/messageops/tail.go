// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package messageops

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"time"

	"github.com/goddard-mq/goddard/client"
	"github.com/goddard-mq/goddard/internal/access/activity"
	"github.com/goddard-mq/goddard/internal/console/api"
	"github.com/goddard-mq/goddard/internal/console/apierror"
	"github.com/goddard-mq/goddard/internal/console/display"
	"github.com/goddard-mq/goddard/internal/console/naming"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

type tailQuery struct {
	api.TopicName
	Tag  string `json:"tag" doc:"return only messages with one of these tags, separated by ||; ignored if sql is given"`
	SQL  string `json:"sql" doc:"return only messages whose properties match this SQL92 condition"`
	Text string `json:"text" doc:"return only messages whose body contains this text"`
}

// Tail is a stream of new messages as server-sent events, for the live view of a topic.
//
// Other pages use no streams. They poll for new content while they are visible, normally every 10 seconds (web/live.js).
// A stream keeps a connection open, and browsers allow only six connections per server. If every page had a stream, a
// few open tabs would use them all.
type Tail struct {
	reader *client.Reader
	text   string
	end    func()
	valid  func() bool // reports whether the user is still logged in, with the same password
	fault  func(error) string
	shown  func() // records that the user has got a message
	Memory *api.ReadMemory
}

// Limits of a stream.
const (
	tailTime  = time.Hour
	tailBurst = 50               // messages per second; others are counted
	writeTime = 30 * time.Second // after which a browser that does not read loses the stream
)

func TailTopic(ctx context.Context, c *api.Call, in *tailQuery) (*Tail, error) {
	if _, err := c.Admin.TopicRoute(ctx, in.Topic); err != nil {
		return nil, err
	}
	filter := client.Tags(in.Tag)
	if in.SQL != "" {
		filter = client.SQL(in.SQL)
	}
	reader, err := client.NewReader(in.Topic, c.Connect, client.StartAt(client.Latest()), client.ReadFilter(filter))
	if err != nil {
		return nil, apierror.Invalid("%v", err)
	}
	end, ok := c.Tails.Begin(c.User.Name)
	if !ok {
		return nil, errors.Join(apierror.Refused(http.StatusTooManyRequests, "user %s follows too many topics at the moment: try again later", c.User.Name), reader.Close())
	}
	return &Tail{
		reader: reader,
		text:   in.Text,
		end:    end,
		valid:  func() bool { return c.StillLoggedIn() && c.MayRead(in.Topic) },
		fault:  func(err error) string { return readFault(c, err) },
		shown:  func() { c.Did(activity.Read, in.Topic, 1) },
		Memory: c.Reads,
	}, nil
}

// readFault returns why reading failed, and what to do about it.
func readFault(c *api.Call, err error) string {
	if errors.Is(err, protocol.ErrNoPropertyFilter) {
		return c.Say("The brokers do not filter by properties. Set %s at each broker, then try again.", "enablePropertyFilter=true")
	}
	return apierror.Text(&display.Printer{Lang: c.Lang}, err)
}

// Write sends an event "message" for each message, "skipped" with a number if there are too many, and "fault" with the reason if
// reading fails. A comment every 15 seconds detects browsers that are gone.
func (t *Tail) Write(ctx context.Context, w http.ResponseWriter) error {
	defer func() {
		_ = t.reader.Close()
		t.end()
	}()
	ctx, cancel := context.WithTimeout(ctx, tailTime)
	defer cancel()
	w.Header().Set("Content-Type", "text/event-stream")
	w.Header().Set("X-Accel-Buffering", "no")
	stream := http.NewResponseController(w)
	event := func(name string, data any) error {
		text, err := json.Marshal(data)
		if err == nil {
			_, err = fmt.Fprintf(w, "event: %s\ndata: %s\n\n", name, text)
		}
		return err
	}
	_ = stream.SetWriteDeadline(time.Now().Add(writeTime))
	if err := event("open", nil); err != nil {
		return err
	}
	second, sent, skipped := time.Now(), 0, 0
	for {
		if err := stream.Flush(); err != nil {
			return err
		}
		t.Count(nil)
		poll, stop := context.WithTimeout(ctx, 15*time.Second)
		if skipped > 0 {
			stop()
			poll, stop = context.WithTimeout(ctx, time.Second)
		}
		batch, err := t.reader.Poll(poll)
		stop()
		t.Count(batch)
		_ = stream.SetWriteDeadline(time.Now().Add(writeTime))
		switch {
		case ctx.Err() != nil || !t.valid():
			return nil
		case err != nil && !errors.Is(err, client.ErrUnreadable):
			_ = event("fault", t.fault(err))
			return stream.Flush()
		case len(batch) == 0:
			if _, err := fmt.Fprint(w, ": wait\n\n"); err != nil {
				return err
			}
		}
		if time.Since(second) >= time.Second {
			if skipped > 0 {
				if err := event("skipped", skipped); err != nil {
					return err
				}
			}
			second, sent, skipped = time.Now(), 0, 0
		}
		for _, m := range batch {
			if t.text != "" && !strings.Contains(string(m.Body), t.text) {
				continue
			}
			if sent++; sent > tailBurst {
				skipped++
				continue
			}
			t.shown()
			if err := event("message", receivedRow(m)); err != nil {
				return err
			}
		}
	}
}

// Count sets the memory of the stream to the size of the messages that it holds. If memory is short, the budget can then
// close a stream whose browser has stopped reading.
func (t *Tail) Count(batch []*client.Received) {
	t.Memory.Kept = 0
	for _, m := range batch {
		t.Memory.Kept += len(m.Body)
	}
	t.Memory.Reservation.Set(t.Memory.Kept)
}

// tailRow is a message with the path of its page.
type tailRow struct {
	MessageRow
	Path string `json:"path"`
}

func receivedRow(m *client.Received) tailRow {
	row := MessageRow{
		ID: m.ID, Topic: m.Topic, Place: naming.PlaceText(m.Queue.Broker, m.Queue.ID, m.Offset), Tag: m.Tag, Keys: m.Keys(), Stored: m.StoredAt, Size: len(m.Body), Preview: preview(m.Body),
	}
	return tailRow{row, row.Path()}
}
