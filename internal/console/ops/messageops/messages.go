// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package messageops

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"sync/atomic"
	"time"
	"unicode/utf8"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/admin/messageadmin"
	"github.com/goddard-mq/goddard/internal/admin/messagesearch"
	"github.com/goddard-mq/goddard/internal/admin/topicadmin"
	"github.com/goddard-mq/goddard/internal/console/api"
	"github.com/goddard-mq/goddard/internal/console/apierror"
	"github.com/goddard-mq/goddard/internal/console/naming"
	"github.com/goddard-mq/goddard/internal/console/watch"
	"github.com/goddard-mq/goddard/internal/parallel"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

type MessagesQuery struct {
	Key   string    `json:"key" doc:"key or id of the messages to find; without a topic, all topics are searched"`
	Topic string    `json:"topic" doc:"topic to search; without a topic and without a key, the result is empty"`
	Text  string    `json:"text" doc:"return only messages whose body contains this text"`
	Since time.Time `json:"since" doc:"return only messages that were stored at or after this time"`
	Until time.Time `json:"until" doc:"return only messages that were stored before this time"`
}

// selection returns the test for the text and the times of the query.
func (in *MessagesQuery) selection() *messageadmin.Selection {
	sel := &messageadmin.Selection{Text: in.Text, Decode: FromGBK, Since: in.Since}
	if !in.Until.IsZero() {
		sel.Until = in.Until.Add(-time.Nanosecond)
	}
	return sel
}

// before returns the part of the query that ends before a time. The zero time changes nothing.
func (in MessagesQuery) before(t time.Time) *MessagesQuery {
	if !t.IsZero() && (in.Until.IsZero() || t.Before(in.Until)) {
		in.Until = t
	}
	return &in
}

// MessagePageQuery selects a page of the results of a search.
type MessagePageQuery struct {
	MessagesQuery
	Before time.Time `json:"before" doc:"field older of the previous response, to get the next page of the same search"`
}

type MessageList struct {
	Query    MessagesQuery `json:"-"`
	Messages []MessageRow  `json:"messages" doc:"messages that were found, the newest first"`
	Searched int           `json:"searchedTopics,omitempty" doc:"number of topics that were searched for the key; absent without a key"`
	Of       int           `json:"ofTopics,omitempty" doc:"number of topics that had to be searched for the key; if it is larger than searchedTopics, the search is incomplete, so repeat it with a topic"`
	Vague    bool          `json:"-"` // only a text or a time was given
	NoTopic  bool          `json:"-"`
	Similar  []string      `json:"-"` // topics that may have been meant, if there is no such topic
	Read     int64         `json:"readMessages,omitempty" doc:"number of messages whose body was compared with the parameter text; present only for a search by text without a key"`
	Notes    []string      `json:"notes,omitempty" doc:"what was searched, and whether messages have expired there; present only if a search for a key has no result"`
	Older    time.Time     `json:"older,omitzero" doc:"value to send as the parameter before to get the next page; absent if there are no older messages"`

	OtherText bool `json:"otherText,omitempty" doc:"true if messages with the key were left out, because their bodies do not contain the text"`
}

type MessageRow struct {
	ID         string    `json:"id" doc:"message id"`
	Topic      string    `json:"topic" doc:"topic in which the message is stored"`
	For        string    `json:"deliveredTo,omitempty" doc:"topic that the producer sent the message to; present only for a copy in a system topic that was stored for later delivery, or whose transaction was given up"`
	Delivery   string    `json:"delivery,omitempty" enum:"time|transaction|delivered|cancelled|rolled-back|given-up|unknown" doc:"what that copy waits for (its delivery time or the end of its transaction), or how the wait ended; present only together with deliveredTo"`
	Place      string    `json:"place" doc:"position of the message, in the form broker:queue@offset"`
	Tag        string    `json:"tag,omitempty" doc:"tag of the message; absent if the message has no tag"`
	Keys       []string  `json:"keys,omitempty" doc:"keys of the message; absent if the message has no keys"`
	Stored     time.Time `json:"stored" doc:"time at which the broker stored the message"`
	Size       int       `json:"size" doc:"size of the body as stored, which can be compressed, in bytes"`
	Preview    string    `json:"preview" doc:"the first 160 bytes of the body on one line; empty if the body is not UTF-8 text"`
	PreviewGBK string    `json:"previewGbk,omitempty" doc:"beginning of the body, decoded as GBK (a Chinese encoding); present only if the body is not UTF-8 and may be GBK"`
	Attempts   int32     `json:"failedAttempts,omitempty" doc:"number of failed attempts to consume the message before this copy was stored; absent if 0"`
	Reason     string    `json:"failureReason,omitempty" doc:"why the last attempt to consume the message failed; absent if no reason was reported"`

	broker string
	// waiting describes the message if For is set.
	waiting *protocol.MessageCopy
}

// Path returns the path of the message's page.
func (m *MessageRow) Path() string {
	return "/messages/" + url.PathEscape(m.Topic) + "/" + url.PathEscape(m.Place)
}

const previewBytes = 160

func RowOf(m *messageadmin.Stored) MessageRow {
	row := MessageRow{
		ID: m.ID(), Topic: string(m.Topic), Place: m.Place().String(), Tag: m.Tag(), Keys: m.Keys(), Stored: m.StoredAt(), Size: len(m.Body),
		Attempts: m.ReconsumeTimes, Reason: m.FailureReason(), broker: m.Broker,
	}
	if protocol.DeliversLater(row.Topic) {
		row.For = m.Origin()
		row.waiting = new(protocol.CopyOf(&m.Record))
	}
	body, err := m.Content()
	if err != nil {
		return row
	}
	if row.Preview = preview(body); row.Preview == "" {
		row.PreviewGBK = PreviewGBK(body)
	}
	return row
}

// preview returns the beginning of a body in one line, "" if it is not text.
func preview(body []byte) string {
	part := body[:min(len(body), previewBytes)]
	for len(part) > 0 && len(part) < len(body) && !utf8.Valid(part) && len(part) > previewBytes-utf8.UTFMax {
		part = part[:len(part)-1] // of a character that was cut
	}
	if !IsText(part) {
		return ""
	}
	text := strings.Join(strings.Fields(string(part)), " ")
	if len(part) < len(body) {
		text += "…"
	}
	return text
}

// IsText reports whether bytes are UTF-8 without control characters.
func IsText(b []byte) bool {
	return utf8.Valid(b) && !slices.ContainsFunc(b, func(r byte) bool { return r < ' ' && r != '\n' && r != '\r' && r != '\t' || r == 0x7f })
}

// ShownMessages is the number of messages of a page. The next page begins at a time, so a page also has all other messages that were stored
// in the same millisecond as its last one: the rest of a batch.
const ShownMessages = 50

func FindMessages(ctx context.Context, c *api.Call, in *MessagePageQuery) (*MessageList, error) {
	list := &MessageList{Query: in.MessagesQuery, Messages: []MessageRow{}}
	if in.Key == "" && in.Topic == "" {
		list.Vague = in.MessagesQuery != MessagesQuery{}
		return list, nil
	}
	end, err := BeginSearch(ctx, c)
	if err != nil {
		return nil, err
	}
	defer end()
	search := browse
	if in.Key != "" {
		search = findKey
	}
	err = search(ctx, c, in.before(in.Before), list)
	if errors.Is(err, admin.ErrNoTopic) {
		list.NoTopic, list.Similar = true, naming.Similar(in.Topic, c.Snap.Topics)
		err = &api.ShownError{Err: err, Result: list}
	}
	return list, err
}

// Limits of searches. They share one connection to each broker, where requests would time out behind the responses of many others.
const (
	searchTime  = 5 * time.Second  // of a search in all topics that needs a request for each
	MaxSearches = 2                // at the same time; others wait in the order of their arrival
	searchWait  = 50 * time.Second // for a turn; proxies commonly give up after a minute
)

// BeginSearch waits for the turn and the memory of a search. Unless there is an error, the caller must call end.
func BeginSearch(ctx context.Context, c *api.Call) (end func(), err error) {
	select {
	case c.Searches <- struct{}{}:
	case <-ctx.Done():
		return nil, ctx.Err()
	case <-time.After(searchWait):
		return nil, apierror.Refused(http.StatusTooManyRequests, "too many searches at the moment: try again later")
	}
	end = func() { <-c.Searches }
	if err = c.ReserveReads(ctx, api.SearchMemory); err != nil {
		end()
	}
	return end, err
}

// SearchTopics searches one topic after another, for RocketMQ's brokers, and returns what it has found when the time is over.
func SearchTopics(ctx context.Context, c *api.Call, query messageadmin.KeyQuery, limit time.Duration) (*messageadmin.KeySearch, error) {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	topics := searchOrder(c.Snap)
	results, searched := make([][]*messageadmin.Stored, len(topics)), atomic.Int64{}
	parallel.For(api.MaxParallel, len(topics), func(i int) {
		if ctx.Err() != nil {
			return
		}
		one := query
		one.Topic = topics[i]
		var err error
		if results[i], err = messageadmin.ByKey(ctx, c.Admin, c.Target, one); api.SomeResponded(err) || errors.Is(err, admin.ErrNoTopic) {
			searched.Add(1)
		}
	})
	return &messageadmin.KeySearch{Messages: slices.Concat(results...), Topics: len(topics), Searched: int(searched.Load())}, nil
}

// setDelivery sets what messages wait for that are stored to be delivered later.
func setDelivery(ctx context.Context, c *api.Call, rows []MessageRow) {
	parallel.For(api.MaxParallel, len(rows), func(i int) {
		if rows[i].For != "" {
			rows[i].Delivery = waitOf(ctx, c, &rows[i]).For
		}
	})
}

// searchOrder returns the topics in which a key is searched: the busiest first, because it is probably there, and then retries
// and dead letters.
func searchOrder(s *watch.Snapshot) []string {
	topics := slices.DeleteFunc(slices.Clone(s.Topics), func(topic string) bool { return s.KindOf(topic) == naming.KindSystem })
	slices.SortStableFunc(topics, func(a, b string) int {
		return cmp.Or(cmp.Compare(s.TopicRate[b], s.TopicRate[a]), cmp.Compare(len(naming.KindOf(a))-len(naming.KindNormal), len(naming.KindOf(b))-len(naming.KindNormal)))
	})
	return topics
}

// DefaultMaxRead is the number of messages that one search for a text reads.
const DefaultMaxRead = 50_000

// browse sets the newest messages of a topic that match the query.
func browse(ctx context.Context, c *api.Call, in *MessagesQuery, list *MessageList) error {
	spans, err := topicadmin.Spans(ctx, c.Admin, c.Target, in.Topic)
	if err = c.Partial(err); err != nil {
		return err
	}
	query := messagesearch.PageQuery{Since: in.Since, Until: in.Until, Count: ShownMessages, MaxRead: c.MaxRead}
	sel := in.selection()
	page, err := messagesearch.ReadPage(ctx, c.Admin, spans, query, func(m *messageadmin.Stored) (MessageRow, bool) {
		if !sel.Matches(m) {
			return MessageRow{}, false
		}
		return RowOf(m), true
	})
	if err != nil {
		return err
	}
	setDelivery(ctx, c, page.Rows)
	list.Messages = append(list.Messages, page.Rows...)
	if in.Text != "" {
		list.Read = page.Read
	}
	list.Older = page.Older
	return nil
}

// ParsePlace reads broker:queue@offset.
func ParsePlace(text string) (topicadmin.Place, error) {
	i, j := strings.LastIndexByte(text, ':'), strings.LastIndexByte(text, '@')
	if i <= 0 || j < i {
		return topicadmin.Place{}, apierror.Invalid("%s: want BROKER:QUEUE@OFFSET", text)
	}
	queue, err := naming.ParseNumber(text[i+1 : j])
	offset, err2 := naming.ParseNumber(text[j+1:])
	if errors.Join(err, err2) != nil || int64(int32(queue)) != queue {
		return topicadmin.Place{}, apierror.Invalid("%s: want BROKER:QUEUE@OFFSET", text)
	}
	return topicadmin.Place{Broker: text[:i], QueueID: int32(queue), Offset: offset}, nil
}

// spanAt returns the span with one message.
func spanAt(ctx context.Context, c *api.Call, topic, place string) (topicadmin.QueueSpan, error) {
	p, err := ParsePlace(place)
	if err != nil {
		return topicadmin.QueueSpan{}, err
	}
	masters, err := c.Admin.Readable(ctx, admin.Target{Cluster: c.Target.Cluster, Broker: p.Broker})
	if err != nil {
		return topicadmin.QueueSpan{}, err
	}
	return topicadmin.QueueSpan{Broker: masters[0], Topic: topic, QueueID: p.QueueID, First: p.Offset, End: p.Offset + 1}, nil
}

// LogPlace returns the place of a message whose queue is unknown.
func LogPlace(broker string, physicalOffset int64) string {
	return fmt.Sprintf("%s:log@%d", broker, physicalOffset)
}

// MessageAt returns the message at a place: broker:queue@offset, or broker:log@physicalOffset.
func MessageAt(ctx context.Context, c *api.Call, topic, place string) (*messageadmin.Stored, error) {
	if broker, text, found := strings.Cut(place, ":log@"); found {
		at, err := naming.ParseNumber(text)
		if err != nil {
			return nil, apierror.Invalid("%s: want BROKER:QUEUE@OFFSET", place)
		}
		masters, err := c.Admin.Readable(ctx, admin.Target{Cluster: c.Target.Cluster, Broker: broker})
		if err != nil {
			return nil, err
		}
		m, err := messageadmin.InLog(ctx, c.Admin, masters[0], at)
		if err == nil && string(m.Topic) != topic {
			return nil, apierror.Missing("topic %s has no message at %s", topic, place)
		}
		return m, err
	}
	span, err := spanAt(ctx, c, topic, place)
	if err != nil {
		return nil, err
	}
	for m, err := range messageadmin.Messages(ctx, c.Admin, span) {
		if protocol.CodeOf(err) == protocol.TopicNotExist {
			return nil, apierror.Missing("topic %s does not exist", topic)
		}
		return m, err
	}
	return nil, apierror.Missing("topic %s has no message at %s: it was removed because of its age, or never existed", topic, place)
}
