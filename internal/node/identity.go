// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package node

import (
	"net"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"

	"github.com/goddard-mq/goddard/internal/access/router"
	"github.com/goddard-mq/goddard/internal/controller"
	"github.com/goddard-mq/goddard/internal/transport/identity"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// self is what a server needs to tell others who it is, and to check who they are.
type self struct {
	controller atomic.Pointer[controller.Controller] // node.controller, for other goroutines
	checker    *identity.Checker
	kafka      atomic.Pointer[string] // the address that the Kafka endpoint advertises; nil while there is none
}

// signAsServer signs a request if the server has credentials. It must not be called before openAccess; until then, no members are known.
func (n *node) signAsServer(req *remoting.Command) *remoting.Command {
	if sign := n.signedWire().Sign; sign != nil {
		return sign(req)
	}
	return req
}

// checkConnections makes all later connections to other servers check whom they have reached.
func (n *node) checkConnections() {
	c := &identity.Checker{Logger: n.log, Lookup: n.key.Lookup, Sign: n.signAsServer, Members: func() []identity.Member {
		if c := n.self.controller.Load(); c != nil {
			return c.Members()
		}
		return nil
	}}
	n.self.checker = c
	n.key.SetChecker(c)
	n.background("check of host names", c.Run)
	n.background("cluster key", n.key.Follow)
}

// identity describes this server.
func (n *node) identity() *protocol.ServerIdentity {
	id := &protocol.ServerIdentity{ID: strconv.FormatInt(n.ownID, 36)}
	var hosts []string
	if c := n.self.controller.Load(); c != nil {
		var addr string
		addr, id.Joining = c.OwnAddr()
		if host, _, err := net.SplitHostPort(addr); err == nil {
			hosts = append(hosts, host)
		}
	}
	for _, b := range n.local.all() {
		hosts = append(hosts, b.Config().Identity.IP)
	}
	id.Hosts = strings.Join(slices.Compact(hosts), ";")
	if addr := n.self.kafka.Load(); addr != nil && !n.health.stopping.Load() {
		id.Kafka = *addr
	}
	times := n.clock.Read()
	if id.MachineTime = times.Machine.UnixMicro(); !times.Agreed.IsZero() {
		id.AgreedTime = times.Agreed.UnixMicro()
	}
	return id
}

// identityRoutes returns the routes of GET_SERVER_IDENTITY and DECLARE_ORIGIN, for all ports.
func (n *node) identityRoutes() []router.Route {
	return []router.Route{n.keyedGate().OriginRoute(), {
		Code: protocol.GetServerIdentity, Name: "GET_SERVER_IDENTITY", Access: router.Get.On(router.Cluster),
		Handle: func(*remoting.Exchange) (*remoting.Command, error) {
			id := n.identity()
			if c := n.self.controller.Load(); c != nil {
				id.LinkReport = c.LinkReport(n.cfg.Broker != nil && len(n.health.notServing()) == 0)
			}
			return &remoting.Command{Header: header.Of(id)}, nil
		},
	}}
}
