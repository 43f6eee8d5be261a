// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package node

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"

	"github.com/goddard-mq/goddard/internal/broker"
	"github.com/goddard-mq/goddard/internal/config"
	"github.com/goddard-mq/goddard/internal/controller"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// ClusterConfig makes the process a server of a cluster, with a controller. Brokers get their settings from the cluster.
type ClusterConfig struct {
	Join   []string // HOST:PORT of all servers of a new cluster, or of some of an existing one
	Dir    string   // of the controller's files
	Listen string   // HOST:PORT of the controller; "": the port of the name server
	// Advertise is the host at which other servers reach this one, "" to find it.
	Advertise string
	// Named is whether brokerName was set. Otherwise, the broker belongs to the first group of the cluster.
	Named bool
	// Groups is the number of broker groups of each server. A cluster that has fewer gets more. 0: as many as the cluster has.
	// With placement it is the number of groups of a new cluster.
	Groups int
	// Replicas is the number of servers of each group in a new cluster; 0: every server has every group.
	Replicas int
	// NoReplicasChosen is true if no flag has set Replicas. A new cluster of more than three such servers gets three.
	NoReplicasChosen bool
}

// defaultGroup is the name of the broker group of a new cluster without a setting.
const defaultGroup = "broker-a"

// MaxGroups is the highest number of broker groups of a server.
const MaxGroups = controller.MaxGroups

// defaultGroups is the number of broker groups of a new cluster without a setting. With one group, RocketMQ's producers cannot send for up
// to 30 s after the machine of its master has died: until they query the route again, they need another broker name.
const defaultGroups = 3

// newController opens the controller's files.
func (n *node) newController() (*controller.Controller, error) {
	n.joinOnlyItself()
	c := n.cfg.Cluster
	cfg := controller.Config{FS: n.protect(n.cfg.Env.PrivateFS(), c.Dir), Dir: c.Dir, Join: c.Join, Key: n.key, Gate: n.gate(), Memory: n.cfg.Memory, Logger: n.log, Changed: n.controllerChanged, Group: defaultGroup, Cluster: broker.DefaultConfig().Identity.Cluster}
	cfg.AccessUndecided = n.cfg.Access == nil && !n.cfg.AccessDeclined
	cfg.Stopping = n.health.stopping.Load
	host, port := "", int32(0)
	if s := n.cfg.NameServer; c.Listen == "" {
		cfg.NameServer = true
		host, port = s.Listen.Bind, s.Listen.Port
	} else {
		host, _, _ = net.SplitHostPort(c.Listen)
		port = portOf(n.ports.controller)
	}
	if host = cmp.Or(c.Advertise, host); isUnspecified(host) {
		host = ""
	}
	cfg.Addr = hostPort(host, port)
	if b := n.cfg.Broker; b != nil {
		cfg.Cluster, cfg.HasData, cfg.Groups = b.Identity.Cluster, hasLog(cfg.FS, logDirs(b, "")), cmp.Or(c.Groups, defaultGroups)
		if c.Named || cfg.HasData {
			cfg.Group = firstGroupOf(cfg.FS, b, c.Named)
		}
		if n.restored = restoredGroup(cfg.FS, b); n.restored != "" {
			cfg.Restored, cfg.HasData, cfg.Group = true, true, n.restored
		}
		if cfg.Stored = furtherGroupsToRun(cfg.FS, b); cfg.HasData {
			cfg.Stored = append(cfg.Stored, cfg.Group)
		}
		cfg.Brought = n.cfg.broughtStores()
		cfg.FirstEntries = n.cfg.firstEntries()
		if n.cfg.requiresKey() {
			authority, err := n.ca.FirstEntries()
			if err != nil {
				return nil, fmt.Errorf("create the cluster's CA: %w", err)
			}
			cfg.FirstEntries = append(cfg.FirstEntries, authority...)
		}
		cfg.Replicas, cfg.PlacedGroups, cfg.Report = c.Replicas, c.Groups, n.serverReport(protocol.AnyGroup)
		cfg.NoReplicasChosen = c.NoReplicasChosen && !c.Named
		if c.Named {
			cfg.Report.Group = b.Identity.Name
		}
	}
	cfg.Metrics, cfg.Mirror = n.registry, n.cfg.Mirror != nil
	made, err := controller.New(cfg)
	if err != nil {
		return nil, fmt.Errorf("start the controller: %w", err)
	}
	n.followMetadata(made)
	n.self.controller.Store(made)
	n.ownID, n.memberAtStart = int64(made.ID()), made.Member()
	return made, nil
}

// startController serves the controller, and waits until this server belongs to a cluster. The controller
// may have a port of its own.
func (n *node) startController(ctx context.Context) error {
	if n.controller == nil {
		return nil
	}
	if n.ports.controller != nil {
		n.start(RoleController, controller.NewServer(n.controller, append(n.identityRoutes(), n.diagnostics.Routes()...)...), n.ports.controller)
	} else {
		n.start(RoleController, controllerRole{n.controller})
	}
	n.health.set(RoleController, "looking for the other servers of the cluster: "+strings.Join(n.cfg.Cluster.Join, ", "))
	waiting, cancel := context.WithCancel(ctx)
	defer cancel()
	go func() {
		select {
		case <-n.failed:
			cancel()
		case <-waiting.Done():
		}
	}()
	if _, err := n.controller.WaitJoined(waiting); err != nil {
		select {
		case <-ctx.Done():
			return err
		case <-n.failed: // the error of the part that has failed is stored now
			return nil
		}
	}
	n.health.ask(RoleController, n.controller.Unready)
	n.warnWithoutKey()
	if err := n.startMirror(waiting); err != nil {
		return err
	}
	n.awaitMetadata(ctx)
	if b := n.cfg.Broker; b != nil {
		n.useCluster(b, n.controller.Info())
	}
	return nil
}

// warnWithoutKey logs a warning if other machines can join the cluster without a key.
func (n *node) warnWithoutKey() {
	if _, open := n.cfg.NetworkHost(); open && !n.key.Shared() {
		n.log.Warn("everybody who reaches the ports of this cluster can join it, and copy or delete all messages: start all servers with a --cluster-key-file")
	}
}

// useCluster fills the settings of the broker that the cluster determines.
func (n *node) useCluster(b *broker.Config, info controller.Info) {
	switch {
	case info.OwnGroup:
		b.Identity.Name = n.restored
		n.log.Warn("the cluster does not have the restored group, so this server runs it alone: servers that join with its brokerName become its replicas", "group", n.restored)
	case !n.cfg.Cluster.Named:
		b.Identity.Name = info.Groups[0]
	}
	b.Names.Addrs, b.Replication.Controllers = n.serversOf(info)
	b.Replication.ControllerCluster = info.ID
	n.local.cluster.Store(new(b.Names.Addrs))
}

// serversOf returns the name servers and controllers of the cluster.
func (n *node) serversOf(info controller.Info) (nameServers, controllers []string) {
	known := n.cfg.Cluster.Join
	if n.memberAtStart || len(info.Controllers) >= len(known) {
		return info.NameServers, info.Controllers
	}
	add := func(addrs []string) []string { // the others are joining at this moment
		addrs = slices.Concat(addrs, known)
		slices.Sort(addrs)
		return slices.Compact(addrs)
	}
	return add(info.NameServers), add(info.Controllers)
}

// controllerChanged implements controller.Config.Changed. A new voter expects heartbeats at once, so that change does not
// wait for the goroutine that applies the others.
func (n *node) controllerChanged() {
	if c := n.self.controller.Load(); c != nil {
		n.shared.heartbeats.Omit(c.Bystanders())
	}
	n.clusterChanged()
}

// clusterChanged is called when servers have joined or left the cluster, or groups have moved.
func (n *node) clusterChanged() {
	select {
	case n.clusterChanges <- struct{}{}:
	default:
	}
}

// changeMembers passes the addresses of name servers and controllers to the brokers.
func (n *node) changeMembers() {
	nameServers, controllers := n.serversOf(n.controller.Info())
	n.local.cluster.Store(&nameServers)
	if c := n.console.Load(); c != nil && len(n.cfg.Console.NameServers) == 0 {
		c.SetNameServers(nameServers)
	}
	for _, b := range n.brokers {
		n.changeRole(b.part.name, []config.KV{
			{Key: "namesrvAddr", Value: strings.Join(nameServers, ";")}, {Key: "controllerAddr", Value: strings.Join(controllers, ";")},
		})
	}
}

// controllerRole is a controller that is served by the name server in the same process.
type controllerRole struct{ *controller.Controller }

// Serve is never called: there is no listener.
func (controllerRole) Serve(net.Listener) error { return errors.ErrUnsupported }
