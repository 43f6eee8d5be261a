// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package state

import (
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"slices"

	"github.com/goddard-mq/goddard/internal/disk/vfs"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Backup is the state of a master, as a slave would have it. With the log up to where it ends afterwards, it lets another broker continue.
type Backup struct {
	Applied  int64             // the tables contain the state records below this physical offset; later ones are applied again
	Files    map[string][]byte // of the config directory, by name
	Contents protocol.BackupContents
}

// Backup returns all components of a master. It blocks.
func (s *State) Backup() (*Backup, error) {
	b := &Backup{Applied: s.store.Released(), Files: map[string][]byte{}}
	// Backwards, because a table may refer to those before it: the topics must be the newest.
	for _, c := range slices.Backward(s.components()) {
		if c.Backup != nil {
			c.Backup(b)
			continue
		}
		if err := inOrder(c.Flush); err != nil {
			return nil, fmt.Errorf("copy the %s: %w", c.Name, err)
		}
		for _, name := range c.Files {
			content, err := vfs.ReadFile(s.d.FS, filepath.Join(s.d.Dir, name))
			if err == nil {
				b.Files[name] = content
			} else if !errors.Is(err, fs.ErrNotExist) {
				return nil, fmt.Errorf("copy the %s: %w", c.Name, err)
			}
		}
	}
	return b, nil
}
