// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package store

import (
	"fmt"
	"math/bits"
	"strings"

	"github.com/goddard-mq/goddard/internal/disk/vfs"
	"github.com/goddard-mq/goddard/internal/store/keyindex"
)

// fileShare is the inverse of the part of a store's space that CheckDiskSize advises for one file. Stores
// reserve a whole small file at once, and often all at the same time. These files must fit between the usage at which
// retention makes room and that at which sends are refused, which is 5 % of the disk by default.
const fileShare = 20

// CheckDiskSize returns an error if a disk is too small for a number of stores with these settings. Retention never
// removes the newest file of the log or of the key index. If those alone can fill the disk, sends stop for good. The
// error names values that fit.
func (c *Config) CheckDiskSize(fsys vfs.FS, stores int) error {
	disk, err := fsys.Usage(c.LogDirs()[0])
	if err != nil || disk.Usable() <= 0 { // Retention reports a disk that cannot be measured.
		return nil
	}
	_, clean, refuse := c.Retention.DiskLevels()
	space := disk.Usable() / 100 * int64(min(clean, refuse)) / int64(stores)
	var indexBytes int64
	if root, err := fsys.Usage(c.Root); c.Index.Enable && err == nil && root.Total == disk.Total {
		indexBytes = keyindex.EntryOffset(c.Index.Slots, c.Index.Entries)
	}
	if c.LogFileBytes+indexBytes <= space {
		return nil
	}
	fileBytes := int64(1) << (bits.Len64(uint64(max(space/fileShare, 4096))) - 1)
	var values []string
	if c.LogFileBytes > fileBytes {
		values = append(values, fmt.Sprintf("mappedFileSizeCommitLog=%d", fileBytes))
	}
	if indexBytes > fileBytes {
		// As with the defaults, there is a slot for every four entries.
		slots := fileBytes / (keyindex.SlotSize + 4*keyindex.EntrySize)
		values = append(values, fmt.Sprintf("maxHashSlotNum=%d maxIndexNum=%d", slots, 4*slots))
	}
	return fmt.Errorf("each broker has room for %d MiB, but cannot remove its newest files, which grow to %d MiB: "+
		"use a larger disk, or set %s at all servers and start with empty data directories",
		space>>20, (c.LogFileBytes+indexBytes)>>20, strings.Join(values, " "))
}
