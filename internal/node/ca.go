// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package node

// This file connects the cluster's CA (package ca) with the ports, and serves GET_CA (907400) and CHANGE_CA (907401),
// which only Goddard has.

import (
	"context"
	"encoding/json"
	"errors"
	"os"
	"slices"

	"github.com/goddard-mq/goddard/internal/access/plainlogin"
	"github.com/goddard-mq/goddard/internal/access/router"
	"github.com/goddard-mq/goddard/internal/cluster/ca"
	"github.com/goddard-mq/goddard/internal/cluster/dataformat"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/transport/tlsconfig"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// openCA lets the ports use the CA in this server's copy of the metadata. It is called before any port is served.
func (n *node) openCA() {
	fixed := n.cfg.configuredHosts()
	n.ca = ca.New(ca.Deps{Metadata: n.metadata, Now: n.now, Logger: n.log, Format: n.clusterFormat, Hosts: func() []string {
		hosts := slices.Concat(fixed, n.advertised())
		if c := n.self.controller.Load(); c != nil {
			addr, _ := c.OwnAddr()
			hosts = append(hosts, addr)
		}
		return hosts
	}})
	n.tls.SetIssuer(n.ca)
	n.plainLogins = plainlogin.New(n.tls, n.ca, n.log)
	if n.cfg.requiresKey() && (n.cfg.Cluster != nil || n.canGrow()) {
		n.background("CA", func(ctx context.Context) error {
			n.ca.Run(ctx, n.mayCreateCA)
			return nil
		})
	}
}

// clusterFormat returns the data format up to which the upgrade of the cluster is finished, or 0 without a cluster.
func (n *node) clusterFormat() int {
	if c := n.self.controller.Load(); c != nil {
		return c.Info().Format
	}
	return 0
}

// requiresKey reports whether only servers with the cluster key can join, and so get the private key of the CA.
func (c *Config) requiresKey() bool { return c.ClusterKey.File != "" && !c.ClusterKey.Optional }

// configuredHosts returns the names of this server that are known at its start. It has all of --join, because a server
// cannot always tell which of them is its own, for example while DNS is down.
func (c *Config) configuredHosts() []string {
	machine, _ := os.Hostname() // An empty name is left out.
	hosts := append(c.TLS.Settings.ExtraNames(), machine)
	if cluster := c.Cluster; cluster != nil {
		hosts = slices.Concat(hosts, cluster.Join, []string{cluster.Advertise})
	}
	if b := c.Broker; b != nil {
		hosts = append(hosts, b.Identity.IP, b.Identity.ClientAddr())
	}
	if c.Kafka != nil {
		hosts = append(hosts, c.Kafka.Advertise)
	}
	return hosts
}

// advertised returns the addresses that clients get from this server now.
func (n *node) advertised() (addrs []string) {
	for _, b := range n.local.all() {
		addrs = append(addrs, b.Config().Identity.ClientAddr())
	}
	for _, l := range n.ports.listeners {
		addrs = append(addrs, l.Info().Advertised)
	}
	return addrs
}

// mayCreateCA reports whether this server creates the CA if there is none. Only the leader does. In a restored cluster,
// that is the server with the backup, which has imported the restored CA before it changes the metadata.
func (n *node) mayCreateCA() bool {
	c := n.self.controller.Load()
	return c != nil && c.Mirror().Leads && !c.Mirror().Follows() && c.Info().Format >= dataformat.Full
}

// whyNoCA returns the reason for which this server knows no CA.
func (n *node) whyNoCA() string {
	switch c := n.self.controller.Load(); {
	case c == nil:
		return "this server runs without --join"
	case c.Mirror().Follows():
		return "a mirror has the CA of its source, and has not received one"
	case !n.cfg.requiresKey():
		return "it needs --cluster-key-file at all servers, without --cluster-key-optional"
	case c.Info().ID != "" && c.Info().Format < dataformat.Full:
		return "it gets one after 'goddard cluster upgrade finish'"
	}
	return "it gets one as soon as most of its servers have started"
}

// caRoutes returns the routes of the name server for the CA.
func (n *node) caRoutes() []router.Route {
	return []router.Route{
		{Code: protocol.GetCA, Name: "get CA", Access: router.Known.On(router.Cluster), Handle: n.describeCA},
		{
			Code:   protocol.ChangeCA,
			Name:   "change CA",
			Access: router.Internal.On(router.Cluster),
			Handle: n.changeCA,
			Pool:   router.NewPool(router.PoolConfig{Name: "ca", Capacity: 10}),
		},
	}
}

func (n *node) describeCA(*remoting.Exchange) (*remoting.Command, error) {
	status := protocol.CAStatus{
		Authorities:    n.ca.Public(),
		OwnCertificate: n.tls.HasOwnCertificate(),
		NoTLS:          n.tls.Mode() == tlsconfig.Disabled,
	}
	if len(status.Authorities) == 0 {
		status.Missing = n.whyNoCA()
	}
	body, err := json.Marshal(status)
	return &remoting.Command{Body: body}, err
}

func (n *node) changeCA(x *remoting.Exchange) (*remoting.Command, error) {
	var h protocol.ChangeCAHeader
	err := header.Decode(x.Request.Fields, &h)
	switch {
	case err != nil:
		return nil, err
	case n.mirror.Follows():
		return nil, protocol.Errorf(protocol.IllegalOperation, "a mirror has the CA of its source: replace it there")
	case h.Action == protocol.BeginCA:
		err = n.ca.Begin(x.Context())
	case h.Action == protocol.FinishCA:
		err = n.ca.Finish(x.Context(), h.Next)
	default:
		return nil, protocol.Errorf(protocol.InvalidParameter, "the action %.40q is unknown", h.Action)
	}
	switch {
	case errors.Is(err, ca.ErrNoCA):
		return nil, protocol.Errorf(protocol.IllegalOperation, "%v: %s", err, n.whyNoCA())
	case errors.Is(err, ca.ErrNotNext):
		return nil, protocol.Errorf(protocol.IllegalOperation, "%v", err)
	case err != nil:
		return nil, protocol.Errorf(protocol.ServiceNotAvailable, "%v", err)
	}
	return n.describeCA(x)
}
