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
	"github.com/goddard-mq/goddard/internal/nameserver"
	"github.com/goddard-mq/goddard/internal/node/oldsite"
)

// How long a start waits for the source to say whether it has replaced this cluster. A promoted mirror usually keeps --mirror, whose
// source is gone, and its clients wait.
const (
	replacedTimeout = 15 * time.Second
	promotedTimeout = 2 * time.Second
)

// checkMirrorDirectory empties a data directory that has served clients, if the source is its promoted mirror. Otherwise it refuses the
// directory, unless that belongs to a mirror.
func (n *node) checkMirrorDirectory(ctx context.Context) error {
	old, timeout := n.oldSite(), replacedTimeout
	_, unmarked := old.FS.Stat(filepath.Join(n.cfg.Cluster.Dir, mirrorMarker))
	if unmarked == nil {
		timeout = promotedTimeout
	}
	served := func(s oldsite.Store) bool { // a mirror has no epochs until its promotion
		info, err := old.FS.Stat(filepath.Join(s.Root, "epochFileCheckpoint"))
		return unmarked != nil || err == nil && info.Size() > 0
	}
	if !slices.ContainsFunc(old.Stores, served) {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	switch tails, err := old.FindTails(ctx); {
	case err == nil:
		return old.Return(tails)
	case unmarked == nil:
		return nil
	case errors.Is(err, oldsite.ErrNotReplaced):
		return fmt.Errorf("--mirror: %s has the messages of a cluster that is no mirror (%w): use an empty data directory", old.Data, err)
	default:
		return fmt.Errorf("--mirror: %s has the messages of a cluster that is no mirror. It can return as one only while its promoted mirror answers: %w", old.Data, err)
	}
}

func (n *node) oldSite() *oldsite.Server {
	fsys, b := n.cfg.Env.FS(), n.cfg.Broker
	s := &oldsite.Server{
		Logger: n.log, FS: fsys, Data: filepath.Dir(n.cfg.Cluster.Dir), Source: n.mirror.remote,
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
