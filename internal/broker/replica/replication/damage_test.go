// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package replication

import (
	"path/filepath"
	"testing"

	"github.com/goddard-mq/goddard/internal/disk/vfs"
)

func TestLostParts(t *testing.T) {
	t.Parallel()
	path := filepath.Join(t.TempDir(), "lostLog.json")
	open := func() *LostParts {
		t.Helper()
		l, err := OpenLostParts(vfs.OS, path)
		if err != nil {
			t.Fatal(err)
		}
		return l
	}
	l := open()
	for _, p := range []LogPart{{100, 200}, {500, 600}, {500, 600}} {
		if err := l.Add(p, 0); err != nil {
			t.Fatal(err)
		}
	}
	l = open()
	for offset, want := range map[int64]bool{99: false, 100: true, 199: true, 200: false, 550: true} {
		if l.Contains(offset) != want {
			t.Errorf("offset %d: %v", offset, !want)
		}
	}
	if err := l.Add(LogPart{700, 800}, 300); err != nil { // retention has removed the first part
		t.Fatal(err)
	}
	if l = open(); l.Contains(100) || !l.Contains(500) || !l.Contains(700) || len(l.parts) != 2 {
		t.Errorf("parts %v", l.parts)
	}
	if err := l.Truncate(600); err != nil {
		t.Fatal(err)
	}
	if l = open(); !l.Contains(500) || l.Contains(700) {
		t.Errorf("parts %v after the log was truncated", l.parts)
	}
}
