// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package inspect

import (
	"errors"
	"fmt"

	"github.com/goddard-mq/goddard/internal/disk/vfs"
	"github.com/goddard-mq/goddard/internal/store/compactfile"
)

// checkCompacted compares the segments of compacted topics with their hashes.
func (v *verifier) checkCompacted() error {
	files := compactfile.Files{FS: vfs.OS, Root: v.o.Store.Root}
	damaged := func(path, what string) {
		v.add(Finding{Severity: Damaged, Part: PartCompacted, File: path, What: what,
			Remedy: "at a replica, remove the file: the broker fetches the messages from its master. Otherwise restore a backup"})
	}
	queues, err := files.ReadCatalog()
	if err != nil {
		damaged(files.CatalogPath(), err.Error())
	}
	for _, q := range queues {
		for _, s := range q.Segments {
			if _, err := files.Content(&s); errors.Is(err, compactfile.ErrDamaged) {
				damaged(files.Path(s.Name), fmt.Sprintf("%d messages of topic %s, queue %d: %v", s.Count, q.Topic, q.ID, err))
			} else if err = errors.Join(err, v.ctx.Err()); err != nil {
				return err
			}
		}
	}
	return nil
}
