// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package topic

import (
	"errors"
	"testing"

	"github.com/goddard-mq/goddard/internal/disk/faultfs"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// A change that could not be written is effective in memory. The same request again changes nothing, and must not succeed before the change
// is on disk.
func TestRepeatedRequestsWaitForTheDisk(t *testing.T) {
	t.Parallel()
	for _, test := range []struct {
		name  string
		apply func(*Table) error
	}{
		{"create", func(table *Table) error { _, err := table.Update(config("Orders", 1), nil); return err }},
		{"create several", func(table *Table) error { return table.UpdateList([]*protocol.TopicConfig{config("Orders", 1)}) }},
		{"delete", func(table *Table) error { _, err := table.Delete("Old"); return err }},
	} {
		t.Run(test.name, func(t *testing.T) {
			disk := faultfs.NewDisk()
			o := options(t, "/config")
			if err := disk.MkdirAll("/config"); err != nil {
				t.Fatal(err)
			}
			o.FS = disk
			table := open(t, o)
			update(t, table, config("Old", 1), "")
			full := errors.New("the disk is full")
			disk.FailWrites(func(faultfs.Op) error { return full })
			for range 2 {
				if err := test.apply(table); !errors.Is(err, full) {
					t.Errorf("error %v, want %v", err, full)
				}
			}
		})
	}
}
