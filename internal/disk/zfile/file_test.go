// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package zfile

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"slices"
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/goddard-mq/goddard/internal/disk/faultfs"
	"github.com/goddard-mq/goddard/internal/disk/vfs"
)

const (
	dir  = "/log"
	path = dir + "/file"
)

func newDisk() *faultfs.Disk {
	disk := faultfs.NewDisk()
	check(disk.MkdirAll(dir))
	return disk
}

func must[T any](value T, err error) T {
	check(err)
	return value
}

func check(err error) {
	if err != nil {
		panic(err)
	}
}

// text returns bytes that shrink to about a quarter, and have no zeros.
func text(seed uint64, size int) (b []byte) {
	random := rand.New(rand.NewPCG(seed, 0))
	for len(b) < size {
		b = fmt.Appendf(b, `{"order":"%x","state":"paid","currency":"EUR","amount":%d}`, random.Uint32(), random.IntN(1000))
	}
	return b[:size]
}

func noise(size int) []byte {
	b := make([]byte, size)
	must(rand.NewChaCha8([32]byte{}).Read(b))
	return b
}

// mixed has blocks of text, of noise and of zeros, and a short last one.
func mixed() []byte {
	return slices.Concat(text(1, 2*BlockSize), noise(BlockSize), zeros[:], text(2, 2*BlockSize+100))
}

// fixture is a compressed file on a simulated disk.
type fixture struct {
	*File
	disk      *faultfs.Disk
	corrected atomic.Int64
}

func create(content []byte) *fixture {
	disk := newDisk()
	raw := must(disk.Open(path, os.O_RDWR|os.O_CREATE))
	check(Create(raw, bytes.NewReader(content), int64(len(content))))
	check(disk.SyncAll(dir))
	return reopen(disk, len(content))
}

func reopen(disk *faultfs.Disk, size int) *fixture {
	f := &fixture{disk: disk}
	f.File = must(Open(must(disk.Open(path, os.O_RDWR)), int64(size), NewCache(4*BlockSize), &f.corrected))
	return f
}

// with returns the file after its stored bytes were replaced.
func (f *fixture) with(stored []byte) *fixture {
	disk := newDisk()
	check(vfs.WriteFile(disk, path, stored))
	return reopen(disk, int(f.size))
}

func (f *fixture) stored() []byte { return must(vfs.ReadFile(f.disk, path)) }

func (f *fixture) content() []byte {
	b := make([]byte, f.size)
	must(f.ReadAt(b, 0))
	return b
}

// lost returns the blocks that read as zeros. It fails if another one differs from want.
func (f *fixture) lost(t *testing.T, want []byte) (blocks []int) {
	t.Helper()
	got := f.content()
	for at := 0; at < len(want); at += BlockSize {
		end := min(at+BlockSize, len(want))
		if bytes.Equal(got[at:end], want[at:end]) {
			continue
		}
		if !bytes.Equal(got[at:end], zeros[:end-at]) {
			t.Fatalf("block %d has wrong bytes", at/BlockSize)
		}
		blocks = append(blocks, at/BlockSize)
	}
	return blocks
}

func TestReadsAndWritesMatchAPlainFile(t *testing.T) {
	t.Parallel()
	want := mixed()
	f, random := create(want), rand.New(rand.NewPCG(1, 1))
	for step := range 200 {
		off := random.IntN(len(want))
		n := random.IntN(min(len(want)-off, []int{100, 3 * BlockSize}[step%2]) + 1)
		switch random.IntN(8) {
		case 0:
			copy(want[off:], text(uint64(step), n))
			must(f.WriteAt(want[off:off+n], int64(off)))
		case 1:
			clear(want[off : off+n])
			check(f.Zero(int64(off), int64(n)))
		case 2: // The table is lost, so the order of the frames decides.
			stored := f.stored()
			clear(stored[:entryPos(blockCount(f.size))])
			f = f.with(stored)
		case 3:
			want = mixed()
			f = create(want)
		}
		got := make([]byte, n)
		if must(f.ReadAt(got, int64(off))); !bytes.Equal(got, want[off:off+n]) || !bytes.Equal(f.content(), want) {
			t.Fatalf("step %d: wrong content", step)
		}
	}
	if n, err := f.ReadAt(make([]byte, 10), f.size-3); n != 3 || !errors.Is(err, io.EOF) {
		t.Errorf("at the end: %d, %v", n, err)
	}
	if _, err := f.WriteAt(make([]byte, 10), f.size-3); err == nil {
		t.Error("a write beyond the end has succeeded")
	}
}

func TestGrowthThroughWrites(t *testing.T) {
	t.Parallel()
	want := text(1, 16*BlockSize)
	f := create(want)
	grown := func(change func()) int {
		before := len(f.stored())
		change()
		return len(f.stored()) - before
	}
	if n := grown(func() { must(f.WriteAt(want[5:], 5)) }); n != 0 {
		t.Errorf("the same bytes have added %d", n)
	}
	if n := grown(func() { check(f.Zero(0, f.size)) }); n != 16*entryBytes {
		t.Errorf("zeros have added %d bytes", n)
	}
	if n := grown(func() { must(f.WriteAt(want[BlockSize:], BlockSize)) }); n > len(want)/3 {
		t.Errorf("whole blocks have added %d bytes", n)
	}
	if n := grown(func() {
		for at := 0; at < BlockSize; at += 256 {
			must(f.WriteAt(want[at:at+256], int64(at)))
		}
	}); n != entryBytes+BlockSize || !bytes.Equal(f.content(), want) {
		t.Errorf("small writes to one block have added %d bytes", n)
	}
}

func TestEveryFlippedBitIsCorrected(t *testing.T) {
	t.Parallel()
	want := slices.Concat(bytes.Repeat([]byte("order "), BlockSize)[:BlockSize], zeros[:], noise(40))
	intact := create(want)
	stored := intact.stored()
	for bit := range 8 * len(stored) {
		damaged := bytes.Clone(stored)
		damaged[bit/8] ^= 1 << (bit % 8)
		f := intact.with(damaged)
		if !bytes.Equal(f.content(), want) || !bytes.Equal(f.stored(), stored) || f.corrected.Load() != 1 {
			t.Fatalf("bit %d of byte %d: %d corrections", bit%8, bit/8, f.corrected.Load())
		}
	}
}

func TestFlippedBitInALooseFrameStaysOneBit(t *testing.T) {
	t.Parallel()
	want := text(1, BlockSize)
	f := create(want)
	want[7] = '!'
	must(f.WriteAt(want[7:8], 7))
	stored := f.stored()
	stored[len(stored)-BlockSize-1] ^= 1 // This is in the head.
	stored[len(stored)-1] ^= 1
	want[BlockSize-1] ^= 1
	if !bytes.Equal(f.with(stored).content(), want) {
		t.Fatal("more has changed")
	}
}

func TestDamageCostsOnlyItsBlocks(t *testing.T) {
	t.Parallel()
	want := mixed()
	intact := create(want)
	frameOf := func(block int64) frame { return must(intact.locate(block)) }
	for name, tt := range map[string]struct {
		damage func(stored []byte) []byte
		lost   []int
	}{
		"header and table": {func(b []byte) []byte { copy(b, noise(int(frameOf(0).pos))); return b }, nil},
		"head":             {func(b []byte) []byte { clear(b[frameOf(1).pos:][:entryBytes]); return b }, nil},
		"two frames":       {func(b []byte) []byte { clear(b[frameOf(2).pos-30:][:60]); return b }, []int{1, 2}},
		"table and frame":  {func(b []byte) []byte { clear(b[:512]); return b }, []int{0}},
		"cut":              {func(b []byte) []byte { return b[:frameOf(5).pos+100] }, []int{5, 6}},
		"empty":            {func([]byte) []byte { return nil }, []int{0, 1, 2, 4, 5, 6}},
	} {
		f := intact.with(tt.damage(intact.stored()))
		if got := f.lost(t, want); !slices.Equal(got, tt.lost) {
			t.Errorf("%s: blocks %v are lost", name, got)
		}
		for at := 0; at < len(want); at += 5000 { // This is the repair.
			must(f.WriteAt(want[at:min(at+5000, len(want))], int64(at)))
		}
		if f = f.with(f.stored()); !bytes.Equal(f.content(), want) || f.corrected.Load() != 0 {
			t.Errorf("%s: damage remains", name)
		}
	}
}

func TestLooseFrameThatIsCutOffIsNotShared(t *testing.T) {
	t.Parallel()
	want := text(1, 2*BlockSize)
	f := create(want)
	size := len(f.stored())
	must(f.WriteAt([]byte("!"), 0))
	f = f.with(f.stored()[:size])
	want[BlockSize] = '!'
	must(f.WriteAt([]byte("!"), BlockSize))
	if got := f.lost(t, want); !slices.Equal(got, []int{0}) {
		t.Fatalf("blocks %v are lost", got)
	}
}

func TestUnreadableSectors(t *testing.T) {
	t.Parallel()
	want := mixed()
	f := create(want)
	head := must(f.locate(4)).pos
	failAt := func(err error, positions ...int64) {
		f.Evict(0, f.size)
		f.disk.FailReads(func(op faultfs.Op) error {
			if op.Kind == faultfs.OpRead && slices.ContainsFunc(positions, func(pos int64) bool { return op.Off <= pos && pos < op.Off+op.N }) {
				return err
			}
			return nil
		})
	}
	for _, positions := range [][]int64{{head}, {head, entryPos(4)}} {
		for _, want := range []error{syscall.EAGAIN, syscall.EIO} {
			failAt(want, positions...)
			if _, err := f.ReadAt(make([]byte, 1), 4*BlockSize); !errors.Is(err, want) {
				t.Errorf("%v at %v became %v", want, positions, err)
			}
		}
		must(f.ReadAt(make([]byte, BlockSize), 0))
	}
	f.disk.FailReads(nil)
	f = reopen(f.disk, len(want))
	if got := f.lost(t, want); got != nil {
		t.Errorf("blocks %v stay lost on a disk that works again", got)
	}
	failAt(syscall.EAGAIN, head)
	if _, err := f.WriteAt([]byte("!"), 4*BlockSize); !errors.Is(err, syscall.EAGAIN) {
		t.Errorf("a write has gone on after a temporary error: %v", err)
	}
	failAt(syscall.EIO, head)
	must(f.WriteAt(want[4*BlockSize:][:100], 4*BlockSize))
	must(f.WriteAt(want[4*BlockSize+100:], 4*BlockSize+100))
	if !bytes.Equal(f.content(), want) {
		t.Error("the bad sector is not repaired")
	}
}

func TestTableThatCannotBeWrittenIsRebuiltOnce(t *testing.T) {
	t.Parallel()
	want := mixed()
	f := create(want)
	check(f.raw.Zero(entryPos(0), 5*entryBytes))
	f.disk.FailWrites(func(faultfs.Op) error { return syscall.ENOSPC })
	if !bytes.Equal(f.content(), want) || f.corrected.Load() != 1 {
		t.Fatal(f.corrected.Load())
	}
}

func TestHeadInTheContentIsIgnored(t *testing.T) {
	t.Parallel()
	want := slices.Concat(text(1, BlockSize), noise(BlockSize))
	pos := must(create(want).locate(1)).pos + entryBytes
	_, head := frame{block: 0, pos: pos}.encode()
	copy(want[BlockSize:], head[:])
	f := create(want)
	if _, ok := parseHead(f.stored()[pos:], pos); !ok {
		t.Fatal("the head is not in its place")
	}
	check(f.raw.Zero(entryPos(0), entryBytes))
	if !bytes.Equal(f.content(), want) {
		t.Fatal("the head was used")
	}
}

func TestFrameAfterATornOneIsFound(t *testing.T) {
	t.Parallel()
	want := text(1, 2*BlockSize)
	f := create(want)
	before := f.stored()
	must(f.WriteAt([]byte("!"), 0))
	f = f.with(append(before, f.stored()[len(before):][:100]...))
	want[BlockSize] = '!'
	must(f.WriteAt([]byte("!"), BlockSize))
	check(f.raw.Zero(entryPos(1), entryBytes))
	if !bytes.Equal(f.content(), want) {
		t.Fatal("the older frame is used")
	}
}

func TestPowerCutDuringAWrite(t *testing.T) {
	t.Parallel()
	const from, to = 100, 3*BlockSize + 100
	old, fresh := mixed(), mixed()
	copy(fresh[from:], text(9, to-from))
	for step, done := 1, false; !done; step++ {
		for seed := range uint64(6) {
			f := create(old)
			f.disk.CutPowerAt(f.disk.Ops() + step)
			_, err := f.WriteAt(fresh[from:to], from)
			done = err == nil && f.Datasync() == nil
			got := reopen(f.disk.AfterPowerCut(seed), len(old)).content()
			for at := 0; at < len(old); at += BlockSize {
				block := got[at:min(at+BlockSize, len(old))]
				if !bytes.HasPrefix(fresh[at:], block) && (done || !bytes.HasPrefix(old[at:], block)) {
					t.Fatalf("step %d, seed %d: block %d is wrong", step, seed, at/BlockSize)
				}
			}
		}
	}
}

func TestEvictMakesReadsUseTheDisk(t *testing.T) {
	t.Parallel()
	want := text(1, 2*BlockSize)
	f := create(want)
	f.content()
	must(f.raw.WriteAt(zeros[:50], must(f.locate(1)).pos+100))
	if got := f.lost(t, want); got != nil {
		t.Errorf("blocks %v were not cached", got)
	}
	f.Evict(BlockSize+5, 1)
	if got := f.lost(t, want); !slices.Equal(got, []int{1}) {
		t.Errorf("blocks %v are found damaged", got)
	}
}

// countingReader counts the bytes that are read.
type countingReader struct {
	io.ReaderAt
	bytes int
}

func (r *countingReader) ReadAt(p []byte, off int64) (int, error) {
	r.bytes += len(p)
	return r.ReaderAt.ReadAt(p, off)
}

func TestIncompressibleContent(t *testing.T) {
	t.Parallel()
	for _, size := range []int{10, 3 * BlockSize, 2 * sampleBlocks * BlockSize} {
		raw := must(newDisk().Open(path, os.O_RDWR|os.O_CREATE))
		plain := &countingReader{ReaderAt: bytes.NewReader(noise(size))}
		if err := Create(raw, plain, int64(size)); !errors.Is(err, ErrIncompressible) || plain.bytes > sampleBlocks*BlockSize {
			t.Errorf("%d bytes: %v after reading %d", size, err, plain.bytes)
		}
	}
}

func TestOtherSizeOrVersionIsRefused(t *testing.T) {
	t.Parallel()
	f := create(mixed())
	if _, err := Open(f.raw, f.size+1, nil, &f.corrected); err == nil {
		t.Error("another size is accepted")
	}
	header := Header{Size: f.size}.encode()[:headerBytes-4]
	header[7]++
	must(f.raw.WriteAt(be.AppendUint32(header, checksum(header)), 0))
	if _, err := Open(f.raw, f.size, nil, &f.corrected); err == nil {
		t.Error("another version is accepted")
	}
}

// FuzzFile reads any bytes as a file. Whatever it finds, a write must repair all of it.
func FuzzFile(f *testing.F) {
	want := bytes.Repeat([]byte("order "), BlockSize/3)
	intact := create(want)
	f.Add(intact.stored(), false)
	f.Add(intact.stored()[entryPos(2)+entryBytes:], true)
	f.Fuzz(func(t *testing.T, stored []byte, asFrame bool) {
		if asFrame { // The checksums are right, so the bytes reach the decoder.
			stored = stored[:min(len(stored), BlockSize)]
			_, head := frame{pos: entryPos(2), length: len(stored), sum: checksum(stored)}.encode()
			stored = slices.Concat(zeros[:entryPos(2)], head[:], stored)
		}
		disk := newDisk()
		check(vfs.WriteFile(disk, path, stored))
		file, err := Open(must(disk.Open(path, os.O_RDWR)), int64(len(want)), nil, new(atomic.Int64))
		if err != nil {
			return // The header has another size or version.
		}
		got := make([]byte, len(want))
		must(file.ReadAt(got, 0))
		must(file.WriteAt(want, 0))
		if must(file.ReadAt(got, 0)); !bytes.Equal(got, want) {
			t.Fatal("the written bytes are not read")
		}
	})
}

func BenchmarkRead(b *testing.B) {
	const size = 32 << 20
	raw := must(vfs.OS.Open(b.TempDir()+"/file", os.O_RDWR|os.O_CREATE))
	defer raw.Close()
	check(Create(raw, bytes.NewReader(text(1, size)), size))
	for name, tt := range map[string]struct{ bytes, stride int64 }{
		"scan": {1 << 20, 1 << 20}, "adjacent records": {600, 600}, "scattered records": {600, 1_000_003},
	} {
		b.Run(name, func(b *testing.B) {
			f, p := must(Open(raw, size, NewCache(1<<20), new(atomic.Int64))), make([]byte, tt.bytes)
			b.SetBytes(tt.bytes)
			b.ReportAllocs()
			for off := int64(0); b.Loop(); off = (off + tt.stride) % (size - tt.bytes) {
				must(f.ReadAt(p, off))
			}
		})
	}
}
