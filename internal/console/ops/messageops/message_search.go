// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package messageops

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/goddard-mq/goddard/internal/admin/messageadmin"
	"github.com/goddard-mq/goddard/internal/admin/messagesearch"
	"github.com/goddard-mq/goddard/internal/console/api"
	"github.com/goddard-mq/goddard/internal/console/apierror"
	"github.com/goddard-mq/goddard/internal/console/naming"
	"github.com/goddard-mq/goddard/internal/wire/match"
)

type ScanConditions struct {
	Topic       string      `json:"topic" doc:"topic to search, which is required; %DLQ%GROUP has the dead letters of a group"`
	Fields      []string    `json:"field" doc:"return only messages whose JSON body has this PATH=VALUE, such as order.id=4711; can be repeated"`
	Text        api.RawText `json:"text" doc:"return only messages whose body contains this text, also with JSON escapes or in GBK"`
	Tag         string      `json:"tag" doc:"return only messages with one of these tags, separated by ||"`
	SQL         string      `json:"sql" doc:"return only messages whose properties match this SQL92 condition"`
	Key         string      `json:"key" doc:"return only messages with this key, unique id or offset id"`
	LiteTopic   string      `json:"liteTopic" doc:"return only messages of this lite topic"`
	Queues      []string    `json:"queue" doc:"search only this queue, given as BROKER:NUMBER; can be repeated"`
	Since       time.Time   `json:"since" doc:"search only messages that were stored at or after this time"`
	Until       time.Time   `json:"until" doc:"search only messages that were stored before this time"`
	FromOffset  int64       `json:"fromOffset" doc:"first offset to search in each queue"`
	UntilOffset *int64      `json:"untilOffset" doc:"offset before which the search of each queue stops"`
}

type scanQuery struct {
	ScanConditions
	Limit  int64  `json:"limit" doc:"largest number of messages in the response, from 1 to 1000; the default is 50"`
	Cursor string `json:"cursor" doc:"cursor of the previous response, to continue that search with the same conditions"`
}

type ScanResult struct {
	Query     scanQuery    `json:"-"`
	Messages  []MessageRow `json:"messages" doc:"messages that this request has found, queue by queue, the oldest first"`
	Searched  int64        `json:"searched" doc:"number of messages that this request has compared with the conditions"`
	Oldest    time.Time    `json:"oldest,omitzero" doc:"earliest store time of the searched messages; absent if none was searched"`
	Newest    time.Time    `json:"newest,omitzero" doc:"latest store time of the searched messages; absent if none was searched"`
	Remaining int64        `json:"remaining" doc:"number of offsets that the search has not reached yet"`
	Cursor    string       `json:"cursor,omitempty" doc:"value to send as the parameter cursor to continue, even if no message was found; absent at the end of the search"`
	Gaps      []scanGap    `json:"gaps,omitempty" doc:"messages that this request could not read, and that later requests leave out; absent if there are none"`
	Notes     []string     `json:"notes,omitempty" doc:"events after which the search went on, such as a failover; absent if there are none"`
	Hints     []string     `json:"hints,omitempty" doc:"conditions that look mistyped, such as a path that no message has; absent if there are none"`
}

type scanGap struct {
	Broker string `json:"broker" doc:"name of the broker group that stores the messages"`
	Reason string `json:"reason" enum:"unreachable|no-master|unavailable|removed|missing|damaged|undecodable" doc:"why the messages were not searched"`
	Count  int64  `json:"count,omitempty" doc:"number of messages that were not searched; absent if it is unknown"`
	First  string `json:"first,omitempty" doc:"position of the first of these messages, in the form broker:queue@offset; absent if it is unknown"`
	Text   string `json:"text" doc:"description of the gap for people"`
}

// These are the limits of one request. A long search consists of many requests, so that it shows its progress, and
// takes turns with the searches of other users.
const (
	scanTime     = 500 * time.Millisecond
	scanPatience = 10 * time.Second
	maxScanRows  = 1000
)

// ScanMessages runs a part of a search. The page has only the form: web/search.js sends the requests.
func ScanMessages(ctx context.Context, c *api.Call, in *scanQuery) (*ScanResult, error) {
	isEmpty := func(text string) bool { return text == "" } // a form also sends its empty inputs
	in.Fields = slices.DeleteFunc(in.Fields, isEmpty)
	in.Queues = slices.DeleteFunc(in.Queues, isEmpty)
	result := &ScanResult{Query: *in, Messages: []MessageRow{}}
	switch {
	case c.ForPage:
		return result, nil
	case in.Topic == "":
		return nil, apierror.Invalid("name the topic to search")
	case in.Limit < 0 || in.Limit > maxScanRows:
		return nil, apierror.Invalid("the limit must be between 1 and %d", maxScanRows)
	}
	in.resolveOffsetID(ctx, c)
	search, err := messagesearch.New(in.query())
	if err != nil {
		return nil, err
	}
	end, err := BeginSearch(ctx, c)
	if err != nil {
		return nil, err
	}
	defer end()
	err = search.Run(ctx, c.Admin, c.Target, func(m *messageadmin.Stored) error {
		result.Messages = append(result.Messages, RowOf(m))
		return nil
	})
	if err != nil {
		return nil, err
	}
	setDelivery(ctx, c, result.Messages)
	report := search.Report()
	result.Searched, result.Remaining = report.Searched, report.Remaining
	result.Oldest, result.Newest = report.Oldest, report.Newest
	result.Cursor = report.Cursor
	result.Hints = search.Hints(c.Say)
	for _, g := range report.Gaps {
		result.Gaps = append(result.Gaps, scanGap{g.Broker, g.Reason, g.Count, g.First, g.Text(c.Say)})
	}
	for _, note := range report.Notes {
		result.Notes = append(result.Notes, note.Text(c.Say))
	}
	return result, nil
}

// resolveOffsetID replaces a key that is the offset id of a selected message by the place of that message. No property
// has such an id, so the brokers could not compare it.
func (in *ScanConditions) resolveOffsetID(ctx context.Context, c *api.Call) {
	m, err := messageadmin.ByOffsetID(ctx, c.Admin, c.Target, in.Key)
	if err != nil || string(m.Topic) != in.Topic {
		return
	}
	queue := naming.QueueText(m.Broker, m.QueueID)
	inQueues := len(in.Queues) == 0 || slices.Contains(in.Queues, queue)
	inOffsets := m.QueueOffset >= in.FromOffset && (in.UntilOffset == nil || m.QueueOffset < *in.UntilOffset)
	if inQueues && inOffsets {
		in.Key = ""
		in.Queues = []string{queue}
		in.FromOffset, in.UntilOffset = m.QueueOffset, new(m.QueueOffset+1)
	}
}

func (in *scanQuery) query() messagesearch.Query {
	return messagesearch.Query{
		Conditions: match.Conditions{
			Tags:      in.Tag,
			Key:       in.Key,
			LiteTopic: in.LiteTopic,
			SQL:       in.SQL,
			Body:      string(in.Text),
			Fields:    in.Fields,
		},
		Topic:       in.Topic,
		Queues:      in.Queues,
		Since:       in.Since,
		Until:       in.Until,
		FromOffset:  in.FromOffset,
		UntilOffset: in.UntilOffset,
		Cursor:      in.Cursor,
		Max:         cmp.Or(in.Limit, ShownMessages),
		Duration:    scanTime,
		Patience:    scanPatience,
	}
}
