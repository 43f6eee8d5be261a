// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package controller

// A controller whose files are damaged may have forgotten a vote, or an entry that it has confirmed. Under its old id,
// it could vote twice in a term, or help to elect a leader that lacks committed entries. So it does what a server with
// an empty disk does: it takes a new id and joins the cluster, whose leader removes the old id (membership.admit).
// Unlike a server with an empty disk, it knows that its cluster exists, so it never creates one.
//
// The controller does not use the intact rest of its log, because nobody can tell whether the damaged part held a vote
// or a confirmed entry.

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"math/rand/v2"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/goddard-mq/goddard/internal/disk/statefile"
	"github.com/goddard-mq/goddard/internal/disk/vfs"
	"github.com/goddard-mq/goddard/internal/observe/events"
	"github.com/goddard-mq/goddard/internal/sleep"
)

// formerPlace is what a controller has saved from its damaged files, in order to find its cluster. All fields are empty
// if state.json and its backup were both damaged.
type formerPlace struct {
	ClusterID string   `json:"clusterId,omitempty"`
	Servers   []string `json:"servers,omitempty"` // HOST:PORT of the controllers; this server is first
}

// newNodeID returns a random id for a controller.
func newNodeID() uint64 { return rand.Uint64N(1<<62) + 1 }

// openOrReplaceStorage is like openStorage. But if the files are damaged, and other controllers have the state, it
// replaces the files by those of a new server that has to join the same cluster.
func openOrReplaceStorage(fsys vfs.FS, dir string, newID uint64, log *slog.Logger) (*storage, error) {
	s, err := lockStorage(fsys, dir)
	if err != nil {
		return nil, err
	}
	err = s.open(newID)
	if vfs.DataLost(err) && s.nodeID == 0 {
		// An I/O error has kept state.json from being loaded. The backup tells whether other controllers have the
		// state, and where they are.
		backup := statefile.Sealed{FS: fsys, Path: s.path}
		err = errors.Join(err, backup.ReadBackup(s.load))
	}
	switch {
	case s.former != nil: // An earlier start has begun the replacement, and may not have removed all old files.
		err = errors.Join(s.closeFiles(), s.replace(s.former))
	case !isDamage(err):
	case s.votesAlone():
		err = fmt.Errorf("%w. No other controller votes, so this one cannot get the state back by itself. If the "+
			"cluster has another server, run 'goddard cluster recover' there. Then remove %s, and start again", err, dir)
	default:
		log.Warn("the files of the controller are damaged, so it joins its cluster again and copies the state; "+
			"replace the disk if this happens again", "err", err, events.Health.Attr())
		for _, path := range append(statefile.JournalPaths(s.path), s.path) {
			statefile.KeepDamaged(fsys, path)
		}
		err = errors.Join(s.closeFiles(), s.replace(s.formerPlace()))
	}
	if err != nil {
		return nil, errors.Join(err, s.close())
	}
	return s, nil
}

// votesAlone reports whether the last snapshot lists this server as the only voter.
func (s *storage) votesAlone() bool {
	_, conf, _ := s.InitialState()
	return slices.Equal(conf.GetVoters(), []uint64{s.nodeID})
}

// formerPlace returns the cluster and the servers in the last snapshot, as far as it could be read.
func (s *storage) formerPlace() *formerPlace {
	place := &formerPlace{ClusterID: s.cluster}
	state, err := s.state()
	if err != nil {
		return place
	}
	for _, n := range state.Nodes {
		if n.ID == s.nodeID {
			place.Servers = slices.Insert(place.Servers, 0, n.Addr)
		} else {
			place.Servers = append(place.Servers, n.Addr)
		}
	}
	return place
}

// replace gives this server a new id and an empty state. It replaces state.json before it removes the other files. In
// the opposite order, a crash could leave the old id without its votes.
func (s *storage) replace(former *formerPlace) error {
	content, err := json.Marshal(savedState{NodeID: newNodeID(), Former: former})
	if err != nil {
		return err
	}
	if err := (statefile.Sealed{FS: s.fs, Path: s.path}).Write(content); err != nil {
		return fmt.Errorf("replace the damaged files of the controller: %w", err)
	}
	for _, path := range append(statefile.JournalPaths(s.path), s.path+promiseSuffix) {
		if err := s.fs.Remove(path); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return fmt.Errorf("replace the damaged files of the controller: %w", err)
		}
	}
	return s.open(0)
}

// rejoin returns when the cluster to which this server belonged has accepted it under its new id.
func (j *joiner) rejoin(ctx context.Context, former *formerPlace) error {
	logged := time.Now()
	for {
		addrs := slices.Concat(former.Servers, j.cfg.Join)
		if addr := j.caller.Load(); addr != nil {
			addrs = append(addrs, *addr)
		}
		for i, addr := range addrs {
			if slices.Index(addrs, addr) < i || !j.leadsBack(ctx, addr, former) {
				continue
			}
			others, _, err := j.askAll(ctx, []string{addr})
			if others == nil {
				return err // It is nil if this server was accepted.
			}
		}
		if time.Since(logged) > joinLogged {
			logged = time.Now()
			j.log.Warn("waiting for the other controllers, because the files of this one were damaged. Start them, "+
				"or if they are lost, see 'goddard cluster recover --help'. If no controller has intact files, "+
				"remove their directories", "addrs", addrs, "dir", filepath.Dir(j.storage.path))
		}
		if !sleep.For(ctx, joinInterval) {
			return ctx.Err()
		}
	}
}

// leadsBack reports whether the server at addr belongs to the former cluster of this server. It also returns true if
// that server is this one, which learns its own address by asking itself.
func (j *joiner) leadsBack(ctx context.Context, addr string, former *formerPlace) bool {
	h, err := identify(ctx, j.client, addr, int64(j.view.id))
	switch {
	case err != nil:
		return false
	case h.NodeID == int64(j.view.id):
		return true
	case former.ClusterID == "":
		return h.ClusterID != ""
	}
	return slices.Contains(strings.Split(h.ClusterIDs, ";"), former.ClusterID)
}
