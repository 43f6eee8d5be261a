// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package topicops

import (
	"context"
	"slices"

	"github.com/goddard-mq/goddard/internal/admin/groupadmin"
	"github.com/goddard-mq/goddard/internal/console/api"
	"github.com/goddard-mq/goddard/internal/console/naming"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

type producersQuery struct {
	Text string `json:"q" doc:"return only producers that have all words of this text in their producer group, client id or address, ignoring case"`
	Sort string `json:"sort" enum:"group|client|address|version" doc:"column by which the list is sorted; default: by group"`
	api.Ordering
	api.Paging
}

type ProducerList struct {
	api.PageInfo
	Query     producersQuery `json:"-"`
	Producers []ProducerRow  `json:"producers" doc:"connected producers on this page"`
}

type ProducerRow struct {
	Group    string `json:"group" doc:"name of the producer group; for a gRPC producer, which has no group, a topic to which it sends"`
	Client   string `json:"client" doc:"client id of the producer"`
	Address  string `json:"address" doc:"network address of the producer"`
	Language string `json:"language" doc:"programming language that the client reports"`
	Version  string `json:"version" doc:"RocketMQ version that the client reports"`
}

// isSystemProducer reports whether a producer group belongs to brokers, tools or the internals of a client library.
// The default group does not: it has the producers of all applications that name no group.
func isSystemProducer(group string) bool {
	return group != protocol.GroupDefaultProducer && naming.IsSystemGroup(group)
}

func ListProducers(ctx context.Context, c *api.Call, in *producersQuery) (*ProducerList, error) {
	all, err := groupadmin.Producers(ctx, c.Admin, c.Target)
	if err = c.Partial(err); err != nil {
		return nil, err
	}
	all = slices.DeleteFunc(all, func(x groupadmin.Client) bool {
		return isSystemProducer(x.Group) || !naming.Contains(x.Group+" "+x.ClientID+" "+x.ClientAddr, in.Text)
	})
	api.Sort(c, all, in.Sort, in.Ordering,
		api.LowestFirst("group", func(x groupadmin.Client) string { return x.Group }),
		api.LowestFirst("client", func(x groupadmin.Client) string { return x.ClientID }),
		api.LowestFirst("address", func(x groupadmin.Client) string { return x.ClientAddr }),
		api.LowestFirst("version", func(x groupadmin.Client) string { return x.Language + " " + protocol.VersionName(x.Version) }),
	)
	list := &ProducerList{Query: *in, Producers: []ProducerRow{}}
	all, list.PageInfo = api.PageOf(all, in.Page)
	for _, x := range all {
		list.Producers = append(list.Producers, ProducerRow{x.Group, x.ClientID, x.ClientAddr, x.Language, protocol.VersionName(x.Version)})
	}
	return list, nil
}
