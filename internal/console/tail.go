// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package console

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"sync"
	"time"

	"github.com/goddard-mq/goddard/client"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

type tailQuery struct {
	topicName
	Tag  string `json:"tag" doc:"return only messages with one of these tags, separated by ||; ignored if sql is given"`
	SQL  string `json:"sql" doc:"return only messages whose properties match this SQL92 condition"`
	Text string `json:"text" doc:"return only messages whose body contains this text"`
}

// tail is a stream of new messages as server-sent events, for the live view of a topic.
//
// Other pages use no streams. They poll for new content while they are visible, normally every 10 seconds (web/app.js).
// A stream keeps a connection open, and browsers allow only six connections per server. If every page had a stream, a
// few open tabs would use them all.
type tail struct {
	reader *client.Reader
	text   string
	end    func()
	valid  func() bool // reports whether the user is still logged in, with the same password
	fault  func(error) string
	memory *readMemory
}

// Limits of a stream.
const (
	tailTime  = time.Hour
	tailBurst = 50               // messages per second; others are counted
	maxTails  = 50               // streams of a user at the same time
	writeTime = 30 * time.Second // after which a browser that does not read loses the stream
)

func tailTopic(ctx context.Context, c *call, in *tailQuery) (*tail, error) {
	if _, err := c.admin.TopicRoute(ctx, in.Topic); err != nil {
		return nil, err
	}
	filter := client.Tags(in.Tag)
	if in.SQL != "" {
		filter = client.SQL(in.SQL)
	}
	reader, err := client.NewReader(in.Topic, c.cfg.cluster(), client.StartAt(client.Latest()), client.ReadFilter(filter))
	if err != nil {
		return nil, invalid("%v", err)
	}
	end, ok := c.tails.begin(c.user.Name)
	if !ok {
		return nil, errors.Join(refused(http.StatusTooManyRequests, "user %s follows too many topics at the moment: try again later", c.user.Name), reader.Close())
	}
	return &tail{reader, in.Text, end, func() bool {
		return c.stillLoggedIn() && c.mayRead(in.Topic)
	}, c.readFault, c.reads}, nil
}

// tails has the numbers of streams, so that no user can have too many.
type tails struct {
	mu     sync.Mutex // guards byUser
	byUser map[string]int
}

// begin returns a function that must be called at the end of the stream, false if the user has too many.
func (t *tails) begin(user string) (end func(), ok bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.byUser[user] >= maxTails {
		return nil, false
	}
	t.byUser[user]++
	return func() {
		t.mu.Lock()
		defer t.mu.Unlock()
		if t.byUser[user]--; t.byUser[user] == 0 {
			delete(t.byUser, user)
		}
	}, true
}

// readFault returns why reading failed, and what to do about it.
func (c *call) readFault(err error) string {
	if errors.Is(err, protocol.ErrNoPropertyFilter) {
		return c.say("The brokers do not filter by properties. Set %s at each broker, then try again.", "enablePropertyFilter=true")
	}
	return (&printer{lang: c.lang}).fault(err)
}

// write sends an event "message" for each message, "skipped" with a number if there are too many, and "fault" with the reason if
// reading fails. A comment every 15 seconds detects browsers that are gone.
func (t *tail) write(ctx context.Context, w http.ResponseWriter) error {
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
		t.count(nil)
		poll, stop := context.WithTimeout(ctx, 15*time.Second)
		if skipped > 0 {
			stop()
			poll, stop = context.WithTimeout(ctx, time.Second)
		}
		batch, err := t.reader.Poll(poll)
		stop()
		t.count(batch)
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
			if err := event("message", receivedRow(m)); err != nil {
				return err
			}
		}
	}
}

// count sets the memory of the stream to the size of the messages that it holds. If memory is short, the budget can then
// close a stream whose browser has stopped reading.
func (t *tail) count(batch []*client.Received) {
	t.memory.kept = 0
	for _, m := range batch {
		t.memory.kept += len(m.Body)
	}
	t.memory.reservation.Set(t.memory.kept)
}

// tailRow is a message with the path of its page.
type tailRow struct {
	messageRow
	Path string `json:"path"`
}

func receivedRow(m *client.Received) tailRow {
	row := messageRow{
		ID: m.ID, Topic: m.Topic, Place: placeText(m.Queue.Broker, m.Queue.ID, m.Offset), Tag: m.Tag, Keys: m.Keys(), Stored: m.StoredAt, Size: len(m.Body), Preview: preview(m.Body),
	}
	return tailRow{row, row.Path()}
}
