// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// This file keeps a master with a fixed role from taking the route of its broker group away from the messages.

package broker

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"path/filepath"
	"slices"
	"strconv"

	"github.com/goddard-mq/goddard/internal/broker/brokerconfig"
	"github.com/goddard-mq/goddard/internal/routing/route"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// checkRivals refuses the start of a master if another broker of its group runs and has messages, in two cases: that
// broker is the master too, or this one has no data. It lets the broker start if nobody answers, because a master must
// not depend on the name servers.
func (b *Broker) checkRivals(ctx context.Context, d *Deps) error {
	cfg := b.cfg.Load()
	id := &cfg.Identity
	if id.Role == brokerconfig.Slave || len(cfg.Names.Addrs) == 0 || d.reopened != nil {
		return nil
	}
	client, nameServers := b.earlyClient(d)
	defer func() { _ = client.Close() }()
	g, _ := registeredGroup(ctx, nameServers, id.Name)
	if g == nil || g.Cluster != id.Cluster { // The name servers refuse a broker whose name another cluster has.
		return nil
	}
	_, err := d.FS.Stat(filepath.Join(cfg.Store.Root, "config", "topics.json"))
	empty := errors.Is(err, fs.ErrNotExist)
	for _, other := range slices.Sorted(maps.Keys(g.BrokerAddrs)) {
		addr := g.BrokerAddrs[other]
		isMaster := other == protocol.MasterID
		switch {
		case addr == id.Registered().Addr, !isMaster && !empty, !hasLog(ctx, client, addr):
		case isMaster:
			return fmt.Errorf("broker group %s has a master with messages at %s: start this broker with brokerRole=SLAVE and "+
				"an unused brokerId, or with another brokerName", id.Name, addr)
		default:
			return fmt.Errorf("this master has no data in %s, but the slave at %s has the messages of broker group %s: give "+
				"this broker its data directory. If that is lost, run 'goddard config set brokerRole=%s --broker %s', and start "+
				"this broker as a slave", cfg.Store.Root, addr, id.Name, id.Role, addr)
		}
	}
	return nil
}

// earlyClient returns a client for the first steps of the start, and the name servers behind it. The caller closes it.
func (b *Broker) earlyClient(d *Deps) (*remoting.Client, *route.NameServers) {
	client := remoting.NewClient(nil, d.Key.Dial, b.clientConfig())
	addrs := route.Addresses{Fixed: b.cfg.Load().Names.Addrs}
	return client, route.NewNameServers(addrs, route.AsServer(client), formatTimeout)
}

// registeredGroup returns a broker group as a name server has it, or nil.
func registeredGroup(ctx context.Context, nameServers *route.NameServers, name string) (*protocol.BrokerData, error) {
	ctx, cancel := context.WithTimeout(ctx, formatTimeout)
	defer cancel()
	var cluster protocol.ClusterInfo // RocketMQ 4 does not know GET_BROKER_MEMBER_GROUP.
	req := &remoting.Command{Code: protocol.GetBrokerClusterInfo}
	req.Fields.Add(protocol.OwnBrokersField, "true") // After a cut-over, the name servers would name the other site.
	resp, err := nameServers.Call(ctx, req)
	if err := decodeAnswer(resp, err, &cluster); err != nil {
		return nil, err
	}
	return cluster.BrokerAddrTable[name], nil
}

// hasLog reports whether a broker answers, and has written to its log.
func hasLog(ctx context.Context, client *remoting.Client, addr string) bool {
	ctx, cancel := context.WithTimeout(ctx, formatTimeout)
	defer cancel()
	var info protocol.KVTable
	resp, err := client.Call(ctx, addr, &remoting.Command{Code: protocol.GetBrokerRuntimeInfo})
	if decodeAnswer(resp, err, &info) != nil {
		return false
	}
	end, _ := strconv.ParseInt(info.Table["commitLogMaxOffset"], 10, 64)
	return end > 0
}
