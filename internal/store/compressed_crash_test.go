// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package store

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/goddard-mq/goddard/internal/disk/faultfs"
	"github.com/goddard-mq/goddard/internal/disk/segment"
	"github.com/goddard-mq/goddard/internal/disk/vfs"
	"github.com/goddard-mq/goddard/internal/disk/zfile"
	"github.com/goddard-mq/goddard/internal/wire/message"
)

// compressesIn reports whether the stores of a seed compress their log files.
func compressesIn(seed uint64) bool { return seed%3 == 1 }

// convertFiles compresses the log files that the checkpoint covers, and unpacks a few. It returns the first error.
func convertFiles(s *Store, rng *rand.Rand) error {
	files := s.log.Files()
	for _, info := range files.Infos() {
		if end := info.Start + files.FileSize(); end >= s.LogEnd() || !s.checkpoints.covers(end) {
			break
		}
		convert := files.Compress
		if info.Compressed && rng != nil && rng.IntN(8) == 0 {
			convert = files.Unpack
		}
		if err := convert(info.Start, segment.Hooks{}); err != nil {
			return err
		}
	}
	return nil
}

// compressedFiles returns the number of compressed files in a log.
func compressedFiles(s *Store) (count int) {
	for _, info := range s.log.Files().Infos() {
		if info.Compressed {
			count++
		}
	}
	return count
}

// wantCompressed fails a test of many seeds that has met no compressed file, because that would prove nothing.
func wantCompressed(t *testing.T, seeds []uint64, files int) {
	t.Helper()
	if len(seeds) >= 6 && files == 0 {
		t.Error("no seed has compressed a file")
	}
}

// compressibleStore returns an open store with several full log files of four blocks, which the checkpoint covers.
func compressibleStore(t *testing.T, seed uint64) (*world, Config, *faultfs.Disk, *Store) {
	w, cfg, disk := newWorld(seed), crashConfig(SyncFlush), faultfs.NewDisk()
	w.compress = nil
	cfg.LogFileBytes = 4 * zfile.BlockSize
	cfg.QueueFileBytes, cfg.Index.Entries = 200*20, 1000
	cfg.Files.TailBytes = 0
	cfg.Retention.CleanForcibly = false
	s := open(t, cfg, on(disk))
	for s.LogEnd() < 5*cfg.LogFileBytes/2 {
		w.live(s, 5)
	}
	if err := s.checkpoints.checkpoint(false); err != nil {
		t.Fatal(err)
	}
	return w, cfg, disk, s
}

// frameHeadBytes is more than the size of what a compressed block has before its Zstandard frame.
const frameHeadBytes = 64

// blocksHit returns the numbers of the blocks that lie in a part of a freshly compressed file.
func blocksHit(t *testing.T, content []byte, from, to int) (hit []int64) {
	var frames []int
	for at := range content {
		if bytes.HasPrefix(content[at:], []byte{0x28, 0xB5, 0x2F, 0xFD}) {
			frames = append(frames, at)
		}
	}
	if len(frames) != 4 {
		t.Fatalf("the file has %d frames", len(frames))
	}
	frames = append(frames, len(content))
	for i := range 4 {
		if from < frames[i+1] && frames[i]-frameHeadBytes < to {
			hit = append(hit, int64(i))
		}
	}
	return hit
}

// harm damages a compressed file. It returns the blocks that it has hit, and whether it has flipped only one bit.
func (v *vandal) harm(path string) (blocks []int64, oneBit bool) {
	content, err := vfs.ReadFile(v.disk, path)
	if err != nil {
		v.t.Fatal(err)
	}
	from := v.rng.IntN(len(content))
	to := min(from+2+v.rng.IntN(512), len(content))
	how := pick(v.rng, []string{"one bit", "one bit", "noise", "zeros", "cut"})
	changed := slices.Clone(content)
	switch how {
	case "one bit":
		to = from + 1
		changed[from] ^= 1 << v.rng.IntN(8)
	case "noise":
		copy(changed[from:], v.noise(int64(to-from)))
	case "zeros":
		clear(changed[from:to])
	case "cut":
		to = len(content)
		changed = changed[:from]
	}
	v.did = append(v.did, fmt.Sprintf("%s from %d to %d of %d: %s", path, from, to, len(content), how))
	if err := vfs.ReplaceFile(v.disk, path, changed); err != nil {
		v.t.Fatal(err)
	}
	return blocksHit(v.t, content, from, to), how == "one bit"
}

// consumeAll returns the places of the messages that consumers get, by their bodies.
func consumeAll(t *testing.T, s *Store) map[string]place_ {
	t.Helper()
	found := map[string]place_{}
	for queue := range int32(3) {
		_, end := s.QueueRange(crashTopic, queue)
		for offset := int64(0); offset < end; {
			b, res := s.Read(nil, &ReadRequest{Topic: crashTopic, QueueID: queue, Offset: offset, MaxCount: 32})
			records, err := message.DecodeAll(b)
			if err != nil || res.Next <= offset || res.Err != nil {
				t.Fatalf("queue %d at %d: %+v, %v", queue, offset, res, err)
			}
			for _, r := range records {
				found[string(r.Body)] = place_{queue, r.QueueOffset, r.PhysicalOffset}
			}
			offset = res.Next
		}
	}
	return found
}

// repairFrom makes a store repair its log from the log of a replica.
func repairFrom(s **Store, replica []byte) func(*Deps) {
	return func(d *Deps) {
		owner(d).repair = func(offset int64) error {
			if *s == nil {
				return errors.New("the replica is not connected yet")
			}
			end, err := (*s).Repairer().DamageEnd(offset)
			if err != nil || end == offset {
				return err
			}
			if has, err := (*s).Repairer().Restore(offset, replica[offset:end]); !has {
				return cmp.Or(err, ErrNoMessage)
			}
			return nil
		}
	}
}

// In a compressed file, one flipped bit costs at most one message. Other damage costs only the messages in the blocks that
// it hits, and none if there is a replica. No message changes.
func TestDamagedCompressedFile(t *testing.T) {
	t.Parallel()
	eachSeed(t, 50, func(t *testing.T, seed uint64) {
		w, cfg, disk, s := compressibleStore(t, seed)
		if err := convertFiles(s, nil); err != nil || compressedFiles(s) != 2 {
			t.Fatalf("%d files are compressed (%v)", compressedFiles(s), err)
		}
		undamaged, start := logOf(t, s), w.rng.Int64N(2)*cfg.LogFileBytes
		path := s.log.Files().Path(start)
		if err := s.Close(); err != nil {
			t.Fatal(err)
		}
		v := &vandal{t: t, disk: disk, rng: w.rng}
		blocks, oneBit := v.harm(path)
		hasReplica := seed%2 == 1
		defer func() {
			if t.Failed() {
				t.Logf("after %s, in the blocks %v; replica: %t", v.did, blocks, hasReplica)
			}
		}()
		isHit := func(body string, at place_) bool {
			const otherFields = 200
			return slices.ContainsFunc(blocks, func(n int64) bool {
				begin := start + n*zfile.BlockSize
				return at.physical < begin+zfile.BlockSize && begin < at.physical+int64(len(body))+otherFields
			})
		}
		for life := range 2 { // After a repair, the replica is no longer needed.
			deps := []func(*Deps){on(disk)}
			if hasReplica && life == 0 {
				deps = append(deps, repairFrom(&s, undamaged))
			}
			s = nil
			s = open(t, cfg, deps...)
			found, lost := consumeAll(t, s), 0
			for body, at := range w.acked {
				if _, ok := found[body]; ok {
					continue
				}
				if lost++; hasReplica || !isHit(body, at) || (oneBit && lost > 1) {
					t.Fatalf("life %d: %.10q at %+v is lost", life, body, at)
				}
			}
			for body, at := range found {
				if w.acked[body] != at {
					t.Fatalf("life %d: %.10q is at %+v, and was acknowledged at %+v", life, body, at, w.acked[body])
				}
			}
			w.live(s, 2)
			if err := s.Close(); err != nil {
				t.Fatal(err)
			}
		}
	})
}

// A disk that gets full during a change of form keeps the file as it was, and no part of the copy.
func TestDiskFullDuringCompression(t *testing.T) {
	t.Parallel()
	eachSeed(t, 15, func(t *testing.T, seed uint64) {
		w, cfg, disk, s := compressibleStore(t, seed)
		files := s.log.Files()
		for _, convert := range []func(int64, segment.Hooks) error{files.Compress, files.Unpack} {
			before := compressedFiles(s)
			for room := int64(0); compressedFiles(s) == before; room += 1 + w.rng.Int64N(room+4096) {
				disk.SetCapacity(disk.UsedBytes() + room)
				err := convert(0, segment.Hooks{})
				disk.SetCapacity(-1)
				if (err != nil && !errors.Is(err, syscall.ENOSPC)) || room > 4*cfg.LogFileBytes {
					t.Fatalf("with %d free bytes, the error is %v", room, err)
				}
				names := (&vandal{disk: disk}).files("/store/commitlog")
				if slices.ContainsFunc(names, func(name string) bool { return strings.HasSuffix(name, ".copy") }) {
					t.Fatalf("with %d free bytes, %q are left", room, names)
				}
			}
			w.check(t, s, true)
		}
		if err := s.Close(); err != nil {
			t.Fatal(err)
		}
	})
}
