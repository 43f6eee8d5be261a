// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package console

import (
	"context"
	"slices"

	"github.com/goddard-mq/goddard/internal/admin/groupadmin"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

type producersQuery struct {
	Text string `json:"q" doc:"return only producers that have all words of this text in their producer group, client id or address, ignoring case"`
	paging
}

type producerList struct {
	pageInfo
	Query     producersQuery `json:"-"`
	Producers []producerRow  `json:"producers" doc:"connected producers on this page"`
}

type producerRow struct {
	Group    string `json:"group" doc:"name of the producer group; for a gRPC producer, which has no group, a topic to which it sends"`
	Client   string `json:"client" doc:"client id of the producer"`
	Address  string `json:"address" doc:"network address of the producer"`
	Language string `json:"language" doc:"programming language that the client reports"`
	Version  string `json:"version" doc:"RocketMQ version that the client reports"`
}

// isSystemProducer reports whether a producer group belongs to brokers, tools or the internals of a client library.
// The default group does not: it has the producers of all applications that name no group.
func isSystemProducer(group string) bool {
	return group != protocol.GroupDefaultProducer && isSystemGroup(group)
}

func listProducers(ctx context.Context, c *call, in *producersQuery) (*producerList, error) {
	all, err := groupadmin.Producers(ctx, c.admin, c.target)
	if err = c.partial(err); err != nil {
		return nil, err
	}
	all = slices.DeleteFunc(all, func(x groupadmin.Client) bool {
		return isSystemProducer(x.Group) || !contains(x.Group+" "+x.ClientID+" "+x.ClientAddr, in.Text)
	})
	list := &producerList{Query: *in, Producers: []producerRow{}}
	all, list.pageInfo = pageOf(all, in.Page)
	for _, x := range all {
		list.Producers = append(list.Producers, producerRow{x.Group, x.ClientID, x.ClientAddr, x.Language, protocol.VersionName(x.Version)})
	}
	return list, nil
}
