// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package node

// This file has the steps of a planned stop that keep clients from noticing it:
//
//  1. The health checks fail, so load balancers send new connections to other servers.
//  2. The brokers hand over their master roles, and forward the requests that still arrive.
//  3. The server keeps serving until load balancers and clients have had time to notice.
//  4. The listeners and the gRPC endpoint ask their clients to move, and answer the last requests.
//  5. The controller passes on its lead, and the remaining parts stop (node.stop).

import (
	"net"
	"slices"
	"sync"
	"time"

	"github.com/goddard-mq/goddard/internal/observe/events"
)

// moveTime limits how long the requests in progress at the listeners and the gRPC endpoint may take, if their clients
// can move to another server. It comes in addition to finishTime. It is longer, because these requests are relayed to
// brokers, and may have to wait for an election.
const moveTime = 2 * time.Second

// listenerHold is how long a stopping listener waits for the next requests of classic clients, to answer them with GO_AWAY
// or to hold back their responses. Those clients do not repeat an ordered send that crosses the end of the connection. The
// time is well below their send timeout of 3 s, and below the part of moveTime in which the listener still relays requests.
const listenerHold = 800 * time.Millisecond

// DrainSettings holds the settings for a planned stop of a process.
type DrainSettings struct {
	Time time.Duration `rmq:"drainTimeSeconds,s,min=0,max=3600,fixed"`
}

// DefaultDrainSettings returns the defaults for a process that usually runs behind a load balancer.
func DefaultDrainSettings() *DrainSettings { return &DrainSettings{Time: 10 * time.Second} }

// UsuallyBalanced reports whether operators usually put a process with this configuration behind a load balancer. That
// applies to a server with extra ports for clients (Config.Listeners), and to a gRPC endpoint without a broker.
//
// By default, such a process drains at every planned stop. Other processes have a DrainTime only if drainTimeSeconds is
// set.
func (c *Config) UsuallyBalanced() bool {
	return len(c.Listeners) > 0 || (c.Proxy != nil && c.Broker == nil)
}

// drain performs steps 1 to 3. It returns at once if there is nothing to wait for. The masters then hand over their
// roles when they are stopped. If a part fails, drain does not wait for the rest of Config.DrainTime.
func (n *node) drain() {
	n.health.stopping.Store(true)
	// A drain helps only if clients can move, and the clients of a single server cannot. So a server without a
	// DrainTime drains only if both of these conditions hold:
	//   - RocketMQ's remoting clients are connected directly to one of its masters (HasSlowClients).
	//   - Another broker takes over from that master. The broker's method Drain checks this.
	if n.cfg.DrainTime == 0 && !slices.ContainsFunc(n.brokers, (*brokerPart).HasSlowClients) {
		return
	}
	n.log.Info("draining before the stop; a second signal stops the server at once",
		"drain_time", n.cfg.DrainTime, events.Server.Attr())
	var brokers sync.WaitGroup
	defer brokers.Wait()
	for _, b := range n.brokers {
		brokers.Go(b.Drain)
	}
	select {
	case <-time.After(n.cfg.DrainTime):
	case <-n.failed:
	}
}

// startEntrance runs a role through which clients use the whole cluster. All such roles stop together, because the
// listeners accept connections for the gRPC endpoint: a gRPC client that has got GOAWAY must find their ports closed.
func (n *node) startEntrance(name string, r role, listeners ...net.Listener) {
	if len(n.entrances) == 0 {
		n.stopFuncs = append(n.stopFuncs, n.stopEntrances)
	}
	n.entrances = append(n.entrances, n.run(name, r, listeners...))
}

// stopEntrances performs step 4.
func (n *node) stopEntrances() error {
	if n.controller == nil && !n.cfg.UsuallyBalanced() {
		return n.stopParts(n.entrances...) // a single server stops within finishTime
	}
	n.leaveParts(n.entrances)
	return shutdownParts(n.entrances, moveTime)
}
