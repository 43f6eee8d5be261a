// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package node

import (
	"cmp"
	"net"

	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Addresses holds the HOST:PORT on which each part of a node listens. The address of a part that does not run is "".
type Addresses struct {
	NameServer string
	// Controller is the address of the controller's own port. It is "" if no controller runs, or if the controller
	// shares the port of the name server.
	Controller string
	Broker     string
	// Fast is the address of the broker's second port, which RocketMQ calls the VIP channel. Its number is the main
	// port minus 2. Old clients send all requests except pulls to this port.
	Fast string
	HTTP string
	// GRPC is the address of the gRPC port. If that port could not be opened, GRPC is the address of the name server,
	// whose port serves gRPC too.
	GRPC string
	// Kafka is the address of the Kafka port, and KafkaAdvertised the address that its clients are told to connect to.
	Kafka, KafkaAdvertised string
	// Further holds the addresses of additional brokers, each as "NAME at HOST:PORT". A server in a cluster can run
	// brokers of several broker groups. The field Broker holds the address of at most one of them, usually broker-a,
	// and Further holds the rest.
	Further     []string
	Groups      []string // the names of the broker groups on this server
	Advertised  string   // the address of the broker that name servers give to clients
	NameServers []string // the name servers at which the broker registers
	TLS         string   // describes whether the ports accept or require TLS
	Listeners   []protocol.ListenerInfo
	HTTPS       bool // browsers on other machines need TLS
	// ConsolePassword is the password of the console user "admin". It is set only if the password was generated at this
	// start.
	ConsolePassword string
}

func (n *node) addresses() Addresses {
	a := Addresses{GRPC: n.grpcAddress(), TLS: n.tls.String(), HTTPS: n.browsersNeedTLS()}
	if c := n.cfg.NameServer; c != nil {
		a.NameServer = hostPort(c.Listen.Bind, c.Listen.Port)
	}
	for _, l := range n.ports.listeners {
		a.Listeners = append(a.Listeners, l.Info())
	}
	if n.ports.controller != nil {
		host, _, _ := net.SplitHostPort(n.cfg.Cluster.Listen)
		a.Controller = hostPort(host, portOf(n.ports.controller))
	}
	if c := n.cfg.Broker; c != nil {
		a.NameServers = c.Names.Addrs
		for _, b := range n.brokers {
			own := b.Config().Identity
			a.Groups = append(a.Groups, b.group)
			a.Advertised = cmp.Or(a.Advertised, own.ClientAddr())
			if b.own != nil {
				a.Further = append(a.Further, own.Name+" at "+hostPort(own.Bind, own.Port))
				continue
			}
			a.Broker = hostPort(own.Bind, own.Port)
			if n.ports.broker.fast != nil {
				a.Fast = hostPort(own.Bind, portOf(n.ports.broker.fast))
			}
		}
	}
	if addr := n.self.kafka.Load(); addr != nil {
		host, _, _ := net.SplitHostPort(n.cfg.Kafka.Listen)
		a.Kafka, a.KafkaAdvertised = hostPort(host, portOf(n.ports.kafka)), *addr
	}
	if n.ports.http != nil {
		host, _, _ := net.SplitHostPort(n.cfg.HTTP)
		a.HTTP = hostPort(host, portOf(n.ports.http))
	}
	if c := n.console.Load(); c != nil {
		a.ConsolePassword = c.FirstPassword()
	}
	return a
}
