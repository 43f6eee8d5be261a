// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package groupadmin

import (
	"context"
	"maps"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// StoppedGroups finds the consumer groups whose settings let them receive no messages, for a caller that asks again and again. The zero value
// is ready for use. It is not safe for concurrent use.
type StoppedGroups struct{ last map[admin.Broker]*stoppedAt }

// stoppedAt has the stopped groups of one broker.
type stoppedAt struct {
	version protocol.DataVersion // of its groups, read before them
	names   map[string]bool
	bases   map[string]string // by lane
}

// Ask returns the groups that are stopped at some broker of a target. If some did not respond, the result has those of the others.
func (s *StoppedGroups) Ask(ctx context.Context, a *admin.Conn, t admin.Target) (map[string]bool, error) {
	brokers, err := a.Readable(ctx, t)
	if err != nil {
		return nil, err
	}
	results, err := admin.Each("list the groups", brokers, func(b admin.Broker) (*stoppedAt, error) { return readStoppedAt(ctx, a, b.Addr, s.last[b]) })
	stopped := map[string]bool{}
	s.last = map[admin.Broker]*stoppedAt{}
	for i, r := range results {
		if r != nil {
			s.last[brokers[i]] = r
			maps.Copy(stopped, r.names)
		}
	}
	return stopped, err
}

// LaneOf returns the base of a group that was a lane in the last call of Ask, or "".
func (s *StoppedGroups) LaneOf(group string) string {
	for _, at := range s.last {
		if base := at.bases[group]; base != "" {
			return base
		}
	}
	return ""
}

// readStoppedAt returns last, which may be nil, if the groups of a broker have not changed since.
func readStoppedAt(ctx context.Context, a *admin.Conn, addr string, last *stoppedAt) (*stoppedAt, error) {
	req := &remoting.Command{Code: protocol.GetAllSubscriptionGroupConfig, Header: header.Of(
		&protocol.AllGroupConfigHeader{GroupSeq: new(int32(0)), MaxGroupNum: new(int32(1))})}
	first, err := admin.Fetch[protocol.SubscriptionGroupWrapper](ctx, a, addr, req, "the groups")
	if err != nil {
		return nil, err
	}
	groups := first.SubscriptionGroupTable
	if isPage := len(groups) <= 1; isPage { // A broker without pages has sent all groups.
		if last != nil && last.version.Equal(first.DataVersion) {
			return last, nil
		}
		if groups, err = GroupsAt(ctx, a, addr); err != nil {
			return nil, err
		}
	}
	next := &stoppedAt{version: first.DataVersion, names: map[string]bool{}, bases: map[string]string{}}
	for name, cfg := range groups {
		if base := cfg.LaneOf(); base != "" {
			next.bases[name] = base
		}
		if cfg != nil && !cfg.ConsumeEnable {
			next.names[name] = true
		}
	}
	return next, nil
}
