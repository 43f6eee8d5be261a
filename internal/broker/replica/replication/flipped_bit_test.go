// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package replication

import (
	"encoding/binary"
	"errors"
	"slices"
	"testing"

	"github.com/goddard-mq/goddard/internal/disk/faultfs"
	"github.com/goddard-mq/goddard/internal/disk/vfs"
	"github.com/goddard-mq/goddard/internal/wire/message"
)

func TestFlipInEpochFileOrItsBackup(t *testing.T) {
	t.Parallel()
	const path = "/store/epochFileCheckpoint"
	want := Epochs{{1, 0}, {2, 100}, {4, 2000}}
	disk := faultfs.NewDisk()
	if err := disk.MkdirAll("/store"); err != nil {
		t.Fatal(err)
	}
	open := func() *EpochFile {
		f, err := OpenEpochs(disk, path)
		if err != nil {
			t.Fatal(err)
		}
		return f
	}
	for _, e := range want {
		if err := open().Begin(e); err != nil {
			t.Fatal(err)
		}
	}
	for _, name := range []string{path, path + ".bak"} {
		for bit := range 8 * len(want.Encode()) {
			content := want.Encode()
			content[bit/8] ^= 1 << (bit % 8)
			if err := vfs.WriteFile(disk, name, content); err != nil {
				t.Fatal(err)
			}
			f := open()
			if !slices.Equal(f.All(), want) || (f.Damage() != nil) != (name == path) {
				t.Fatalf("bit %d of %s: the epochs are %v, the damage is %v", bit, name, f.All(), f.Damage())
			}
			for _, damaged := range []bool{true, false} {
				if repaired, err := f.Repair(); repaired != damaged || err != nil {
					t.Fatalf("bit %d of %s: repaired is %v, want %v: %v", bit, name, repaired, damaged, err)
				}
			}
		}
	}
	if err := errors.Join(vfs.WriteFile(disk, path, []byte("x")), disk.Remove(path+".bak")); err != nil {
		t.Fatal(err)
	}
	if f := open(); len(f.All()) > 0 || f.Damage() == nil {
		t.Fatalf("without a backup, the epochs are %v, and the damage is %v", f.All(), f.Damage())
	}
}

func TestFlipInTheUnusedEndOfAFileIsNotCompared(t *testing.T) {
	t.Parallel()
	const unused = 100
	file := binary.BigEndian.AppendUint32([]byte("records"), message.BlankSize+unused)
	file = binary.BigEndian.AppendUint32(file, message.MagicBlank)
	file = append(file, make([]byte, unused)...)
	file[len(file)-3] = 1
	if got := unusedEnd(file); got != unused {
		t.Fatalf("%d bytes are unused, want %d", got, unused)
	}
}
