// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package node

import (
	"context"

	"github.com/goddard-mq/goddard/internal/broker/replica/heartbeat"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
)

// sharedConnections holds the connections to other servers that all brokers of this server use. With connections of their
// own, a large cluster would have several times as many.
type sharedConnections struct {
	// controllers carries heartbeats, other short requests to the controllers, and the comparison of clocks.
	controllers *remoting.Client
	heartbeats  *heartbeat.Sender
	// nameServers carries registrations, which can be too large to share a connection with heartbeats.
	nameServers *remoting.Client
}

// openSharedConnections creates n.shared. It must be called before the controller runs.
func (n *node) openSharedConnections(context.Context) error {
	wire := n.signedWire()
	wire.Logger = n.log
	wire.Language = remoting.LanguageGo // A server that stops then still answers the requests that are on their way.
	n.shared.controllers = remoting.NewClient(nil, n.key.Dial, wire)
	n.shared.heartbeats = heartbeat.NewSender(n.shared.controllers)
	n.shared.nameServers = remoting.NewClient(nil, n.key.Dial, wire)
	n.stopFuncs = append(n.stopFuncs, n.shared.controllers.Close, n.shared.nameServers.Close)
	return nil
}

// registrationClient returns broker.Deps.Registrations. Outside a cluster with controllers, a name server may be
// RocketMQ's, which removes only one broker when a connection is closed.
func (n *node) registrationClient() *remoting.Client {
	if n.self.controller.Load() == nil {
		return nil
	}
	return n.shared.nameServers
}
