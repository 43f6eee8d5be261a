// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package console

import (
	"context"
	"time"

	"github.com/goddard-mq/goddard/internal/admin/groupadmin"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

type liteQuery struct {
	topicName
	Group  string `json:"group" doc:"count the unread messages and subscribers of this group; default: the group that is furthest behind"`
	Prefix string `json:"prefix" doc:"only lite topics whose names begin with this"`
}

type litePage struct {
	Query  liteQuery `json:"-"`
	Total  int64     `json:"total" doc:"number of lite topics that match"`
	Topics []liteRow `json:"liteTopics" doc:"at most 200, those with the most unread messages first"`
}

type liteRow struct {
	Name        string    `json:"name"`
	Broker      string    `json:"broker"`
	Messages    int64     `json:"messages"`
	Unread      int64     `json:"unreadMessages"`
	InFlight    int64     `json:"inFlightMessages"`
	Subscribers int32     `json:"subscribers"`
	Last        time.Time `json:"lastMessage,omitzero"`
}

const maxLiteRows = 200

func listLiteTopics(ctx context.Context, c *call, in *liteQuery) (*litePage, error) {
	topics, total, err := groupadmin.LiteTopics(ctx, c.admin, c.target, protocol.ListLiteTopicsHeader{Topic: in.Topic, Group: in.Group, Prefix: in.Prefix, Max: maxLiteRows})
	if err = c.partial(err); err != nil {
		return nil, err
	}
	p := &litePage{Query: *in, Total: total, Topics: []liteRow{}}
	for _, t := range topics {
		row := liteRow{Name: t.Name, Broker: t.Broker, Messages: t.Messages, Unread: t.Unread, InFlight: t.InFlight, Subscribers: t.Subscribers}
		if t.LastStored > 0 {
			row.Last = time.UnixMilli(t.LastStored)
		}
		p.Topics = append(p.Topics, row)
	}
	return p, nil
}
