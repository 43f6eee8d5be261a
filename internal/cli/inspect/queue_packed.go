// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package inspect

import (
	"cmp"
	"io"
	"os"
	"path/filepath"
	"slices"

	"github.com/goddard-mq/goddard/internal/disk/pack"
	"github.com/goddard-mq/goddard/internal/disk/vfs"
	"github.com/goddard-mq/goddard/internal/store"
)

// packed reports whether the simple queues of the store are in a packed index.
func (s *Store) packed() bool { return exists(s.path(store.PackedMarker)) }

// findQueues lists the simple queues (queuesName) or the batch queues (batchQueuesName) of the store. The pages of a packed index
// are shown as files. The index stays open as long as a queue refers to it.
func (s *Store) findQueues(kind string) ([]*Queue, error) {
	if kind != queuesName || !s.packed() {
		return findQueues(s.path(kind))
	}
	p, err := pack.Open(vfs.OS, s.path(store.PackedDir), os.O_RDONLY)
	if err != nil {
		return nil, err
	}
	var queues []*Queue
	for _, name := range p.Names() {
		stream := p.Stream(name)
		q := &Queue{Topic: name.Topic, ID: name.ID, Dir: filepath.Dir(stream.Path(0)), FileSize: pack.PageSize}
		for _, start := range stream.Starts() {
			q.Files = append(q.Files, RunFile{Path: stream.Path(start), Start: start, Size: pack.PageSize, packed: stream})
		}
		queues = append(queues, q)
	}
	slices.SortFunc(queues, func(a, b *Queue) int { return cmp.Compare(a.Dir, b.Dir) })
	return queues, nil
}

// Packed reports whether the queue is in a packed index.
func (q *Queue) Packed() bool { return len(q.Files) > 0 && q.Files[0].packed != nil }

// Location returns the directory that stores the queue. Dir does not exist if the queue is packed.
func (q *Queue) Location() string {
	if q.Packed() {
		return filepath.Dir(filepath.Dir(q.Dir))
	}
	return q.Dir
}

// open opens a file, or a page of a packed index.
func (f *RunFile) open() (*source, error) {
	if f.packed == nil {
		return openSource(f.Path)
	}
	return &source{content: io.NewSectionReader(f.packed, f.Start, f.Size), path: f.Path, size: f.Size}, nil
}
