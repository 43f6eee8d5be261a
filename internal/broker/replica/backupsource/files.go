// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package backupsource

import (
	"archive/tar"
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"path/filepath"
	"slices"

	"github.com/goddard-mq/goddard/internal/broker/table/topic"
	"github.com/goddard-mq/goddard/internal/disk/vfs"
	"github.com/goddard-mq/goddard/internal/store"
	"github.com/goddard-mq/goddard/internal/wire/javajson"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// files returns the files of the store that cannot be rebuilt from its log, by their paths.
func (s *Source) files() (map[string][]byte, *protocol.BackupContents, error) {
	tables, err := s.d.State.Backup()
	if err != nil {
		return nil, nil, err
	}
	files, contents := map[string][]byte{}, &tables.Contents
	for name, content := range tables.Files {
		files["config/"+name] = content
	}
	const retention = "retention.json"
	content, err := vfs.ReadFile(s.d.FS, filepath.Join(s.d.Root, retention))
	if err == nil {
		files[retention] = content
	} else if !errors.Is(err, fs.ErrNotExist) {
		return nil, nil, fmt.Errorf("copy the state files: %w", err)
	}
	return files, contents, nil
}

// topics returns the topics that have queues.
func (s *Source) topics() (topics []protocol.BackupTopic) {
	queues := s.d.Store.Queues()
	slices.SortFunc(queues, func(a, b store.QueueName) int {
		return cmp.Or(cmp.Compare(a.Topic, b.Topic), cmp.Compare(a.QueueID, b.QueueID))
	})
	for _, q := range queues {
		if len(topics) == 0 || topics[len(topics)-1].Name != q.Topic {
			t := protocol.BackupTopic{Name: q.Topic}
			if c := s.d.Topics.Get(q.Topic); c != nil {
				t.Batch, t.Since = c.QueueType == topic.BatchQueue, c.Since
			}
			topics = append(topics, t)
		}
		if first, _ := s.d.Store.Local().Range(q.Topic, q.QueueID); first > 0 {
			t := &topics[len(topics)-1]
			t.Queues = append(t.Queues, protocol.BackupQueue{ID: q.QueueID, First: first})
		}
	}
	return topics
}

// pack returns the part protocol.BackupState. Equal files give equal bytes.
func pack(files map[string][]byte, contents *protocol.BackupContents) ([]byte, error) {
	files[protocol.BackupContentsFile] = javajson.Marshal(contents, javajson.Standard)
	var packed bytes.Buffer
	w := tar.NewWriter(&packed)
	for _, name := range slices.Sorted(maps.Keys(files)) {
		if err := w.WriteHeader(&tar.Header{Name: name, Size: int64(len(files[name])), Mode: 0o644}); err != nil {
			return nil, err
		}
		if _, err := w.Write(files[name]); err != nil {
			return nil, err
		}
	}
	err := w.Close()
	return packed.Bytes(), err
}
