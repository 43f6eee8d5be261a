// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package clusteradmin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// ClusterState is the state of the servers and broker groups of a cluster with controllers.
type ClusterState struct {
	protocol.ClusterState
	Responding map[string]bool // to this program, by address of the server
}

// State returns what the leader of the controllers knows or, if there is none, another controller. The error is ErrNoController if
// there are no controllers, or if they are of a version that does not know the request.
func State(ctx context.Context, a *admin.Conn) (*ClusterState, error) {
	c, err := ReadControllers(ctx, a)
	if err != nil {
		return nil, err
	}
	s := &ClusterState{Responding: Responding(ctx, a, c)}
	asked := map[string]bool{}
	candidates := append([]string{c.LeaderAddr}, c.Addrs...)
	if !slices.ContainsFunc(c.Addrs, func(addr string) bool { return s.Responding[addr] }) { // this program knows them by other addresses
		return nil, errors.New("no controller responds at its address in the cluster")
	}
	for err = ErrNoController; len(candidates) > 0; {
		addr := candidates[0]
		if candidates = candidates[1:]; asked[addr] || !s.Responding[addr] {
			continue
		}
		asked[addr] = true
		resp, failed := a.Ask(ctx, addr, &remoting.Command{Code: protocol.ControllerGetClusterState})
		if admin.IsCode(failed, protocol.RequestCodeNotSupported) {
			continue
		}
		var state *protocol.ClusterState
		if failed == nil {
			state, failed = admin.Read[protocol.ClusterState](resp, "the state of the cluster")
		}
		if failed != nil {
			if len(s.Servers) == 0 {
				err = fmt.Errorf("ask controller %s: %w", addr, failed)
			}
			continue
		}
		s.ClusterState, err = *state, nil
		if state.Leader == addr {
			break
		}
		candidates = append([]string{state.Leader}, s.voters()...) // they know better
	}
	if err != nil {
		return nil, err
	}
	return s, nil
}

func (s *ClusterState) voters() (addrs []string) {
	for _, server := range s.Servers {
		if server.Votes {
			addrs = append(addrs, server.Addr)
		}
	}
	return addrs
}

// IsDown reports whether neither this program nor the controllers hear of a server.
func (s *ClusterState) IsDown(server string) bool {
	return !s.Responding[server] && !s.HasBrokenLink(server) && !slices.ContainsFunc(s.Groups, func(g protocol.GroupState) bool {
		return slices.ContainsFunc(g.Brokers, func(b protocol.BrokerState) bool { return b.Server == server && b.Runs })
	})
}

// HasBrokenLink reports whether a server is at an end of a broken link. Such a server runs, even if this program misses it.
func (s *ClusterState) HasBrokenLink(server string) bool {
	return slices.ContainsFunc(s.BrokenLinks, func(l protocol.BrokenLink) bool { return l.From == server || l.To == server })
}

// WithOtherKey returns the addresses of the servers that have another cluster key, and of their brokers.
func (s *ClusterState) WithOtherKey() map[string]bool {
	addrs := map[string]bool{}
	for _, server := range s.Servers {
		addrs[server.Addr] = server.OtherKey
	}
	for _, g := range s.Groups {
		for _, b := range g.Brokers {
			addrs[b.Addr] = addrs[b.Server]
		}
	}
	return addrs
}

// Accepts reports whether a group can accept messages. Without a leader, its master cannot continue without a broker that is in sync.
func (s *ClusterState) Accepts(g *protocol.GroupState) bool {
	return g.HasMaster() && (s.Leader != "" || !slices.ContainsFunc(g.Brokers, func(b protocol.BrokerState) bool { return b.InSync && !b.Runs }))
}

// Outage returns what is wrong with the cluster as a whole, or nil.
func (s *ClusterState) Outage() *Outage {
	o := &Outage{Servers: len(s.Servers), Groups: len(s.Groups)}
	for _, server := range s.Servers {
		if server.OtherKey {
			o.OtherKey = append(o.OtherKey, server.Addr)
		} else if s.IsDown(server.Addr) {
			o.Down = append(o.Down, server.Addr)
		}
	}
	for i := range s.Groups {
		o.names = append(o.names, s.Groups[i].Name)
		if g := &s.Groups[i]; !s.Accepts(g) {
			if o.Refusing = append(o.Refusing, g.Name); len(o.Refusing) == 1 {
				o.NoOther = len(g.Brokers) > 0 && !slices.ContainsFunc(g.Brokers, func(b protocol.BrokerState) bool { return b.Runs || !b.InSync })
			}
			for _, b := range g.Brokers {
				if at := cmp.Or(b.Server, b.Addr); b.InSync && !b.Runs && !slices.Contains(o.Start, at) {
					o.Start = append(o.Start, at)
				}
			}
		}
	}
	voters := s.voters()
	absent := slices.DeleteFunc(slices.Clone(voters), func(addr string) bool { return !slices.Contains(o.Down, addr) })
	switch lacking := len(voters)/2 + 1 - (len(voters) - len(absent)); {
	case s.Leader == "" && lacking > 0 && len(absent) > 0:
		o.Cause, o.Start, o.Needed = NoMajority, absent, lacking
	case s.Leader == "":
		o.Cause, o.Start = NoLeader, nil
	case len(o.Refusing) > 0:
		o.Cause = NoMaster
	case len(o.Down)+len(o.OtherKey) > 0:
		o.Cause = ServersDown
	default:
		return nil
	}
	return o
}

// StateFor returns a state and its outage if the controllers belong to a cluster, or if cluster is "". nodes are the brokers of
// that cluster. s may be nil.
func StateFor(s *ClusterState, cluster string, nodes []NodeInfo) (*ClusterState, *Outage) {
	inCluster := func(g protocol.GroupState) bool { return g.Cluster == cluster }
	if s == nil || (cluster != "" && s.Cluster != cluster && !slices.ContainsFunc(s.Groups, inCluster)) {
		return nil, nil
	}
	outage := s.Outage()
	outage.AddRefusals(nodes)
	return s, outage
}
