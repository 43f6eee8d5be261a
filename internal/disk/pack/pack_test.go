// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package pack

import (
	"bytes"
	"errors"
	"maps"
	"math/rand/v2"
	"os"
	"slices"
	"testing"

	"github.com/goddard-mq/goddard/internal/disk/faultfs"
	"github.com/goddard-mq/goddard/internal/disk/vfs"
)

func openSmall(t *testing.T, disk vfs.FS) *Pack {
	t.Helper()
	must(t, vfs.CreateDir(disk, "/pack"))
	p, err := Open(disk, "/pack", os.O_RDWR)
	must(t, err)
	p.fileBytes, p.spareBytes = 2000, 500
	return p
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

type pageName struct {
	Name
	start int64
}

// firstBytes returns the first byte of each page.
func firstBytes(t *testing.T, p *Pack) map[pageName]byte {
	t.Helper()
	pages := map[pageName]byte{}
	for _, name := range p.Names() {
		for _, start := range p.Stream(name).Starts() {
			var b [1]byte
			_, err := p.Stream(name).ReadAt(b[:], start)
			must(t, err)
			pages[pageName{name, start}] = b[0]
		}
	}
	return pages
}

// After a power cut at any moment, also during a compaction, the pack has a state that it has had since its last Sync.
func TestPowerCuts(t *testing.T) {
	t.Parallel()
	disk, rng := faultfs.NewDisk(), rand.New(rand.NewPCG(1, 2))
	states := []map[pageName]byte{{}}
	var p *Pack
	for life := range 200 {
		p = openSmall(t, disk)
		now := firstBytes(t, p)
		if !slices.ContainsFunc(states, func(s map[pageName]byte) bool { return maps.Equal(s, now) }) {
			t.Fatalf("life %d: the pack has %v, want one of %v", life, now, states)
		}
		states = append(states[:0], maps.Clone(now))
		disk.CutPowerAt(disk.Ops() + 1 + rng.IntN(60))
		for err := error(nil); err == nil; states = append(states, maps.Clone(now)) {
			page := pageName{Name{"T", rng.Int32N(3)}, rng.Int64N(6) * PageSize}
			switch rng.IntN(10) {
			case 0:
				if err = p.Sync(); err == nil {
					states = nil
				}
			case 1:
				err = p.Compact()
			case 2, 3:
				delete(now, page)
				err = p.Stream(page.Name).Remove(page.start)
			default:
				now[page] = byte(rng.Int())
				err = p.Stream(page.Name).WriteAt(bytes.Repeat([]byte{now[page]}, 1+rng.IntN(200)), page.start)
			}
		}
		disk = disk.AfterPowerCut(rng.Uint64())
	}
	if p.first < 100 || len(p.files) > 10 {
		t.Errorf("%d files were compacted and %d are left, want many and few", p.first, len(p.files))
	}
}

func TestEachWrongByteIsNoticed(t *testing.T) {
	t.Parallel()
	disk := faultfs.NewDisk()
	p := openSmall(t, disk)
	s := p.Stream(Name{"T", 1})
	must(t, errors.Join(s.WriteAt([]byte("units"), 0), p.Sync()))
	good, err := vfs.ReadFile(disk, p.path(0))
	must(t, err)
	for i := range good {
		bad := bytes.Clone(good)
		bad[i] ^= 4
		_, err := p.files[0].WriteAt(bad, 0)
		must(t, err)
		if _, err := Open(disk, "/pack", os.O_RDONLY); !errors.Is(err, ErrDamaged) {
			t.Errorf("byte %d, Open: %v", i, err)
		}
		if i >= headerSize {
			if _, err := s.ReadAt(make([]byte, 1), 0); !errors.Is(err, ErrDamaged) {
				t.Errorf("byte %d, ReadAt: %v", i, err)
			}
		}
	}
}

func FuzzDecode(f *testing.F) {
	f.Add(appendRecord(nil, Name{"T", 1}, 2, []byte("units")))
	f.Add(encodeHeader(headerSize))
	f.Fuzz(func(t *testing.T, b []byte) {
		if b = bytes.Clone(b); len(b) > 4 {
			seal(b)
		}
		syncedPart(b)
		if r, size := decodeRecord(b); size > 0 && !bytes.Equal(appendRecord(nil, Name{string(r.topic), r.id}, r.page, r.content), b[:size]) {
			t.Errorf("%x is decoded as %+v", b, r)
		}
	})
}
