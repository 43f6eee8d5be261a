// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package store

// The key index repairs a damaged block by itself, from the records of the log (keyindex/repair.go). If that is not
// possible, the indexer builds the damaged file and all later files again.

import (
	"errors"
	"io"

	"github.com/goddard-mq/goddard/internal/disk/blocksum"
	"github.com/goddard-mq/goddard/internal/disk/vfs"
	"github.com/goddard-mq/goddard/internal/store/commitlog"
	"github.com/goddard-mq/goddard/internal/store/keyindex"
	"github.com/goddard-mq/goddard/internal/wire/message"
)

// openIndexer opens the key index and its checksums. If keepSums is false, it removes the checksums.
func (s *Store) openIndexer(keepSums bool, cfg keyindex.Config) (*indexer, error) {
	logger := s.deps.Logger
	sums, err := blocksum.Open(s.deps.FS, s.config().indexChecksumDir(), keepSums, logger)
	if err != nil {
		return nil, err
	}
	cfg.Checksums = sums
	cfg.Log = indexedLog{s.log}
	cfg.Repaired = func(path, part string) {
		s.repairs.Add(1)
		logger.Warn("a damaged part of the key index was rebuilt", "file", path, "part", part)
	}
	x, err := keyindex.Open(cfg)
	if err != nil {
		return nil, errors.Join(err, sums.Close())
	}
	return &indexer{
		config:     s.config,
		logger:     logger,
		log:        s.log,
		x:          x,
		sums:       sums,
		wakeup:     newWakeup(),
		syncWakeup: newWakeup(),
	}, nil
}

// rebuildDamaged begins to build the index again from the first file with damage that the index could not repair. It
// does nothing if there is no such file.
func (i *indexer) rebuildDamaged() error {
	if _, damaged := i.x.Damaged(); !damaged {
		return nil
	}
	i.syncing.Lock()
	defer i.syncing.Unlock()
	i.adding.Lock()
	defer i.adding.Unlock()
	from, damaged := i.x.Damaged()
	if !damaged {
		return nil
	}
	return i.rebuildLocked(from)
}

// indexedLog is a keyindex.Log.
type indexedLog struct{ *commitlog.Log }

func (l indexedLog) EachRecord(first, last int64, use func(*message.Record)) error {
	end := l.Confirmed()
	if end <= last { // Recovery has not found the end of the log yet.
		end = l.Files().Start(last) + l.Files().FileSize()
	}
	sc := l.Scan(first, end, commitlog.CheckAll)
	defer sc.Close()
	var r message.Record
	for sc.Pos() <= last {
		_, err := sc.Next(&r)
		if _, bad := errors.AsType[*commitlog.BadRecord](err); bad || errors.Is(err, io.EOF) || vfs.DataLost(err) {
			return keyindex.ErrDamaged
		}
		if err != nil {
			return err
		}
		if r.PhysicalOffset <= last {
			use(&r)
		}
	}
	return nil
}
