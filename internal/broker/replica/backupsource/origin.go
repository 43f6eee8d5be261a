// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package backupsource

import (
	"crypto/rand"
	"path/filepath"
	"strings"

	"github.com/goddard-mq/goddard/internal/disk/vfs"
	"github.com/goddard-mq/goddard/internal/vsync"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

func (s *Source) origin() protocol.BackupOrigin {
	o := protocol.BackupOrigin{Store: s.storeID.get(s.d.FS, filepath.Join(s.d.Root, protocol.BackupStoreIDFile))}
	if s.d.Metadata.Shared() {
		o.Cluster = s.d.Metadata.Position().Source
	}
	o.Store = s.d.Provenance.Record().Mark(o.Store)
	o.Cluster = s.d.Provenance.Record().Mark(o.Cluster)
	o.Unconfirmed = s.d.Provenance.Record().Unconfirmed
	return o
}

// storeID is the random id of a store, which is created at its first use.
type storeID struct {
	mu    vsync.Mutex
	value string
	saved bool
}

// get returns the id. It does not fail, because a broker with a full disk must be backed up, too. If the id is lost, earlier backups stay.
func (id *storeID) get(fsys vfs.FS, path string) string {
	id.mu.Lock()
	defer id.mu.Unlock()
	if id.value == "" {
		content, err := vfs.ReadFile(fsys, path)
		id.value = strings.Trim(string(content), "\x00\r\n ")
		if id.saved = err == nil && id.value != ""; !id.saved {
			id.value = rand.Text()
		}
	}
	if !id.saved {
		id.saved = vfs.ReplaceFile(fsys, path, []byte(id.value+"\n")) == nil
	}
	return id.value
}
