// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package backup

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"math"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/goddard-mq/goddard/internal/cluster/dataformat"
	"github.com/goddard-mq/goddard/internal/config"
	"github.com/goddard-mq/goddard/internal/disk/archive"
	"github.com/goddard-mq/goddard/internal/disk/vfs"
	"github.com/goddard-mq/goddard/internal/store"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// storeRestore makes the store of one broker group.
type storeRestore struct {
	o         *RestoreOptions
	g         *Group
	root      string
	placeFile string // has the directory in the tiered store, so that the next attempt uses the same one
	// compressedBelow is the physical offset below which compression has seen all log files.
	compressedBelow int64
}

func (r *storeRestore) run(ctx context.Context, settings []config.KV) error {
	packed, err := readSingle(ctx, r.o.Archive, r.g.State, archive.State)
	if err != nil {
		return err
	}
	files, contents, err := unpack(packed)
	if err != nil {
		return r.o.Archive.Damaged(r.g.State.Name, err)
	}
	if err := r.clean(); err != nil {
		return err
	}
	cfg, delayOf, err := r.o.Configure(settings)
	if err != nil {
		return fmt.Errorf("settings in the backup: %w", err)
	}
	if err := r.writeLog(ctx, &cfg); err != nil { // first: if it fails, nothing is left in the tiered store
		return err
	}
	if err := r.writeCompacted(ctx); err != nil {
		return err
	}
	if err := r.writeSegments(ctx); err != nil {
		return err
	}
	if catalog := files[protocol.BackupCatalogFile]; catalog != nil {
		if files[protocol.BackupCatalogFile], err = r.copyArchived(ctx, catalog); err != nil {
			return err
		}
	}
	files[protocol.BackupStoreIDFile] = []byte(newRestoredID())
	for name, content := range files {
		if err := vfs.ReplaceFile(vfs.OS, filepath.Join(r.root, filepath.FromSlash(name)), content); err != nil {
			return err
		}
	}
	if err := dataformat.Mark(vfs.OS, r.root, cmp.Or(r.g.StoreFormat, r.g.Format)); err != nil {
		return err
	}
	if err := r.markCompressed(); err != nil {
		return err
	}
	return r.buildQueues(ctx, cfg, delayOf, contents)
}

// clean creates the directories of the store, and removes all that an earlier attempt has left, except the log.
func (r *storeRestore) clean() error {
	if err := vfs.CreateDir(vfs.OS, r.logDir()); err != nil {
		return err
	}
	entries, err := os.ReadDir(r.root)
	for _, e := range entries {
		if path := filepath.Join(r.root, e.Name()); path != r.logDir() {
			err = errors.Join(err, os.RemoveAll(path))
		}
	}
	return errors.Join(err, vfs.CreateDir(vfs.OS, filepath.Join(r.root, "config")))
}

// copyArchived copies the objects of tiered topics to a new directory in the tiered store, and returns the catalog for it. The cluster of
// the backup may still run, and each cluster deletes what it does not know in its directory.
func (r *storeRestore) copyArchived(ctx context.Context, catalog []byte) ([]byte, error) {
	place, err := os.ReadFile(r.placeFile)
	if errors.Is(err, fs.ErrNotExist) {
		place = []byte(archive.TierDir(r.g.Name, rand.Text()))
		err = vfs.ReplaceFile(vfs.OS, r.placeFile, place)
	}
	if err != nil {
		return nil, err
	}
	have := map[archive.Ref]bool{}
	if tier := r.o.Tier; tier != nil {
		if err := tier.Create(ctx); err != nil {
			return nil, err
		}
		if err := tier.List(ctx, string(place), func(ref archive.Ref) { have[ref.Folded()] = true }); err != nil {
			return nil, err
		}
	}
	for _, ref := range r.g.Archived {
		to := archive.Ref{Name: string(place) + strings.TrimPrefix(ref.Name, archivedDir(r.g.Name)), Size: ref.Size}
		if !have[to.Folded()] {
			data, err := r.o.Archive.ReadBytes(ctx, ref.Name, archive.Span{Size: ref.Size})
			if err != nil {
				return nil, err
			}
			if err := r.o.Tier.PutCopy(ctx, to.Name, data); isDamage(err) {
				return nil, r.o.Archive.Damaged(ref.Name, errors.Unwrap(err))
			} else if err != nil {
				return nil, err
			}
			r.o.Progress.Copied.Add(ref.Size)
		}
		r.o.Progress.Done.Add(ref.Size)
	}
	fields := map[string]json.RawMessage{}
	if err := json.Unmarshal(catalog, &fields); err != nil || fields == nil {
		return nil, r.o.Archive.Damaged(r.g.State.Name, fmt.Errorf("%s is no JSON object", protocol.BackupCatalogFile))
	}
	fields["place"], _ = json.Marshal(string(place)) // a string cannot fail
	return json.Marshal(fields)
}

// buildQueues opens the store, which builds its queues from the log. Those without a message in the log continue where they were.
func (r *storeRestore) buildQueues(ctx context.Context, cfg store.Config, delayOf func(int) time.Duration, contents *protocol.BackupContents) (err error) {
	cfg.Root, cfg.Retention.Interval = r.root, math.MaxInt64
	topics := map[string]protocol.BackupTopic{}
	for _, t := range contents.Topics {
		topics[t.Name] = t
	}
	s, err := store.Open(ctx, cfg, store.Deps{Logger: slog.New(slog.DiscardHandler), DelayOf: delayOf, Topics: store.TopicFuncs{
		Exists: func(name string, physicalOffset int64) bool {
			t, ok := topics[name]
			return ok && physicalOffset >= t.Since
		},
		Batch: func(name string) (batch, ok bool) {
			t, ok := topics[name]
			return t.Batch, ok
		},
	}})
	if err != nil {
		return fmt.Errorf("build the queues: %w", err)
	}
	defer func() { err = errors.Join(err, s.Close()) }()
	if s.LogEnd() != r.g.LogEnd {
		return fmt.Errorf("the restored log ends at %d instead of %d: remove %s, and restore again", s.LogEnd(), r.g.LogEnd, filepath.Dir(r.root))
	}
	for _, t := range contents.Topics {
		for _, q := range t.Queues {
			if err := s.Copier().Continue(t.Name, q.ID, q.First); err != nil && !errors.Is(err, store.ErrNoTopic) { // created after the snapshot
				return fmt.Errorf("create queue %d of topic %s: %w", q.ID, t.Name, err)
			}
		}
	}
	return nil
}
