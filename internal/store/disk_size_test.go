// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package store

import (
	"fmt"
	"strings"
	"testing"

	"github.com/goddard-mq/goddard/internal/disk/faultfs"
)

func TestDiskThatIsTooSmallForTheNewestFiles(t *testing.T) {
	t.Parallel()
	smallLog := func(c *Config) { c.LogFileBytes = 16 << 20 }
	for _, row := range []struct {
		situation string
		diskBytes int64
		stores    int
		change    func(*Config)
		advice    string
	}{
		{"a volume of 1 GiB", 1 << 30, 1, nil, "set mappedFileSizeCommitLog=33554432 maxHashSlotNum=399457 maxIndexNum=1597828 at"},
		{"a volume of 4 GiB", 4 << 30, 1, nil, ""},
		{"three brokers share it", 4 << 30, 3, nil, "set mappedFileSizeCommitLog=33554432 maxHashSlotNum"},
		{"three new files fit between 85 and 90 %", 400 << 20, 3, nil, "set mappedFileSizeCommitLog=4194304 "},
		{"only the key index is too large", 400 << 20, 1, smallLog, "set maxHashSlotNum=199728 maxIndexNum=798912 at"},
		{"the key index is off", 1 << 30, 1, func(c *Config) { c.Index.Enable = false }, "set mappedFileSizeCommitLog=33554432 at"},
		{"the advised values", 1 << 30, 1, func(c *Config) {
			c.LogFileBytes = 33554432
			c.Index.Slots = 399457
			c.Index.Entries = 1597828
		}, ""},
	} {
		cfg := DefaultConfig()
		cfg.Root = "/store"
		if row.change != nil {
			row.change(&cfg)
		}
		disk := faultfs.NewDisk()
		if err := disk.MkdirAll(cfg.LogDirs()[0]); err != nil {
			t.Fatal(err)
		}
		disk.SetCapacity(row.diskBytes)
		err := cfg.CheckDiskSize(disk, row.stores)
		if (err != nil) != (row.advice != "") || !strings.Contains(fmt.Sprint(err), row.advice) {
			t.Errorf("%s: %v, want %q", row.situation, err, row.advice)
		}
	}
}
