// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package node

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"net"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/goddard-mq/goddard/internal/broker"
	"github.com/goddard-mq/goddard/internal/broker/mirror"
	"github.com/goddard-mq/goddard/internal/config"
	"github.com/goddard-mq/goddard/internal/controller"
	"github.com/goddard-mq/goddard/internal/node/oldsite"
	"github.com/goddard-mq/goddard/internal/node/siterole"
	"github.com/goddard-mq/goddard/internal/observe/faultlog"
	"github.com/goddard-mq/goddard/internal/sleep"
	"github.com/goddard-mq/goddard/internal/transport/clusterkey"
	"github.com/goddard-mq/goddard/internal/transport/signing"
	"github.com/goddard-mq/goddard/internal/transport/tlsconfig"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// MirrorConfig makes a new cluster the mirror of another one. It needs Config.Cluster, also for a single server.
type MirrorConfig struct {
	NameServers []string // HOST:PORT, of the source
	Credentials signing.Credentials
	TLS         *tls.Config // nil: plain connections
	KeyFile     string      // with the cluster key of a Goddard source, which replaces TLS; "": none
	Demote      string      // id of a promoted site that becomes a mirror again although it has served since, see package siterole
}

// mirrorSite is the server as a part of a mirror.
type mirrorSite struct {
	remote     *mirror.Remote                        // nil without Config.Mirror
	watch      *siterole.Watch                       // likewise. It is set before controller
	controller atomic.Pointer[controller.Controller] // nil unless the cluster is a mirror, or was one
	fault      atomic.Pointer[error]                 // see protocol.MirrorStatus
}

const (
	// sourcePause is the time between two searches for new groups, users and settings of the source.
	sourcePause = 2 * time.Second
	// mirrorIDs is the first broker id of the mirror's servers. No client pulls from such an id while there is a master.
	mirrorIDs = 1000
)

// openMirror prepares the connections to the source, before the data directory is used.
func (n *node) openMirror(ctx context.Context) error {
	if dir := n.cfg.ControllerDir; dir != "" {
		if err := oldsite.Resume(n.cfg.Env.FS(), filepath.Dir(dir)); err != nil {
			return err
		}
	}
	c := n.cfg.Mirror
	if c == nil {
		return nil
	}
	if n.cfg.Cluster == nil || n.cfg.Broker == nil || n.cfg.NameServer == nil {
		return errors.New("a mirror needs a name server, a controller and a broker in each server")
	}
	dial := tlsconfig.DialerOver(n.cfg.Env.Dial, c.TLS)
	if c.KeyFile != "" {
		key, err := clusterkey.Open(clusterkey.Config{File: c.KeyFile, Dialer: n.cfg.Env.Network, Logger: n.log})
		if err != nil {
			return errors.New(strings.Replace(err.Error(), "--cluster-key-file", "--mirror-key-file", 1))
		}
		dial = func(ctx context.Context, addr string) (net.Conn, error) {
			conn, err := key.Dial(ctx, addr)
			if clusterkey.IsMismatch(err) {
				err = fmt.Errorf("--mirror-key-file must have the cluster key of the source: %w", err)
			}
			return conn, err
		}
	}
	n.mirror.remote = mirror.Dial(c.NameServers, dial, c.Credentials)
	n.stops = append(n.stops, n.mirror.remote.Close)
	return n.checkMirrorDirectory(ctx)
}

// startMirror is called when the server belongs to a cluster. If that is a new mirror, it blocks until the first group of the source is known.
func (n *node) startMirror(ctx context.Context) error {
	switch view := n.controller.Mirror(); {
	case view.Mirror == nil && n.cfg.Mirror != nil:
		return errors.New("--mirror: this server belongs to a cluster that is no mirror. Start all servers of a new mirror with --mirror and empty data directories")
	case view.Mirror == nil, n.cfg.Broker == nil:
		return nil
	}
	if err := n.recordSite(); err != nil {
		return err
	}
	n.mirror.controller.Store(n.controller)
	n.registry.MustRegister(MirrorMetrics(n.mirrorStatus))
	if n.mirror.remote != nil {
		n.background("mirror", n.watchSource)
	}
	for len(n.controller.Mirror().Groups) == 0 {
		n.health.set(RoleBroker, cmp.Or(n.mirrorStatus().Fault, "waiting for the broker groups of the mirror's source"))
		if !sleep.For(ctx, 50*time.Millisecond) {
			return ctx.Err()
		}
	}
	n.cfg.Broker.Identity.Cluster = n.controller.Info().Cluster
	n.users.Guard().SetCluster(n.cfg.Broker.Identity.Cluster)
	return nil
}

// watchSource copies what belongs to no single group, while this server has the leader of the controllers.
func (n *node) watchSource(ctx context.Context) error {
	c := n.mirror.controller.Load()
	var failed faultlog.Fault
	defer n.mirror.fault.Store(nil)
	for view := c.Mirror(); view.Follows(); view = c.Mirror() {
		var err error
		pause := sourcePause / 10
		if view.Leads {
			round, cancel := context.WithTimeout(ctx, time.Minute)
			err, pause = errors.Join(n.findGroups(round, c), n.copyMetadata(round, c)), sourcePause
			cancel()
		}
		if n.mirror.fault.Store(&err); err != nil && ctx.Err() == nil {
			failed.FailedBecause(n.log, slog.LevelWarn, "the mirror may lack groups, users or settings of its source, retrying", err)
		}
		if !sleep.For(ctx, pause) {
			return nil
		}
	}
	n.log.Info("this cluster is promoted, so it copies nothing any more, and --mirror can be removed")
	return nil
}

// findGroups adds the groups of the source that the mirror lacks.
func (n *node) findGroups(ctx context.Context, c *controller.Controller) error {
	masters, err := n.mirror.remote.Masters(ctx)
	if err == nil && len(masters) == 0 {
		err = errors.New("the name servers of the source know no broker")
	}
	for _, name := range slices.Sorted(maps.Keys(masters)) {
		if g := c.Mirror().Group(name); g == nil || g.Forgotten {
			err = cmp.Or(err, n.addMirrored(ctx, c, name, masters[name]))
		}
	}
	for _, g := range c.Mirror().Copied() {
		if _, listed := masters[g.Name]; err == nil && !listed && g.Phase == protocol.MirrorFollowing {
			err = fmt.Errorf("the source has no broker of %s. If the group was removed for good, run 'goddard mirror forget %[1]s'", g.Name)
		}
	}
	return err
}

// checkLeftSource returns an error if the source lists a group. The name servers of a lost site list none.
func (n *node) checkLeftSource(ctx context.Context, group string) error {
	if n.mirror.remote == nil {
		return nil
	}
	masters, _ := n.mirror.remote.Masters(ctx)
	if _, listed := masters[group]; listed {
		return protocol.Errorf(protocol.IllegalOperation, "the source still has brokers of %s: drain the group there, and remove it first", group)
	}
	return nil
}

func (n *node) addMirrored(ctx context.Context, c *controller.Controller, name string, master mirror.Master) error {
	if master.Addr == "" {
		return fmt.Errorf("group %.200q of the source has no master", name)
	}
	settings, err := n.mirror.remote.Settings(ctx, master.Addr)
	if err != nil {
		return err
	}
	g := controller.MirroredGroup{Name: name, Cluster: master.Cluster, Settings: map[string]string{}}
	g.Phase = protocol.MirrorFollowing
	trial := broker.DefaultConfig()
	for _, key := range slices.Concat(mirror.RequiredSettings, mirror.InheritedSettings) {
		if value, ok := settings[key]; ok {
			if _, err := config.Set(&trial, key, value); err == nil {
				g.Settings[key] = value
			} else if slices.Contains(mirror.RequiredSettings, key) {
				return fmt.Errorf("group %.200q cannot be mirrored: %w", name, err)
			} else {
				n.log.Warn("the mirror does not take over a setting of its source", "group", name, "err", err)
			}
		}
	}
	return c.ChangeMirror(ctx, g)
}

// copyMetadata copies users and settings through the first group that reaches its source, until a group is promoted.
func (n *node) copyMetadata(ctx context.Context, c *controller.Controller) (err error) {
	for _, b := range n.mirroredBrokers() {
		if state := b.MirrorStatus().State; c.Mirror().Promoted() == 0 && (state == protocol.MirrorFollowing || state == protocol.MirrorCopying) {
			return b.Mirror().CopyMetadata(ctx, n.metadata, n.cfg.Access != nil)
		}
	}
	return nil // the groups report why
}

func (n *node) mirroredBrokers() (brokers []*broker.Broker) {
	for _, s := range n.local.all() {
		if b := s.Broker(); b.Mirror() != nil {
			brokers = append(brokers, b)
		}
	}
	return brokers
}

// mirrorFor returns broker.Deps.Mirror, and puts the settings of the source into cfg.
func (n *node) mirrorFor(cfg *broker.Config) (*mirror.Site, error) {
	c, name := n.mirror.controller.Load(), cfg.Identity.Name
	if c == nil {
		return nil, nil
	}
	g := c.Mirror().Group(name)
	if g == nil { // added after the promotion
		cfg.Identity.Cluster = c.Info().Cluster
		return nil, nil
	}
	cfg.Identity.Cluster = g.Cluster
	return &mirror.Site{Settings: g.Settings, ID: c.Mirror().Site, Remote: n.mirror.remote, Standing: func() mirror.Standing {
		view := c.Mirror()
		s := mirror.Standing{MirrorDecision: cmp.Or(view.Group(name), g).MirrorDecision, BrokerID: protocol.MasterID}
		if !view.Leads {
			s.BrokerID = mirrorIDs + int64(view.Number)
		}
		return s
	}}, setRequired(cfg, g.Settings)
}

// setRequired gives a broker those settings of the source without which its log cannot be read.
func setRequired(cfg *broker.Config, settings map[string]string) error {
	for key, value := range settings {
		if slices.Contains(mirror.RequiredSettings, key) {
			if _, err := config.Set(cfg, key, value); err != nil {
				return fmt.Errorf("take over a setting of the mirror's source: %w", err)
			}
		}
	}
	return nil
}
