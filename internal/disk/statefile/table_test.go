// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package statefile

import (
	"bufio"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/goddard-mq/goddard/internal/disk/faultfs"
	"github.com/goddard-mq/goddard/internal/disk/vfs"
)

const pairsPath = "/config/pairs"

// pairs is a table whose file has lines KEY=VALUE and ends with a dot. A record is such a line.
type pairs struct {
	*Table
	values map[string]string
}

func loadPairs(fsys vfs.FS, o TableOptions) (*pairs, error) {
	p := &pairs{values: map[string]string{}}
	o.FS, o.Path, o.Logger = fsys, pairsPath, slog.New(slog.DiscardHandler)
	o.Encode = func(w *bufio.Writer) error {
		for _, key := range slices.Sorted(maps.Keys(p.values)) {
			_, _ = fmt.Fprintf(w, "%s=%s\n", key, p.values[key])
		}
		return w.WriteByte('.')
	}
	apply := func(lines []byte) error {
		for line := range strings.FieldsSeq(string(lines)) {
			key, value, _ := strings.Cut(line, "=")
			p.values[key] = value
		}
		return nil
	}
	p.Table = NewTable(o)
	_, err := p.Load(func(b []byte) error {
		if b[len(b)-1] != '.' {
			return errors.New("the dot is missing")
		}
		return apply(b[:len(b)-1])
	}, apply)
	return p, err
}

func succeed(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// openPairs opens a table that counts as large.
func openPairs(t testing.TB, disk *faultfs.Disk) *pairs {
	t.Helper()
	p, err := loadPairs(WithSmallBytes(disk, 0), TableOptions{})
	succeed(t, err)
	return p
}

// set gives keys a value in one batch.
func (p *pairs) set(value string, keys ...string) error {
	for _, key := range keys {
		p.values[key] = value
		p.Append([]byte(key + "=" + value))
	}
	return p.Flush()
}

func hasJournal(disk *faultfs.Disk) bool {
	_, err := disk.Stat(pairsPath + journalSuffix)
	return !errors.Is(err, fs.ErrNotExist)
}

func TestTableCostFollowsTheChanges(t *testing.T) {
	t.Parallel()
	value := strings.Repeat("v", 1000)
	for _, size := range []int{100, 1000} {
		disk := diskWithDir(t)
		p, err := loadPairs(disk, TableOptions{})
		succeed(t, err)
		for i := range size {
			p.values[fmt.Sprint(i)] = value
		}
		succeed(t, p.set(value, "0"))
		var written, largest int64
		disk.Trace(func(op faultfs.Op) {
			if op.Kind == faultfs.OpWrite {
				written, largest = written+op.N, max(largest, op.N)
			}
		})
		const changes = 1100
		for i := range changes {
			succeed(t, p.set(value, fmt.Sprint(i%size)))
		}
		if each := written / changes; each < 2000 || each > 3200 || largest > streamBytes { // journal, snapshot and backup
			t.Errorf("%d entries: %d bytes for each change, and %d in one write", size, each, largest)
		}
	}
}

func TestTableWithoutJournal(t *testing.T) {
	t.Parallel()
	for name, row := range map[string]struct {
		small int64
		allow error
		stop  bool
	}{"small": {small: defaultSmallBytes}, "not allowed": {allow: errors.New("older format")}, "clean stop": {stop: true}} {
		disk := diskWithDir(t)
		p, err := loadPairs(WithSmallBytes(disk, row.small), TableOptions{AllowJournal: func() error { return row.allow }})
		succeed(t, errors.Join(err, p.set("1", "a"), p.set("2", "b")))
		if row.stop {
			succeed(t, p.Complete())
		}
		if content, _ := vfs.ReadFile(disk, pairsPath); string(content) != "a=1\nb=2\n." || hasJournal(disk) {
			t.Errorf("%s: file %q, journal %v", name, content, hasJournal(disk))
		}
	}
}

// Each operation of a run with several snapshots fails once. The values repeat, so that some snapshots equal earlier ones.
func TestTableSurvivesEachFailure(t *testing.T) {
	t.Parallel()
	for _, failure := range []string{"power cut", "kill", "full disk", "I/O error"} {
		for at, reached := 0, true; reached; at++ {
			disk, ops := diskWithDir(t), 0
			p := openPairs(t, disk)
			disk.FailWrites(func(faultfs.Op) error {
				switch ops++; {
				case failure == "full disk" && ops > at && ops < at+5:
					return syscall.ENOSPC
				case failure == "I/O error" && ops == at+1:
					return syscall.EIO
				}
				return nil
			})
			if failure == "power cut" || failure == "kill" {
				disk.CutPowerAt(disk.Ops() + at)
			}
			allowed := []string{""}
			for i := 0; i < 12 && ops < at+25; i++ {
				value := strings.Repeat(fmt.Sprint(i%3), 900)
				err := p.set(value, "a", "b")
				if allowed = append(allowed, value); err == nil {
					allowed = []string{value}
				} else if errors.Is(err, faultfs.ErrPowerCut) {
					break
				}
			}
			reached = ops+1 >= at
			if failure == "kill" {
				disk = disk.AfterKill()
				openPairs(t, disk)
			}
			disk = disk.AfterPowerCut(uint64(at))
			p = openPairs(t, disk)
			if a, b := p.values["a"], p.values["b"]; a != b || !slices.Contains(allowed, a) {
				t.Fatalf("%s at operation %d: values %.1q and %.1q, want one of %.1q", failure, at, a, b, allowed)
			}
			succeed(t, p.set("next", "c"))
			if !maps.Equal(p.values, openPairs(t, disk.AfterPowerCut(1)).values) {
				t.Fatalf("%s at operation %d: a change after the restart is lost", failure, at)
			}
		}
	}
}

func TestTableAfterOthersChangedItsFiles(t *testing.T) {
	t.Parallel()
	for name, row := range map[string]struct {
		suffix, old, next string
		want              string // the values of a, b and c
		strictFails       bool
	}{
		"rewritten file":  {"", "a=1", "a=7", "7", false},
		"damaged file":    {"", ".", "", "123", true},
		"torn tail":       {journalSuffix, "c=3", "c", "12", false},
		"damaged journal": {journalSuffix, "b=2", "b=7", "1", true},
		"damaged header":  {journalSuffix, "goddard", "gaddard", "1", true},
	} {
		disk := diskWithDir(t)
		p := openPairs(t, disk)
		succeed(t, errors.Join(p.set("1", "a"), p.set("2", "b"), p.set("3", "c")))
		content, err := vfs.ReadFile(disk, pairsPath+row.suffix)
		succeed(t, errors.Join(err, vfs.WriteFile(disk, pairsPath+row.suffix, []byte(strings.Replace(string(content), row.old, row.next, 1)))))
		if _, err := loadPairs(disk, TableOptions{Strict: true}); (err != nil) != row.strictFails {
			t.Errorf("%s: a strict table returns %v", name, err)
		}
		succeed(t, openPairs(t, disk).set("4", "d"))
		if v := openPairs(t, disk).values; v["a"]+v["b"]+v["c"] != row.want || v["d"] != "4" {
			t.Errorf("%s: %v", name, v)
		}
	}
}

func TestTableContinuesWithoutSpaceForASnapshot(t *testing.T) {
	t.Parallel()
	disk := diskWithDir(t)
	p := openPairs(t, disk)
	succeed(t, p.set(strings.Repeat("v", 100_000), "large"))
	disk.SetCapacity(disk.UsedBytes() + 150_000)
	for i := range 13 {
		succeed(t, p.set(strings.Repeat("v", 10_000+i), "a"))
	}
	if err := p.Complete(); !errors.Is(err, syscall.ENOSPC) {
		t.Errorf("Complete: %v", err)
	}
	if !maps.Equal(p.values, openPairs(t, disk.AfterPowerCut(1)).values) {
		t.Error("changes are lost")
	}
}

func FuzzTableJournal(f *testing.F) {
	f.Add([]byte("\x03a=1\x00"), []byte("\x00\x00\x00\x01torn tail"))
	f.Fuzz(func(t *testing.T, batch, tail []byte) {
		disk := diskWithDir(t)
		content := append(appendRecord(appendRecord(nil, journalHeader(fingerprint{})), batch), tail...)
		succeed(t, vfs.WriteFile(disk, pairsPath+journalSuffix, content))
		applied := 0
		j, _ := readChanges(disk, pairsPath, fingerprint{}, func(_ int64, record []byte) error { applied += len(record); return nil })
		if j.Stale || j.End > j.Size || applied > len(batch)+len(tail) {
			t.Errorf("%+v after %d bytes of changes", j, applied)
		}
	})
}

func diskWithDir(t testing.TB) *faultfs.Disk {
	t.Helper()
	disk := faultfs.NewDisk()
	succeed(t, vfs.CreateDir(disk, "/config"))
	return disk
}
