// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package compactfile

import (
	"bytes"
	"errors"
	"testing"

	"github.com/goddard-mq/goddard/internal/disk/faultfs"
	"github.com/goddard-mq/goddard/internal/disk/vfs"
	"github.com/goddard-mq/goddard/internal/wire/message"
)

func writeSegment(t testing.TB, count, bodyBytes int) (f Files, s Segment, content []byte) {
	f = Files{FS: faultfs.NewDisk(), Root: "/store"}
	for i := range count {
		content = message.AppendRecord(content, &message.Record{Topic: []byte("T"), QueueOffset: int64(3 * i), Body: make([]byte, bodyBytes)})
	}
	s, err := f.Write(content)
	if err == nil {
		content, err = f.Content(&s)
	}
	if err != nil {
		t.Fatal(err)
	}
	return f, s, content
}

// readAs replaces the file of a segment, and reads all blocks.
func readAs(t *testing.T, f Files, s *Segment, content []byte) (all []byte, err error) {
	if err := errors.Join(vfs.CreateDir(f.FS, f.Dir()), vfs.ReplaceFile(f.FS, f.Path(s.Name), content)); err != nil {
		t.Fatal(err)
	}
	blocks, err := f.Index(s)
	for _, b := range blocks {
		records, err := f.ReadBlock(s, b)
		if err != nil {
			return nil, err
		}
		all = append(all, records...)
	}
	return all, err
}

func TestBlocksHaveAllRecords(t *testing.T) {
	f, s, content := writeSegment(t, 10, 10_000)
	if got, err := readAs(t, f, &s, content); err != nil || !bytes.Equal(got, content[:s.RecordBytes]) || s.Last != 27 || s.Size != s.RecordBytes+3*entryBytes+4 {
		t.Errorf("%d bytes of %+v: %v", len(got), s, err)
	}
}

func TestEveryWrongByteIsFound(t *testing.T) {
	f, s, content := writeSegment(t, 2, 5)
	for i := range content {
		wrong := bytes.Clone(content)
		wrong[i] ^= 1
		for _, damaged := range [][]byte{wrong, content[:i]} {
			_, err := readAs(t, f, &s, damaged)
			if _, whole := f.Content(&s); !errors.Is(err, ErrDamaged) || !errors.Is(whole, ErrDamaged) {
				t.Fatalf("byte %d: %v, %v", i, err, whole)
			}
		}
	}
}

func FuzzFiles(f *testing.F) {
	_, s, content := writeSegment(f, 2, 5)
	f.Add(EncodeCatalog([]*Queue{{Topic: "T", Next: 9, Segments: []Segment{s}}}), content)
	f.Fuzz(func(t *testing.T, catalog, content []byte) {
		queues, _ := DecodeCatalog(catalog)
		for _, q := range queues {
			for _, s := range q.Segments {
				if got, err := readAs(t, Files{FS: faultfs.NewDisk(), Root: "/store"}, &s, content); err == nil && !bytes.HasPrefix(content, got) {
					t.Error("the blocks are not those of the file")
				}
			}
		}
	})
}
