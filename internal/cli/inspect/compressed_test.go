// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package inspect

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/goddard-mq/goddard/internal/disk/segment"
	"github.com/goddard-mq/goddard/internal/disk/vfs"
)

// compressLog compresses all files of a closed store but the last, and returns the path of the first.
func compressLog(t *testing.T, dir string) (first string) {
	t.Helper()
	log, err := OpenLog(dir)
	if err != nil {
		t.Fatal(err)
	}
	defer log.Close()
	files, err := segment.OpenLog(segment.NewHandles(vfs.OS, 0), log.FileSize, 0, []string{filepath.Join(dir, logName)}, nil)
	if err != nil {
		t.Fatal(err)
	}
	defer files.Close()
	for _, start := range files.Starts()[:files.Len()-1] {
		if err := files.Compress(start, segment.Hooks{}); err != nil || !files.Compressed(start) {
			t.Fatalf("the file at %d is not compressed: %v", start, err)
		}
	}
	return files.Path(0)
}

func TestVerifyAndRebuildWithCompressedFiles(t *testing.T) {
	t.Parallel()
	dir := writeStore(t)
	queues := queueBytes(t, dir)
	first := compressLog(t, dir)
	res, err := rebuild(t, dir, true)
	if err != nil {
		t.Fatal(err)
	}
	wantRight(t, res.After)
	if err := sameTrees(queues, queueBytes(t, dir)); err != nil || res.After.Messages != records {
		t.Fatal(err, jsonOf(t, res.After))
	}

	stored, err := os.ReadFile(first)
	if err != nil {
		t.Fatal(err)
	}
	for _, flipped := range []byte{0x01, 0xf0} { // One bit loses nothing, but five do.
		stored[len(stored)/4] ^= flipped // This is inside the first of two frames.
		if err := os.WriteFile(first, stored, 0o600); err != nil {
			t.Fatal(err)
		}
		before := tree(t, dir)
		r := verifyDir(t, dir)
		if flipped == 0x01 {
			wantRight(t, r)
		} else if len(r.Findings) == 0 || r.Findings[0].File != first || r.Findings[0].Severity != Damaged {
			t.Errorf("%s", jsonOf(t, r))
		}
		if err := sameTrees(before, tree(t, dir)); err != nil {
			t.Error("verify changed the store: ", err)
		}
	}
}

func TestOneCompressedFileIsALog(t *testing.T) {
	t.Parallel()
	log, err := OpenLog(compressLog(t, writeStore(t)))
	if err != nil {
		t.Fatal(err)
	}
	defer log.Close()
	var end int64
	err = log.Walk(t.Context(), 0, log.End(), func(p *Piece) error {
		if end += p.Size; p.Kind != RecordPiece && p.Kind != BlankPiece || p.Invalid {
			t.Errorf("%+v", p)
		}
		return nil
	})
	if err != nil || end != log.FileSize || end == 0 {
		t.Fatal(end, err)
	}
}

func TestVerifyNamesFilesThatWerePutBackWrongly(t *testing.T) {
	t.Parallel()
	dir := writeStore(t)
	compressed := compressLog(t, dir)
	plain := strings.TrimSuffix(compressed, ".compressed")
	fails := func(err error, words string) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
		if _, err := Verify(t.Context(), options(t, dir)); err == nil || !strings.Contains(err.Error(), words) {
			t.Errorf("got %v, want %q", err, words)
		}
	}
	fails(os.WriteFile(plain, make([]byte, 32<<10), 0o600), plain+" and "+compressed+" are two forms of one log file, but they differ")
	fails(os.Rename(compressed, plain), "rename it to "+compressed)
}
