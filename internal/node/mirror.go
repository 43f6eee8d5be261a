// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package node

import (
	"cmp"
	"context"
	"errors"
	"path/filepath"
	"time"

	"github.com/goddard-mq/goddard/internal/broker/replica/replication"
	"github.com/goddard-mq/goddard/internal/nameserver"
	"github.com/goddard-mq/goddard/internal/node/mirrorsite"
	"github.com/goddard-mq/goddard/internal/node/oldsite"
	"github.com/goddard-mq/goddard/internal/sleep"
)

// openMirror prepares the connections to the source, before the data directory is used.
func (n *node) openMirror(ctx context.Context) error {
	if dir := n.cfg.ControllerDir; dir != "" {
		if err := oldsite.Resume(n.cfg.Env.FS(), filepath.Dir(dir)); err != nil {
			return err
		}
	}
	if n.cfg.Mirror != nil && (n.cfg.Cluster == nil || n.cfg.Broker == nil || n.cfg.NameServer == nil) {
		return errors.New("a mirror needs a name server, a controller and a broker in each server")
	}
	deps := mirrorsite.Deps{
		Env: n.cfg.Env, Logger: n.log, Key: n.key, Dir: n.cfg.ControllerDir, Access: n.cfg.Access != nil,
		Brokers: n.local.all, Reach: n.local.reach, Wire: n.signedWire, Background: n.background,
	}
	if c := n.cfg.Cluster; c != nil {
		deps.Dir, deps.Join = c.Dir, c.Join
	}
	if err := n.mirror.Open(n.cfg.Mirror, deps); err != nil || n.cfg.Mirror == nil {
		return err
	}
	n.stopFuncs = append(n.stopFuncs, n.mirror.Close)
	return n.mirror.CheckDirectory(ctx, n.oldSite())
}

// startMirror is called when the server belongs to a cluster. If that is a new mirror, it blocks until the first group of the source is known.
func (n *node) startMirror(ctx context.Context) error {
	switch view := n.controller.Mirror(); {
	case view.Mirror == nil && n.cfg.Mirror != nil:
		return errors.New("--mirror: this server belongs to a cluster that is no mirror. Start all servers of a new mirror with --mirror and empty data directories")
	case view.Mirror == nil, n.cfg.Broker == nil:
		return nil
	}
	if err := n.mirror.Start(n.controller, n.metadata); err != nil {
		return err
	}
	n.registry.MustRegister(mirrorsite.Metrics(n.mirror.Status))
	for len(n.controller.Mirror().Groups) == 0 {
		n.health.set(RoleBroker, cmp.Or(n.mirror.Status().Fault, "waiting for the broker groups of the mirror's source"))
		if !sleep.For(ctx, 50*time.Millisecond) {
			return ctx.Err()
		}
	}
	n.cfg.Broker.Identity.Cluster = n.controller.Info().Cluster
	n.users.Guard().SetCluster(n.cfg.Broker.Identity.Cluster)
	return nil
}

// oldSite describes the files that this server has from its time before --mirror.
func (n *node) oldSite() *oldsite.Server {
	fsys, b := n.cfg.Env.FS(), n.cfg.Broker
	s := &oldsite.Server{
		Logger: n.log, FS: fsys, Data: filepath.Dir(n.cfg.Cluster.Dir),
		Now: n.cfg.Env.Wall.Now, TierURL: b.Tier.URL, Archive: n.cfg.Env.Archive,
		Dirs: []string{n.cfg.Cluster.Dir, n.cfg.MetadataDir}, Files: nameserver.SiteFiles(n.cfg.NameServer),
	}
	if dirs := logDirs(b, ""); hasLog(fsys, dirs) {
		s.Stores = append(s.Stores, oldsite.Store{Group: replication.StoredName(fsys, b.Store.Root), Root: b.Store.Root, LogDirs: dirs})
	}
	for _, group := range furtherGroupsWithLog(fsys, b) {
		s.Stores = append(s.Stores, oldsite.Store{Group: group, Root: b.Store.Root + "-" + group, LogDirs: logDirs(b, "-"+group)})
	}
	return s
}
