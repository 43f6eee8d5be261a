// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package groupadmin

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// ProgressReader reads the offsets of all consumer groups, for a caller that asks again and again. Brokers send only the
// groups that have changed, except RocketMQ's. The zero value is ready for use. It is not safe
// for concurrent use.
type ProgressReader struct {
	// known holds what each broker group has sent, by its name. Digests depend only on content, so they survive a failover.
	known map[string]knownGroups
}

// groupProgress is an element of protocol.ConsumeStatsList: the progress of one group in its topics.
type groupProgress = map[string][]protocol.ConsumeStats

// knownGroups is the progress of the groups at one broker.
type knownGroups map[protocol.Digest]groupProgress

// Read returns the offsets of all consumer groups by queue. Groups without offsets have an empty table. If some brokers
// failed, the result contains the responses of the others.
func (r *ProgressReader) Read(
	ctx context.Context, a *admin.Conn, t admin.Target,
) (map[string]map[protocol.MessageQueue]protocol.OffsetWrapper, error) {
	brokers, err := a.Readable(ctx, t)
	if err != nil {
		return nil, err
	}
	known := make(map[string]knownGroups, len(brokers))
	for _, b := range brokers {
		known[b.Name] = r.known[b.Name]
		if known[b.Name] == nil {
			known[b.Name] = knownGroups{}
		}
	}
	r.known = known
	results, err := admin.Each("ask for the progress of all groups", brokers, func(b admin.Broker) ([]groupProgress, error) {
		return known[b.Name].update(ctx, a, b.Addr)
	})
	all := map[string]map[protocol.MessageQueue]protocol.OffsetWrapper{}
	for _, groups := range slices.Concat(results...) {
		for group, topics := range groups {
			if all[group] == nil {
				all[group] = map[protocol.MessageQueue]protocol.OffsetWrapper{}
			}
			for _, topic := range topics {
				maps.Copy(all[group], topic.OffsetTable)
			}
		}
	}
	return all, err
}

// update returns the progress of all groups of a broker. It reads only what has changed.
func (k knownGroups) update(ctx context.Context, a *admin.Conn, addr string) ([]groupProgress, error) {
	req := &remoting.Command{
		Code:   protocol.GetBrokerConsumeStats,
		Header: header.Of(&protocol.BrokerConsumeStatsHeader{Committed: true, Changes: true}),
	}
	for digest := range k {
		req.Body = protocol.AppendDigest(req.Body, digest)
	}
	list, err := admin.Fetch[protocol.ConsumeStatsList](ctx, a, addr, req, "the progress of the groups")
	if err != nil {
		return nil, err
	}
	groups, changes := list.ConsumeStatsList, list.Changes
	switch {
	case changes == nil:
		clear(k)
		return groups, nil
	case len(changes.Digests) != len(groups):
		return nil, fmt.Errorf("read the progress of the groups: %d groups have %d digests", len(groups), len(changes.Digests))
	case changes.Complete:
		clear(k)
	}
	for _, digest := range changes.Outdated {
		delete(k, digest)
	}
	for i, digest := range changes.Digests {
		k[digest] = groups[i]
	}
	return slices.Collect(maps.Values(k)), nil
}
