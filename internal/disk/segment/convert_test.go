// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package segment

import (
	"bytes"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"

	"github.com/goddard-mq/goddard/internal/disk/faultfs"
	"github.com/goddard-mq/goddard/internal/disk/vfs"
)

const logFileSize = 64 << 10

var logDirs = []string{"/a", "/b"}

// testLog has three files. The tests change the form of the second one, which is alone in its directory.
type testLog struct {
	*Files
	t    *testing.T
	disk *faultfs.Disk
	want []byte // is the content of the second file
}

func (l *testLog) check(err error) {
	l.t.Helper()
	if err != nil {
		l.t.Fatal(err)
	}
}

func newLog(t *testing.T, compressed bool) *testLog {
	t.Helper()
	l := &testLog{t: t}
	for n := 0; len(l.want) < logFileSize; n++ {
		l.want = fmt.Appendf(l.want, "this is the message with the number %d", n)
	}
	l.want = l.want[:logFileSize]
	l.reopen(faultfs.NewDisk())
	for start := int64(0); start < 3*logFileSize; start += logFileSize {
		l.check(l.Create(start))
		l.check(l.WriteAt(l.want, start))
	}
	if compressed {
		l.check(l.Compress(logFileSize, Hooks{}))
	}
	l.check(l.disk.SyncAll("/"))
	return l
}

func (l *testLog) reopen(disk *faultfs.Disk) {
	l.t.Helper()
	handles := NewHandles(disk, 0) // Each use opens its file.
	handles.ReplaceMissing(func(*Files, int64) bool { return true })
	files, err := OpenLog(handles, logFileSize, 1<<20, logDirs, nil)
	l.check(err)
	l.Files, l.disk = files, disk
}

func (l *testLog) names() (names []string) {
	entries, err := l.disk.ReadDir("/b")
	l.check(err)
	for _, e := range entries {
		names = append(names, e.Name())
	}
	return names
}

// verify checks the content of the second file, and that it is in one form, whose size Info knows.
func (l *testLog) verify() Info {
	l.t.Helper()
	l.verifyContent()
	info, _ := l.Info(logFileSize)
	stat, err := l.disk.Stat(l.Path(logFileSize))
	l.check(err)
	if names := l.names(); len(names) != 1 || IsCompressed(names[0]) != info.Compressed || stat.Size() != info.Bytes || l.Infos()[1] != info {
		l.t.Fatalf("the files are %v, with %d bytes, but the log has %+v", names, stat.Size(), info)
	}
	return info
}

func (l *testLog) verifyContent() {
	l.t.Helper()
	got := make([]byte, logFileSize)
	if _, err := l.ReadAt(got, logFileSize); err != nil || !bytes.Equal(got, l.want) {
		l.t.Fatalf("the content is wrong: %v", err)
	}
}

// flip changes the form of the second file.
func (l *testLog) flip(hooks Hooks) error {
	if l.Compressed(logFileSize) {
		return l.Unpack(logFileSize, hooks)
	}
	return l.Compress(logFileSize, hooks)
}

func bothForms(t *testing.T, test func(t *testing.T, compressed bool)) {
	t.Parallel()
	for _, compressed := range []bool{false, true} {
		t.Run(fmt.Sprint("compressed=", compressed), func(t *testing.T) {
			t.Parallel()
			test(t, compressed)
		})
	}
}

func TestCompressAndUnpack(t *testing.T) {
	t.Parallel()
	l := newLog(t, false)
	l.check(l.Pin(logFileSize))
	var read, written, freed int64
	l.check(l.Compress(logFileSize+5, Hooks{
		Pace: func(n, total int64) error { read, written = read+n, total; return nil },
		Replace: func(_ string, do func() error) error {
			before := l.disk.UsedBytes()
			err := do()
			freed = before - l.disk.UsedBytes()
			return err
		},
	}))
	info := l.verify()
	if !info.Compressed || info.Compressible || info.Bytes > logFileSize/4 || read != 2*logFileSize || written != info.Bytes || freed != logFileSize {
		t.Fatalf("%+v; read %d, written %d, freed %d", info, read, written, freed)
	}
	if open := l.disk.OpenFiles(); open != 1 {
		t.Errorf("%d files are open instead of the pinned one", open)
	}
	if l.reopen(l.disk.AfterPowerCut(1)); l.verify() != info {
		t.Fatalf("after a restart: %+v", l.verify())
	}
	if _, err := OpenLog(l.handles, logFileSize/2, 0, logDirs[1:], nil); err == nil || !strings.Contains(err.Error(), "must not change") {
		t.Errorf("with another file size: %v", err)
	}
	l.check(l.Unpack(logFileSize, Hooks{}))
	if info := l.verify(); info.Compressed || !info.Compressible {
		t.Fatalf("%+v", info)
	}
}

func TestCrashAtEachStepOfAChangeOfForm(t *testing.T) {
	bothForms(t, func(t *testing.T, compressed bool) {
		for step, done := 0, false; !done; step++ {
			for seed := range uint64(8) {
				l := newLog(t, compressed)
				l.disk.CutPowerAt(l.disk.Ops() + step)
				done = l.flip(Hooks{}) == nil
				if seed%2 == 0 { // The power fails only after the next start.
					l.reopen(l.disk.AfterKill())
					l.want[9] = '!'
					l.check(l.WriteAt(l.want[9:10], logFileSize+9))
					l.check(l.Datasync(logFileSize))
				}
				l.reopen(l.disk.AfterPowerCut(seed))
				if info := l.verify(); done && info.Compressed == compressed {
					t.Fatalf("step %d, seed %d: the change is undone", step, seed)
				}
			}
		}
	})
}

func TestErrorAtEachStepOfAChangeOfForm(t *testing.T) {
	bothForms(t, func(t *testing.T, compressed bool) {
		for step, done := 0, false; !done; step++ {
			for seed := range uint64(5) {
				l, ops := newLog(t, compressed), 0
				l.disk.FailWrites(func(faultfs.Op) error {
					if ops++; ops == step+1 {
						return syscall.ENOSPC
					}
					return nil
				})
				done = l.flip(Hooks{}) == nil
				l.disk.FailWrites(nil)
				l.verifyContent()
				if seed == 0 {
					if l.check(l.Remove(logFileSize)); l.names() != nil {
						t.Fatalf("step %d: %v remains", step, l.names())
					}
					continue
				}
				l.want[9] = '!'
				l.check(l.WriteAt(l.want[9:10], logFileSize+9))
				l.check(l.Datasync(logFileSize))
				l.verify()
				l.reopen(l.disk.AfterPowerCut(seed))
				l.verify()
			}
		}
	})
}

func TestChangeOfFormGivesWay(t *testing.T) {
	bothForms(t, func(t *testing.T, compressed bool) {
		errStop := errors.New("stop")
		for want, disturb := range map[error]func(l *testLog) error{
			errStop: func(*testLog) error { return errStop },
			ErrGone: func(l *testLog) error { return l.Remove(logFileSize) },
			ErrChanged: func(l *testLog) error {
				clear(l.want[5:10])
				return l.Zero(logFileSize+5, 5)
			},
		} {
			for step := range 3 { // These are the copy, the comparison and the replacement.
				l, calls := newLog(t, compressed), 0
				hook := func(_, _ int64) error {
					if calls++; calls == step+1 {
						return disturb(l)
					}
					return nil
				}
				err := l.flip(Hooks{Pace: hook, Replace: func(_ string, do func() error) error {
					if err := hook(0, 0); err != nil {
						return err
					}
					return do()
				}})
				gone := errors.Is(want, ErrGone)
				if !errors.Is(err, want) || gone && l.names() != nil || !gone && l.verify().Compressed != compressed {
					t.Fatalf("step %d: %v instead of %v, with the files %v", step, err, want, l.names())
				}
			}
		}
	})
}

func TestCopyThatDiffersIsDropped(t *testing.T) {
	bothForms(t, func(t *testing.T, compressed bool) {
		l := newLog(t, compressed)
		err := l.flip(Hooks{Pace: func(_, written int64) error {
			if written == 0 {
				return nil
			}
			path := l.plainPath(logFileSize) + copySuffix
			stored, err := vfs.ReadFile(l.disk, path)
			l.check(err)
			stored[len(stored)/2] ^= 1
			return vfs.WriteFile(l.disk, path, stored)
		}})
		if err == nil || l.verify().Compressed != compressed {
			t.Fatal(err)
		}
	})
}

func TestIncompressibleFileIsTriedOnce(t *testing.T) {
	t.Parallel()
	l := newLog(t, false)
	_, _ = rand.NewChaCha8([32]byte{}).Read(l.want)
	l.check(l.WriteAt(l.want, logFileSize))
	l.check(l.Compress(logFileSize, Hooks{}))
	l.check(l.Compress(logFileSize, Hooks{Pace: func(_, _ int64) error { return errors.New("it is read again") }}))
	if info := l.verify(); info.Compressed || info.Compressible {
		t.Fatalf("%+v", info)
	}
	clear(l.want[100:])
	l.check(l.Zero(logFileSize+100, logFileSize-100))
	if l.check(l.Compress(logFileSize, Hooks{})); !l.verify().Compressed {
		t.Fatal("the changed file stays plain")
	}
}

func TestGrownFileIsCompressedAgain(t *testing.T) {
	t.Parallel()
	l := newLog(t, true)
	l.want[9] = '!'
	l.check(l.WriteAt(l.want[9:10], logFileSize+9))
	grown := l.verify()
	if l.reopen(l.disk.AfterKill()); l.verify() != grown || !grown.Compressible {
		t.Fatalf("%+v, and after a restart %+v", grown, l.verify())
	}
	l.check(l.Compress(logFileSize, Hooks{}))
	if info := l.verify(); !info.Compressed || info.Compressible || info.Bytes >= grown.Bytes {
		t.Fatalf("%+v", info)
	}
}

func TestDeletedCompressedFileIsRepairedOnAFullDisk(t *testing.T) {
	t.Parallel()
	for _, atStart := range []bool{false, true} {
		l := newLog(t, true)
		l.check(l.Compress(0, Hooks{}))
		l.disk.SetCapacity(l.disk.UsedBytes() + 4<<10)
		l.check(l.disk.Remove(l.Path(logFileSize)))
		if atStart {
			l.reopen(l.disk.AfterKill())
			l.check(l.Create(l.Gaps()[0]))
		}
		if missing, err := l.Missing(); missing != nil || err != nil {
			t.Fatal(missing, err)
		}
		content := l.want
		l.want = make([]byte, logFileSize)
		l.verify()
		l.want = content
		l.check(l.WriteAt(content, logFileSize))
		if !l.verify().Compressed {
			t.Fatal("the replacement is plain")
		}
	}
}

func TestDoubtedReadOfACompressedFileIsNoDamage(t *testing.T) {
	t.Parallel()
	l := newLog(t, true)
	l.check(l.Pin(logFileSize))
	errDoubt := errors.New("the whole disk fails")
	l.handles.DoubtLosses(func(string) error { return errDoubt })
	l.disk.FailReads(func(faultfs.Op) error { return syscall.EIO })
	if _, err := l.ReadAt(make([]byte, 1), logFileSize); !errors.Is(err, errDoubt) || vfs.DataLost(err) {
		t.Fatal(err)
	}
	l.disk.FailReads(nil)
	l.verify()
}

func TestUnreadableBlockIsNotCopied(t *testing.T) {
	t.Parallel()
	l := newLog(t, true)
	l.check(l.Pin(logFileSize))
	last := l.verify().Bytes - 1
	l.Uncache(0, 3*logFileSize)
	l.disk.FailReads(func(op faultfs.Op) error {
		if op.Kind == faultfs.OpRead && IsCompressed(op.Path) && op.Off+op.N > last {
			return syscall.EIO
		}
		return nil
	})
	if err := l.Unpack(logFileSize, Hooks{}); !errors.Is(err, syscall.EIO) || l.handles.FailedReads() != 1 {
		t.Fatal(err, l.handles.FailedReads())
	}
	l.disk.FailReads(nil)
	l.verify()
}

func TestReadsAndWritesDuringChangesOfForm(t *testing.T) {
	t.Parallel()
	l := newLog(t, false)
	var users sync.WaitGroup
	users.Go(func() {
		for range 60 {
			if err := l.flip(Hooks{}); err != nil && !errors.Is(err, ErrChanged) {
				t.Error(err)
			}
		}
	})
	for at := int64(0); at < 10; at++ {
		l.want[at] = '!'
		l.check(l.WriteAt(l.want[at:at+1], logFileSize+at))
		for range 20 {
			l.verifyContent()
		}
	}
	users.Wait()
	l.verify()
}

func TestOtherProgramsReadBothForms(t *testing.T) {
	bothForms(t, func(t *testing.T, compressed bool) {
		l := newLog(t, compressed)
		listed, err := ListLog(l.disk, "/b")
		if err != nil || !slices.Equal(listed, []LogFile{{l.Path(logFileSize), logFileSize}}) {
			t.Fatal(listed, err)
		}
		l.check(l.flip(Hooks{}))
		if !compressed { // The size in the header is lost, but another file tells it.
			raw, err := l.disk.Open(l.Path(logFileSize), os.O_RDWR)
			l.check(err)
			l.check(raw.Zero(0, 20))
			l.check(vfs.WriteFile(l.disk, "/b/"+Name(3*logFileSize), l.want))
		}
		file, err := OpenLogFile(l.disk, listed[0].Path)
		l.check(err)
		ops, got := l.disk.Ops(), make([]byte, logFileSize)
		if _, err := file.ReadAt(got, 0); err != nil || !bytes.Equal(got, l.want) || l.disk.Ops() != ops {
			t.Fatal(err)
		}
	})
}
