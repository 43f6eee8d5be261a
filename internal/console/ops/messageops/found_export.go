// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package messageops

// The export of FindMessages. It uses the searches of that list, so that the file has the same messages as its pages.

import (
	"cmp"
	"context"
	"iter"
	"slices"

	"github.com/goddard-mq/goddard/internal/admin/messageadmin"
	"github.com/goddard-mq/goddard/internal/admin/topicadmin"
	"github.com/goddard-mq/goddard/internal/console/api"
	"github.com/goddard-mq/goddard/internal/console/apierror"
)

type foundExportQuery struct {
	MessagesQuery
	ExportOptions
}

// ExportFound writes the messages of all pages of FindMessages, and then a record for each part that could not be searched.
func ExportFound(ctx context.Context, c *api.Call, in *foundExportQuery) (*api.Download, error) {
	if in.Key == "" && in.Topic == "" {
		return nil, apierror.Invalid("name a key or a topic")
	}
	if err := beginExport(ctx, c); err != nil {
		return nil, err
	}
	find := allInTopic
	if in.Key != "" {
		find = allWithKey
	}
	messages, err := find(ctx, c, &in.MessagesQuery)
	if err != nil {
		return nil, err
	}
	columns := append(slices.Clone(ExportColumns), "notSearched")
	return in.Download("messages-"+cmp.Or(in.Topic, "by-key"), columns, func(ctx context.Context, put ExportFunc) error {
		for m, err := range messages(ctx) {
			if err != nil {
				return err
			}
			e := ExportOf(c, m)
			if err := put(e, append(e.Row(), "")); err != nil {
				return err
			}
		}
		for _, text := range slices.Compact(slices.Sorted(slices.Values(c.Warnings))) {
			if err := put(map[string]string{"notSearched": text}, append(make([]string, len(ExportColumns)), text)); err != nil {
				return err
			}
		}
		return nil
	}), nil
}

// messageSource iterates over the messages of an export. Its search has begun while the response could still have an
// error status.
type messageSource func(context.Context) iter.Seq2[*messageadmin.Stored, error]

// allInTopic returns the matches of a query without a key, queue by queue.
func allInTopic(ctx context.Context, c *api.Call, in *MessagesQuery) (messageSource, error) {
	spans, err := topicadmin.Spans(ctx, c.Admin, c.Target, in.Topic)
	if err = c.Partial(err); err != nil {
		return nil, err
	}
	spans, err = messageadmin.Since(ctx, c.Admin, spans, in.Since)
	return func(ctx context.Context) iter.Seq2[*messageadmin.Stored, error] {
		return in.selection().Messages(ctx, c.Admin, spans, c.Reads)
	}, err
}

// allWithKey returns the matches of a query with a key, the newest first.
func allWithKey(ctx context.Context, c *api.Call, in *MessagesQuery) (messageSource, error) {
	page, err := FindMessages(ctx, c, &MessagePageQuery{MessagesQuery: *in})
	c.Reads.Kept = c.Reads.Turn
	pages := func(ctx context.Context, yield func(*messageadmin.Stored, error) bool) {
		for {
			if page.Searched < page.Of {
				c.Warnings = append(c.Warnings, c.Say("%d of %d topics were searched.", page.Searched, page.Of))
			}
			for _, row := range page.Messages {
				if !yield(MessageAt(ctx, c, row.Topic, row.Place)) {
					return
				}
			}
			if page.Older.IsZero() {
				return
			}
			next := in.before(page.Older)
			page = &MessageList{Query: *in}
			if err := findKey(ctx, c, next, page); err != nil {
				yield(nil, err)
				return
			}
		}
	}
	return func(ctx context.Context) iter.Seq2[*messageadmin.Stored, error] {
		return func(yield func(*messageadmin.Stored, error) bool) { pages(ctx, yield) }
	}, err
}
