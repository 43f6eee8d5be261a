// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package grouprate

// GET_GROUP_DEMAND: the request with which brokers ask each other. It has no header, and the body of its response is a Demand.

import (
	"context"
	"sync"

	"github.com/goddard-mq/goddard/internal/routing/route"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/javajson"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// ServeDemand is the handler of GET_GROUP_DEMAND.
func (l *Limiter) ServeDemand(*remoting.Exchange) (*remoting.Command, error) {
	return &remoting.Command{Code: protocol.Success, Body: javajson.Marshal(l.Demand(), javajson.Bare)}, nil
}

// Masters finds the masters of the other broker groups of a cluster.
type Masters struct {
	Cluster, Broker string // the names of this broker
	NameServers     *route.NameServers
	Client          route.Caller
}

// Demands implements Deps.Others.
func (m Masters) Demands(ctx context.Context) (demands map[string]Demand, complete bool) {
	var info protocol.ClusterInfo
	list, err := m.NameServers.Call(ctx, &remoting.Command{Code: protocol.GetBrokerClusterInfo})
	if err != nil || list.Code != protocol.Success || javajson.Unmarshal(list.Body, &info) != nil {
		return nil, false
	}
	demands = map[string]Demand{}
	var mu sync.Mutex
	var calls sync.WaitGroup
	for name, group := range info.BrokerAddrTable {
		if group != nil && group.Cluster == m.Cluster && name != m.Broker {
			calls.Go(func() {
				demand := m.ask(ctx, group.BrokerAddrs[protocol.MasterID])
				mu.Lock()
				defer mu.Unlock()
				demands[name] = demand
			})
		}
	}
	calls.Wait()
	return demands, !route.IsOutdated(list)
}

// ask returns the demand at a master, or nil if there is no master or no answer.
func (m Masters) ask(ctx context.Context, addr string) Demand {
	if addr == "" {
		return nil
	}
	demand := Demand{}
	resp, err := m.Client.Call(ctx, addr, &remoting.Command{Code: protocol.GetGroupDemand})
	if err != nil || resp.Code != protocol.Success || javajson.Unmarshal(resp.Body, &demand) != nil {
		return nil
	}
	return demand
}
