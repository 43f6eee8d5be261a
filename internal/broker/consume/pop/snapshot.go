// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package pop

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io/fs"
	"path/filepath"
	"slices"

	"github.com/goddard-mq/goddard/internal/disk/statefile"
	"github.com/goddard-mq/goddard/internal/vsync"
)

// snapshot is the file that holds the cursors and leases. Later changes are appended to the file's journal. The file
// has no backup, because an older state would lack changes that the log does not repeat. The layout is:
//
//	"goddard pop 1\n" | changes that create all queues | CRC-32 of everything before, big-endian
//
// Pops may continue while a snapshot is taken, so the snapshot may lack some of their changes. After a restart, the
// broker must therefore replay everything that was appended to the commit log since the snapshot began. The replay may
// repeat changes that the snapshot already contains. That is harmless, because each change sets or removes a value
// without reading the previous value.
type snapshot struct {
	mu   vsync.Mutex // held while the file is written, outside Service.mu
	file *statefile.Table
}

const (
	snapshotMagic = "goddard pop 1\n"
	encodeStep    = 64 << 10 // bytes that are encoded while requests wait
)

// FileName is the name of the file in the config directory.
const FileName = "popState.bin"

func (s *Service) path() string { return filepath.Join(s.d.Root, "config", FileName) }

func (s *Service) load() error {
	s.snapshot.file = statefile.NewTable(statefile.TableOptions{
		FS: s.d.FS, Path: s.path(), Logger: s.d.Logger, Strict: true, BeforeSave: s.syncLog, AllowJournal: s.d.State.AllowJournal,
		Encode: func(w *bufio.Writer) error {
			_, err := w.Write(s.encode())
			return err
		},
	})
	t := s.table
	_, err := s.snapshot.file.Load(func(content []byte) (err error) {
		t, err = decodeSnapshot(content)
		return err
	}, func(changes []byte) error { return t.replay(changes) })
	if _, unreadable := errors.AsType[*fs.PathError](err); unreadable {
		return fmt.Errorf("read the state of POP consumers: %w", err)
	}
	if err != nil {
		s.d.Logger.Error("the state of POP consumers is damaged: each group continues at its lowest unacknowledged message, so some messages are delivered again",
			"file", s.path(), "err", err)
		t = newTable()
	}
	s.table, t.unsaved, t.rewrite = t, encoder{}, err != nil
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
	s.dropOverruled()
	s.mu.Lock()
	changes, rewrite := s.table.unsaved.buffer, s.table.rewrite
	s.table.unsaved, s.table.rewrite = encoder{}, false
	s.mu.Unlock()
	if rewrite {
		s.snapshot.file.Replaced()
	} else if len(changes) > 0 {
		s.snapshot.file.Append(changes)
	}
	if err := s.snapshot.file.Flush(); err != nil {
		return fmt.Errorf("save the state of POP consumers: %w", err)
	}
	return nil
}

// Complete replaces a file that has a journal by a file without one. The broker calls it at a stop.
func (s *Service) Complete() error { return s.snapshot.file.Complete() }

// Backup returns the content of a file with the present state, or nil if there is no state. It blocks.
func (s *Service) Backup() []byte {
	s.dropOverruled()
	content := s.encode()
	_ = s.syncLog() // the backup syncs the log again, and reports the error
	if len(content) == len(snapshotMagic)+crc32.Size {
		return nil
	}
	return content
}

// dropOverruled drops the queues whose offsets a request has changed, before these offsets are saved.
func (s *Service) dropOverruled() {
	s.d.Offsets.Unsaved(func(topic, group string) {
		s.mu.Lock()
		defer s.unlock()
		if sub := s.table.subscriptions[name{group, topic}]; sub != nil {
			for _, q := range sub.queues {
				s.currentLocked(q.key)
			}
		}
	})
}

// encode returns the content of the file. Requests are served meanwhile.
func (s *Service) encode() []byte {
	e := encoder{buffer: []byte(snapshotMagic)}
	for _, q := range s.queues() {
		for from, more := int64(0), true; more; more = from > 0 {
			s.mu.Lock()
			from = q.encode(&e, from, len(e.buffer)+encodeStep)
			s.mu.Unlock()
		}
	}
	return binary.BigEndian.AppendUint32(e.buffer, crc32.ChecksumIEEE(e.buffer))
}

// syncLog makes all changes durable in the log, because the file must not be ahead of it.
func (s *Service) syncLog() error {
	s.mu.Lock()
	s.recordLocked()
	s.mu.Unlock()
	s.d.Store.Commit()
	return s.d.Store.Sync()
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
	t.unsaved, t.rewrite = encoder{}, s.table.rewrite || len(s.table.unsaved.buffer)+len(s.table.subscriptions)+len(t.subscriptions) > 0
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
