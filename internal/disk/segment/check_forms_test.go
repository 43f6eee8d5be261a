// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package segment

import (
	"bytes"
	"errors"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/goddard-mq/goddard/internal/disk/faultfs"
	"github.com/goddard-mq/goddard/internal/disk/vfs"
)

// refused checks that a start fails with certain words, and leaves the files at some paths as they are.
func (l *testLog) refused(words string, paths ...string) {
	l.t.Helper()
	contents := func() (all [][]byte) {
		for _, path := range paths {
			b, err := vfs.ReadFile(l.disk, path)
			l.check(err)
			all = append(all, b)
		}
		return all
	}
	before := contents()
	if _, err := OpenLog(l.handles, logFileSize, 0, logDirs, nil); err == nil || !strings.Contains(err.Error(), words) {
		l.t.Fatalf("got %v, want %q", err, words)
	}
	if !slices.EqualFunc(contents(), before, bytes.Equal) {
		l.t.Fatal("the refused start has changed a file")
	}
}

func TestFormsThatDifferAreBothKept(t *testing.T) {
	t.Parallel()
	l := newLog(t, true)
	plain, compressed := l.plainPath(logFileSize), l.Path(logFileSize)
	damaged := bytes.Clone(l.want)
	clear(damaged[logFileSize-100:])
	for _, content := range [][]byte{damaged, l.want[:logFileSize/2], nil} {
		l.check(vfs.WriteFile(l.disk, plain, content))
		l.refused(plain+" and "+compressed, plain, compressed)
	}
	l.check(vfs.WriteFile(l.disk, plain, l.want))
	if l.reopen(l.disk); l.verify().Compressed {
		t.Fatal("of two equal forms, the compressed one has won")
	}
}

func TestFileWithTheNameOfTheOtherFormIsRefused(t *testing.T) {
	bothForms(t, func(t *testing.T, compressed bool) {
		for _, start := range []int64{logFileSize, 2 * logFileSize} { // A start would extend the last file.
			l := newLog(t, false)
			l.check(l.WriteAt([]byte(recordMagic), start+4))
			wrong := l.plainPath(start) + compressedSuffix
			if compressed {
				l.check(l.Compress(start, Hooks{}))
				wrong = l.plainPath(start)
			}
			right := l.Path(start)
			l.check(l.disk.Rename(right, wrong))
			l.refused("rename it to "+right, wrong)
			l.check(l.disk.Rename(wrong, right))
			l.reopen(l.disk)
		}
	})
}

// The process is killed after it has removed the original, and before it has synced the directory.
func TestPowerCutAfterARestartBringsNoOtherFormBack(t *testing.T) {
	bothForms(t, func(t *testing.T, compressed bool) {
		for seed := range uint64(8) {
			l, syncs := newLog(t, compressed), 0
			l.disk.FailWrites(func(op faultfs.Op) error {
				if op.Kind == faultfs.OpSyncDir {
					if syncs++; syncs == 2 {
						return syscall.EIO
					}
				}
				return nil
			})
			if err := l.flip(Hooks{}); !errors.Is(err, syscall.EIO) {
				t.Fatal(err)
			}
			l.reopen(l.disk) // AfterKill would make the names durable.
			l.want[9] = '!'
			l.check(l.WriteAt(l.want[9:10], logFileSize+9))
			l.check(l.Datasync(logFileSize))
			l.reopen(l.disk.AfterPowerCut(seed))
			l.verify()
		}
	})
}
