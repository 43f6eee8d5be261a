// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package node

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"time"

	"github.com/goddard-mq/goddard/internal/broker/replication"
	"github.com/goddard-mq/goddard/internal/disk/vfs"
	"github.com/goddard-mq/goddard/internal/nameserver"
	"github.com/goddard-mq/goddard/internal/node/oldsite"
	"github.com/goddard-mq/goddard/internal/node/siterole"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// How long a start waits for the source to say whether it has replaced this cluster. A promoted mirror usually keeps --mirror, whose
// source is gone, and its clients wait.
const (
	replacedTimeout = 15 * time.Second
	promotedTimeout = 2 * time.Second
)

// checkMirrorDirectory empties a data directory that has served clients, if the source is its promoted mirror. Otherwise it refuses the
// directory, unless that belongs to a mirror. See package siterole for a mirror that was promoted itself.
func (n *node) checkMirrorDirectory(ctx context.Context) error {
	old, timeout := n.oldSite(), replacedTimeout
	record, wasMirror := siterole.Read(old.FS, n.cfg.Cluster.Dir)
	demoted := record.Site != "" && record.Site == n.cfg.Mirror.Demote
	kept := wasMirror && !demoted && record.Kept(n.cfg.Mirror.NameServers)
	if kept {
		timeout = promotedTimeout
	}
	served := func(s oldsite.Store) bool { // a mirror has no epochs until its promotion
		info, err := old.FS.Stat(filepath.Join(s.Root, "epochFileCheckpoint"))
		return !wasMirror || err == nil && info.Size() > 0
	}
	if !slices.ContainsFunc(old.Stores, served) {
		return nil
	}
	if id := n.cfg.Mirror.Demote; id != "" && !demoted {
		n.log.Warn("--mirror-demote has no effect, because it does not name this site", "flag", id, "site", record.Site)
	}
	asking, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	switch tails, err := old.FindTails(asking); {
	case err == nil && kept && record.ServedAfter(tails, func() bool { return n.peersServe(ctx) }):
		n.log.Warn("the site that --mirror names was promoted, but this one has served since, and goes on: see 'goddard mirror status'")
		return nil
	case err == nil:
		return old.Return(ctx, tails)
	case demoted:
		return fmt.Errorf("--mirror-demote needs the promoted mirror of this site to answer: %w", err)
	case wasMirror:
		return nil
	case errors.Is(err, oldsite.ErrNotReplaced):
		return fmt.Errorf("--mirror: %s has the messages of a cluster that is no mirror (%w): use an empty data directory", old.Data, err)
	default:
		return fmt.Errorf("--mirror: %s has the messages of a cluster that is no mirror. It can return as one only while its promoted mirror answers: %w", old.Data, err)
	}
}

func (n *node) peersServe(ctx context.Context) bool {
	client := remoting.NewClient(nil, n.key.Dial, remoting.DefaultConfig())
	defer func() { _ = client.Close() }()
	return siterole.PeersServe(ctx, client, n.cfg.Cluster.Join)
}

// recordSite writes the siterole.Record of this start, and starts the watch of a server with --mirror.
func (n *node) recordSite() error {
	fsys, dir := n.cfg.Env.PrivateFS(), n.cfg.Cluster.Dir
	record, found := siterole.Read(fsys, dir)
	if record.Site, record.Source = n.controller.Mirror().Site, nil; n.cfg.Mirror != nil {
		record.Source = n.cfg.Mirror.NameServers
	}
	if err := record.Write(fsys, dir); err != nil && !(found && vfs.Exhausted(err)) {
		return err
	}
	if n.mirror.remote != nil {
		n.mirror.watch = &siterole.Watch{Logger: n.log, FS: fsys, Dir: dir, Record: record, Now: n.cfg.Env.Wall.Now, Other: n.mirror.remote, Groups: n.promotedGroups}
		n.background("other site", n.mirror.watch.Run)
	}
	return nil
}

func (n *node) promotedGroups() (groups []siterole.Group) {
	for _, b := range n.mirroredBrokers() {
		if s := b.Mirror().Standing(); s.Phase == protocol.MirrorPromoted {
			groups = append(groups, siterole.Group{Name: b.Config().Identity.Name, MirrorDecision: s.MirrorDecision, Fenced: b.Fenced()})
		}
	}
	return groups
}

func (n *node) oldSite() *oldsite.Server {
	fsys, b := n.cfg.Env.FS(), n.cfg.Broker
	s := &oldsite.Server{
		Logger: n.log, FS: fsys, Data: filepath.Dir(n.cfg.Cluster.Dir), Source: n.mirror.remote,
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
