// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package node

import (
	"context"
	"crypto/tls"
	"log/slog"
	"net"
	"path/filepath"
	"slices"
	"time"

	"github.com/goddard-mq/goddard/internal/access/router"
	"github.com/goddard-mq/goddard/internal/broker/brokerconfig"
	"github.com/goddard-mq/goddard/internal/controller"
	"github.com/goddard-mq/goddard/internal/disk/vfs"
	"github.com/goddard-mq/goddard/internal/environ"
	"github.com/goddard-mq/goddard/internal/node/stray"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/transport/tlsconfig"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// InCluster reports whether a server with this controller directory belongs to a cluster.
func InCluster(dir string) bool { return controller.IsMember(vfs.OS, dir) }

// RecoveredBroker is a broker that the controllers of a recovered cluster know.
type RecoveredBroker struct {
	Group  string
	ID     int64
	Addr   string
	InSync bool
}

// UncertainGroups returns the broker groups whose in-sync replicas may lack acknowledged messages after RecoverCluster.
// It must be called before that.
func UncertainGroups(env environ.Env, dir string) (names []string, err error) {
	state, err := controller.LastKnown(env.PrivateFS(), dir)
	if err != nil {
		return nil, err
	}
	for _, g := range state.Groups {
		if g.InSyncMayLack() {
			names = append(names, g.Name)
		}
	}
	return names, nil
}

// RecoverCluster makes the controller with this directory the only one of its cluster, see controller.Recover. It returns the controller's
// address, and the brokers. secure is for asking the other servers whether they run, and may be nil.
func RecoverCluster(ctx context.Context, env environ.Env, dir string, secure *tls.Config) (addr string, brokers []RecoveredBroker, err error) {
	client := remoting.NewClient(nil, tlsconfig.DialerOver(env.Dial, secure), remoting.DefaultConfig())
	defer func() { _ = client.Close() }()
	state, err := controller.Recover(env.PrivateFS(), dir, func(addr, self string) bool { return controller.RunsWith(ctx, client, addr, self) })
	if err != nil {
		return "", nil, err
	}
	for _, g := range state.Groups {
		for _, r := range g.Replicas {
			brokers = append(brokers, RecoveredBroker{g.Name, r.ID, r.Addr, g.IsInSync(r.ID)})
		}
	}
	return state.Nodes[0].Addr, brokers, nil
}

// canGrow reports whether this process is a single server, which becomes the first server of a cluster when another one joins.
func (n *node) canGrow() bool {
	b := n.cfg.Broker
	return n.cfg.Cluster == nil && n.cfg.ControllerDir != "" && n.cfg.NameServer != nil && b != nil && len(b.Names.Addrs) == 0 && b.Identity.Role != brokerconfig.Slave
}

// startStrayDetector lets a single server notice that it has the address of a member of a cluster.
func (n *node) startStrayDetector() {
	n.stray = stray.New(stray.Deps{
		Logger: n.log,
		ServersAt: func(ctx context.Context, addr string) ([]string, error) {
			client := remoting.NewClient(nil, n.key.Dial, n.signedWire())
			defer func() { _ = client.Close() }()
			return controller.ServersAt(ctx, client, addr)
		},
		IsSelf: func(ctx context.Context, addr string) bool {
			return n.self.controller.Load() == nil && n.reachesItself(ctx, addr)
		},
	})
	n.background("check for a former cluster", n.stray.Run)
}

// growRoutes returns placeholders for the controller's routes, for a server that starts alone. Such a server starts its
// controller only when a second server asks to join.
//
// The controller receives its requests through the name server's port, and a running name server cannot add handlers.
// So the name server starts with the placeholders, which look up the real handlers in n.controllerHandlers.
func (n *node) growRoutes() []router.Route {
	routes := new(controller.Controller).Routes() // the handlers are not used
	for i := range routes {
		code := routes[i].Code
		routes[i].Handle = func(x *remoting.Exchange) (*remoting.Command, error) {
			if handlers := n.controllerHandlers.Load(); handlers != nil {
				return (*handlers)[code](x)
			}
			switch code {
			case protocol.BrokerHeartbeat:
				return &remoting.Command{}, nil // to the name server
			case protocol.ControllerJoin:
				return n.joinRequest(x)
			case protocol.ControllerRaftMessage:
				var q protocol.ControllerRaftHeader
				if header.Decode(x.Request.Fields, &q) == nil {
					n.stray.CalledBy(q.FromAddr)
				}
			}
			return nil, protocol.Errorf(protocol.RequestCodeNotSupported, " request type %d not supported", code)
		}
	}
	return routes
}

// joinRequest handles the first request to join: this server becomes a cluster. The other one asks again.
func (n *node) joinRequest(x *remoting.Exchange) (*remoting.Command, error) {
	var q protocol.ControllerJoinRequest
	if err := header.Decode(x.Request.Fields, &q); err != nil {
		return nil, err
	}
	if q.Check {
		n.stray.CalledBy(q.Addr)
		return &remoting.Command{Header: header.Of(&protocol.ControllerJoinResponse{NodeID: n.ownID, Joined: true})}, nil
	}
	if err := q.CheckAccess(n.users.Guard().Mode()); err != nil {
		return nil, err
	}
	if refusal := n.stray.Refusal(); refusal != nil {
		return nil, refusal // The other server is looking for the existing cluster.
	}
	if host, port, err := net.SplitHostPort(q.ToAddr); err != nil || host == "" || port == "" {
		return nil, protocol.Errorf(protocol.ControllerInvalidRequest, "toAddress %q is not HOST:PORT", q.ToAddr)
	}
	select {
	case n.joinRequests <- q:
	default: // it has begun
	}
	return nil, protocol.Errorf(protocol.ServiceNotAvailable, "this server is becoming the first one of a cluster, ask again")
}

// reachesItself reports whether an address leads to this server. The other server may use one that works only there, and all members of
// the cluster would get it.
func (n *node) reachesItself(ctx context.Context, addr string) bool {
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	client := remoting.NewClient(nil, n.key.Dial, n.signedWire())
	defer func() { _ = client.Close() }()
	resp, err := client.Call(ctx, addr, &remoting.Command{Code: protocol.ControllerJoin, Header: header.Of(&protocol.ControllerJoinRequest{NodeID: n.ownID, Check: true})})
	var h protocol.ControllerJoinResponse
	return err == nil && resp.Code == protocol.Success && header.Decode(resp.Fields, &h) == nil && h.NodeID == n.ownID
}

func (n *node) checkJoining(ctx context.Context, q *protocol.ControllerJoinRequest) error {
	client := remoting.NewClient(nil, n.key.Dial, n.signedWire())
	defer func() { _ = client.Close() }()
	return controller.CheckJoining(ctx, client, q)
}

// becomeCluster starts a controller and makes the broker the master of a group. q is the request of the server that wants to join.
func (n *node) becomeCluster(ctx context.Context, q protocol.ControllerJoinRequest) {
	if n.controller != nil {
		return // a second request, which came before the first one was handled
	}
	if err := n.checkJoining(ctx, &q); err != nil {
		n.joinFailures.Failed(n.log, slog.LevelWarn, "request to join refused", "err", err)
		return
	}
	addr := q.ToAddr
	if !n.reachesItself(ctx, addr) {
		n.joinFailures.Failed(n.log, slog.LevelWarn,
			"another server wants to join, but this one does not reach itself at the address that the other one uses: "+
				"use one that works on all machines", "addr", addr)
		return
	}
	b := n.cfg.Broker
	c, err := controller.New(controller.Config{
		FS: n.protect(n.cfg.Env.PrivateFS(), n.cfg.ControllerDir), Dir: n.cfg.ControllerDir, Addr: addr, NameServer: true, NewID: uint64(n.ownID), Cluster: b.Identity.Cluster, Group: b.Identity.Name, Groups: 1, HasData: true,
		Replicas: int(q.Replicas), PlacedGroups: 1, Report: n.serverReport(b.Identity.Name),
		Key: n.key, Gate: n.gate(), Changed: n.controllerChanged, Logger: n.log, Metrics: n.registry,
	})
	if err != nil {
		n.joinFailures.Failed(n.log, slog.LevelError, "another server cannot join, because the controller of this one does not start", "err", err)
		return
	}
	n.log.Info("another server wants to join: this one becomes the first server of a cluster", "addr", addr)
	n.controller, n.cfg.Cluster = c, &ClusterConfig{Dir: filepath.Clean(n.cfg.ControllerDir), Named: true}
	n.followMetadata(c)
	n.self.controller.Store(c)
	p := n.run(RoleController, controllerRole{c})
	// Stop the controller after the broker, which needs it to resign.
	n.stopFuncs = slices.Insert(n.stopFuncs, 0, func() error { return n.stopParts(p) })
	info, err := c.WaitJoined(ctx)
	if err != nil {
		return // the node stops
	}
	n.health.ask(RoleController, c.Unready)
	n.nameServer.SetMasters(c.Masters)
	n.watchContact(c)
	n.warnWithoutKey()
	handlers := map[int32]router.HandlerFunc{}
	for _, r := range c.Routes() {
		handlers[r.Code] = r.Handle
	}
	n.controllerHandlers.Store(&handlers)
	n.brokers[0].JoinGroup(info.NameServers, info.Controllers, info.ID)
}
