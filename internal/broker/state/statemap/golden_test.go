// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package statemap_test

import (
	"bytes"
	"log/slog"
	"os"
	"strings"
	"testing"

	"github.com/goddard-mq/goddard/internal/broker/state/deletions"
	"github.com/goddard-mq/goddard/internal/broker/table/versioned"
	"github.com/goddard-mq/goddard/internal/disk/faultfs"
	"github.com/goddard-mq/goddard/internal/disk/vfs"
)

// golden returns a file of testdata/1.5.0.
func golden(t *testing.T, name string) []byte {
	t.Helper()
	content, err := os.ReadFile("testdata/1.5.0/" + name)
	noError(t, err)
	return content
}

// diskWith returns a disk whose config directory has some golden files.
func diskWith(t *testing.T, names ...string) *faultfs.Disk {
	disk := faultfs.NewDisk()
	noError(t, vfs.CreateDir(disk, "/config"))
	for _, name := range names {
		noError(t, vfs.WriteFile(disk, "/config/"+name, golden(t, name)))
	}
	return disk
}

func TestTablesKeepTheLayoutsOfAnEarlierRelease(t *testing.T) {
	t.Parallel()
	for _, name := range []string{
		"agreed", "coordinatedGroups", "cutover", "filterRollouts", "lostTails", "offsetNotes", "purges", "subgroups",
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			// The file is read and written again.
			fromFile, err := openTable(t, diskWith(t, name+".json"), name)
			noError(t, err)
			disk := diskWith(t)
			c, err := openTable(t, disk, name)
			noError(t, err)
			page, _ := fromFile.Page("")
			noError(t, c.Restore([][]byte{page}))
			if c.Flush != nil {
				noError(t, c.Flush())
			}
			file, err := vfs.ReadFile(disk, "/config/"+name+".json")
			noError(t, err)
			wantBytes(t, "the file", file, string(golden(t, name+".json")))

			want := golden(t, name+".page")
			noError(t, c.Restore([][]byte{want}))
			page, _ = c.Page("")
			wantBytes(t, "the page after a copy", page, string(want))
			if c.Apply == nil {
				return
			}
			c, err = openTable(t, diskWith(t), name)
			noError(t, err)
			for record := range bytes.Lines(golden(t, name+".records")) {
				noError(t, c.Apply(record, 0))
			}
			page, _ = c.Page("")
			wantBytes(t, "the page after the records", page, string(want))
		})
	}
}

func TestDeletionsKeepTheLayoutOfAnEarlierRelease(t *testing.T) {
	t.Parallel()
	open := func(disk vfs.FS) *deletions.Table {
		table := deletions.New(versioned.File{FS: disk, Path: "/config/deletions.json", Logger: slog.New(slog.DiscardHandler)})
		noError(t, table.Load())
		t.Cleanup(func() { noError(t, table.Close()) })
		return table
	}
	table := open(diskWith(t))
	for record := range bytes.Lines(golden(t, "deletions.records")) {
		c, err := deletions.Decode(record)
		noError(t, err)
		wantBytes(t, "a record", versioned.Encode(c), string(bytes.TrimSpace(record)))
		noError(t, table.Apply(c))
	}
	file := string(golden(t, "deletions.json"))
	wantBytes(t, "the file", table.File(), file)
	page, _ := table.Page("")
	wantBytes(t, "the page", page, string(golden(t, "deletions.page")))

	// Only a table in which a deletion has ended since the start writes the empty list.
	wantBytes(t, "the file after a start", open(diskWith(t, "deletions.json")).File(), strings.Replace(file, `"begun":[],`, "", 1))
}
