// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package topicops

import (
	"context"
	"time"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/admin/groupadmin"
	"github.com/goddard-mq/goddard/internal/console/api"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

type liteQuery struct {
	api.TopicName
	Group  string `json:"group" doc:"consumer group whose unread messages and subscribers are counted; default: the group that is furthest behind"`
	Prefix string `json:"prefix" doc:"return only lite topics whose name begins with this text"`
	Sort   string `json:"sort" enum:"name|broker|messages|lag|subscribers|last" doc:"column by which the list is sorted; default: by lag"`
	api.Ordering
}

type LitePage struct {
	Query  liteQuery `json:"-"`
	Total  int64     `json:"total" doc:"number of lite topics that match the prefix, including those that are not listed"`
	Topics []liteRow `json:"liteTopics" doc:"at most 200 lite topics; those with the most unread messages come first"`
}

type liteRow struct {
	Name        string    `json:"name" doc:"name of the lite topic"`
	Broker      string    `json:"broker" doc:"name of the broker"`
	Messages    int64     `json:"messages" doc:"number of messages in the lite topic"`
	Unread      int64     `json:"unreadMessages" doc:"lag: number of messages that the group has not consumed yet"`
	InFlight    int64     `json:"inFlightMessages" doc:"number of messages that consumers have received but not yet acknowledged"`
	Subscribers int32     `json:"subscribers" doc:"number of subscribers of the lite topic"`
	Last        time.Time `json:"lastMessage,omitzero" doc:"time at which the newest message was stored; absent if there is no message or the time is unknown"`
}

const maxLiteRows = 200

func ListLiteTopics(ctx context.Context, c *api.Call, in *liteQuery) (*LitePage, error) {
	topics, total, err := groupadmin.LiteTopics(ctx, c.Admin, c.Target, protocol.ListLiteTopicsHeader{Topic: in.Topic, Group: in.Group, Prefix: in.Prefix, Max: maxLiteRows})
	if admin.IsCode(err, protocol.SubscriptionGroupNotExist) {
		c.Warnings = append(c.Warnings, c.Say("There is no group %s.", in.Group))
		return nil, &api.ShownError{Err: err, Result: &LitePage{Query: *in}}
	}
	if err = c.Partial(err); err != nil {
		return nil, err
	}
	p := &LitePage{Query: *in, Total: total, Topics: []liteRow{}}
	for _, t := range topics {
		row := liteRow{Name: t.Name, Broker: t.Broker, Messages: t.Messages, Unread: t.Unread, InFlight: t.InFlight, Subscribers: t.Subscribers}
		if t.LastStored > 0 {
			row.Last = time.UnixMilli(t.LastStored)
		}
		p.Topics = append(p.Topics, row)
	}
	api.Sort(c, p.Topics, in.Sort, in.Ordering,
		api.LowestFirst("name", func(t liteRow) string { return t.Name }),
		api.LowestFirst("broker", func(t liteRow) string { return t.Broker }),
		api.HighestFirst("messages", func(t liteRow) int64 { return t.Messages }),
		api.HighestFirst("lag", func(t liteRow) int64 { return t.Unread }),
		api.HighestFirst("subscribers", func(t liteRow) int32 { return t.Subscribers }),
		api.HighestFirst("last", func(t liteRow) int64 { return t.Last.UnixMilli() }),
	)
	if int64(len(p.Topics)) < total {
		c.WarnCut(c.Say("The list has %d of %d lite topics: those with the most unread messages.", len(p.Topics), total), in.Sort)
	}
	return p, nil
}
