// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package store

import (
	"bytes"
	"errors"
	"log/slog"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"

	"github.com/goddard-mq/goddard/internal/disk/faultfs"
)

// logLines collects what is logged.
type logLines struct {
	mu  sync.Mutex
	buf bytes.Buffer
}

func (l *logLines) Write(b []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.buf.Write(b)
}

// count is the number of lines that have a text.
func (l *logLines) count(text string) int {
	l.mu.Lock()
	defer l.mu.Unlock()
	return strings.Count(l.buf.String(), text)
}

func (l *logLines) deps(d *Deps) { d.Logger = slog.New(slog.NewTextHandler(l, nil)) }

// All reasons why the next log file cannot be created are temporary: messages are refused with the reason as long as it
// lasts, and taken again afterwards, without a restart.
func TestNextLogFileCannotBeCreated(t *testing.T) {
	t.Parallel()
	refuse := func(errno syscall.Errno, kind faultfs.OpKind) func(*faultfs.Disk, bool) {
		return func(disk *faultfs.Disk, on bool) {
			disk.FailWrites(nil)
			if !on {
				return
			}
			created := "" // nothing happens to the files before
			disk.FailWrites(func(op faultfs.Op) error {
				if op.Kind == faultfs.OpCreate && strings.Contains(op.Path, "/commitlog/") {
					created = op.Path
				}
				if created != "" && op.Kind == kind && (op.Path == created || op.Path == filepath.Dir(created)) {
					return errno
				}
				return nil
			})
		}
	}
	for _, c := range []struct {
		situation string
		errno     syscall.Errno
		set       func(disk *faultfs.Disk, on bool)
	}{
		{"no file descriptor for anything", syscall.EMFILE, func(disk *faultfs.Disk, on bool) {
			limit := 0
			if on {
				limit = disk.OpenFiles()
			}
			disk.LimitOpenFiles(limit)
		}},
		{"no file descriptor in the machine", syscall.ENFILE, refuse(syscall.ENFILE, faultfs.OpCreate)},
		{"no memory", syscall.ENOMEM, refuse(syscall.ENOMEM, faultfs.OpCreate)},
		{"no permission", syscall.EACCES, refuse(syscall.EACCES, faultfs.OpCreate)},
		{"too large for a limit", syscall.EFBIG, refuse(syscall.EFBIG, faultfs.OpTruncate)},
		{"no quota for the blocks", syscall.EDQUOT, refuse(syscall.EDQUOT, faultfs.OpAllocate)},
		{"the new file cannot be synced", syscall.EIO, refuse(syscall.EIO, faultfs.OpSync)},
		{"its directory cannot be synced", syscall.EIO, refuse(syscall.EIO, faultfs.OpSyncDir)},
	} {
		t.Run(c.situation, func(t *testing.T) {
			flushTypes(t, func(t *testing.T, flush FlushDiskType) {
				cfg := small("/store")
				cfg.Flush = flush
				cfg.Files.OpenFiles = 8
				disk, lines := faultfs.NewDisk(), &logLines{}
				s := open(t, cfg, on(disk), lines.deps)
				stored := int64(0)
				for round := range 2 {
					put(t, s, msg("T", 0, "first"))
					stored++
					c.set(disk, true)
					refused := 0
					for i := 0; refused < 100; i++ {
						switch a := try(t, s, msg("T", 0, strings.Repeat("b", 2000))); a.Status {
						case OK:
							stored++
						case ServiceNotAvailable:
							if refused++; !errors.Is(a.Err, c.errno) {
								t.Fatalf("refused without the cause: %v", a.Err)
							}
						default:
							t.Fatalf("%v: %v", a.Status, a.Err)
						}
						if i > 1000 {
							t.Fatal("the log goes on without a new file")
						}
					}
					if err := s.Writable(); !errors.Is(err, c.errno) {
						t.Errorf("writable: %v", err)
					}
					c.set(disk, false)
					s.log.Retry() // as the watch over the disks does every second
					if err := s.Writable(); err != nil {
						t.Fatalf("messages are not accepted again: %v", err)
					}
					if a := put(t, s, msg("T", 0, "again"))[0]; a.QueueOffset != stored {
						t.Fatalf("round %d: the first message after that got offset %d, want %d", round, a.QueueOffset, stored)
					}
					stored++
				}
				for _, text := range []string{"level=ERROR", "cannot prepare the next log file"} {
					if n := lines.count(text); n > 1 {
						t.Errorf("%d lines about %q", n, text)
					}
				}
				if lines.count("messages are accepted") != 1 {
					t.Error("it is not logged once that messages are accepted again")
				}
				if err := s.Close(); err != nil {
					t.Fatal(err)
				}
				s = open(t, cfg, on(disk))
				if got := readAll(t, s, "T", 0, 0); int64(len(got)) != stored {
					t.Errorf("%d messages after a restart, want %d", len(got), stored)
				}
			})
		})
	}
}
