// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package pop

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io/fs"
	"path/filepath"
	"slices"
	"sync"

	"github.com/goddard-mq/goddard/internal/disk/vfs"
)

// snapshot is the file with the state. It has no backup: an older state would lack the changes that the log does not repeat.
//
//	"goddard pop 1\n" | changes that create all queues | CRC-32 of everything before, big-endian
type snapshot struct {
	mu    sync.Mutex // held while the file is written, outside Service.mu
	saved uint64     // table.changes when the file was last written
}

const (
	snapshotMagic = "goddard pop 1\n"
	encodeStep    = 64 << 10 // bytes that are encoded while requests wait
)

func (s *Service) path() string { return filepath.Join(s.d.Root, "config", "popState.bin") }

func (s *Service) load() error {
	content, err := vfs.ReadFile(s.d.FS, s.path())
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return fmt.Errorf("read the state of POP consumers: %w", err)
	}
	t, err := decodeSnapshot(content)
	if err != nil {
		s.d.Logger.Error("the state of POP consumers is damaged: each group continues at its lowest unacknowledged message, so some messages are delivered again",
			"file", s.path(), "err", err)
		s.table.changes++ // the file is replaced
		return nil
	}
	s.table, s.snapshot.saved = t, t.changes
	return nil
}

func decodeSnapshot(content []byte) (*table, error) {
	end := len(content) - crc32.Size
	if end < len(snapshotMagic) || !bytes.HasPrefix(content, []byte(snapshotMagic)) {
		return nil, errors.New("the file does not begin as expected")
	}
	if crc32.ChecksumIEEE(content[:end]) != binary.BigEndian.Uint32(content[end:]) {
		return nil, errors.New("the checksum is wrong")
	}
	t := newTable()
	return t, t.replay(content[len(snapshotMagic):end])
}

// Flush saves the state if it has changed. Requests are served meanwhile.
func (s *Service) Flush() error {
	s.snapshot.mu.Lock()
	defer s.snapshot.mu.Unlock()
	for _, q := range s.queues() { // the offsets that are saved next may have been changed by a request
		s.mu.Lock()
		s.currentLocked(q.key)
		s.unlock()
	}
	s.mu.Lock()
	changes := s.table.changes
	s.mu.Unlock()
	if changes == s.snapshot.saved {
		return nil
	}
	e := encoder{buffer: []byte(snapshotMagic)}
	for _, q := range s.queues() {
		for from, more := int64(0), true; more; more = from > 0 {
			s.mu.Lock()
			from = q.encode(&e, from, len(e.buffer)+encodeStep)
			s.mu.Unlock()
		}
	}
	s.mu.Lock()
	s.recordLocked() // the file must not be ahead of the log
	s.mu.Unlock()
	s.d.Store.Commit()
	err := s.d.Store.Sync()
	if err == nil {
		err = vfs.ReplaceFile(s.d.FS, s.path(), binary.BigEndian.AppendUint32(e.buffer, crc32.ChecksumIEEE(e.buffer)))
	}
	if err != nil {
		return fmt.Errorf("save the state of POP consumers: %w", err)
	}
	s.snapshot.saved = changes
	return nil
}

func (s *Service) queues() []*queue {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.table.queues()
}

// Apply applies a state record.
func (s *Service) Apply(changes []byte, _ int64) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.table.replay(changes)
}

// Restore replaces the state of a slave by the results of Page.
func (s *Service) Restore(pages [][]byte) error {
	t := newTable()
	for _, page := range pages {
		if err := t.replay(page); err != nil {
			return err
		}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	t.changes += s.table.changes + uint64(len(s.table.subscriptions))
	s.table = t
	return nil
}

const pageSize = 4 << 20 // bytes, about

// Page returns a part of the state for a slave, and the key with which the next part is requested. The first key and the last are "".
func (s *Service) Page(after string) (page []byte, next string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.table.page(after, pageSize)
}

// pageKey is the format of the place at which a page begins: group, topic, queue id, and the argument from of queue.encode.
const pageKey = "%q %q %d %d"

func (t *table) page(after string, size int) (page []byte, next string) {
	var begin key
	var from int64
	_, _ = fmt.Sscanf(after, pageKey, &begin.group, &begin.topic, &begin.id, &from) // "" gives the lowest key
	queues := slices.DeleteFunc(t.queues(), func(q *queue) bool { return compareKeys(q.key, begin) < 0 })
	slices.SortFunc(queues, func(a, b *queue) int { return compareKeys(a.key, b.key) })
	var e encoder
	for _, q := range queues {
		if q.key != begin {
			from = 0
		}
		if len(e.buffer) < size {
			if from = q.encode(&e, from, size); from == 0 {
				continue
			}
		}
		return e.buffer, fmt.Sprintf(pageKey, q.group, q.topic, q.id, from)
	}
	return e.buffer, ""
}
