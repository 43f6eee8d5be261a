// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package timer

import (
	"bytes"
	"context"
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/goddard-mq/goddard/internal/disk/faultfs"
	"github.com/goddard-mq/goddard/internal/disk/vfs"
	"github.com/goddard-mq/goddard/internal/store"
	"github.com/goddard-mq/goddard/internal/store/timerfile"
)

// tally is a store.CheckProgress that only counts.
type tally struct{ repaired, unrepaired int }

func (*tally) Checked(context.Context, int64) error { return nil }
func (c *tally) Repaired()                          { c.repaired++ }
func (c *tally) Unrepaired()                        { c.unrepaired++ }

// flipIn inverts a random bit of a file, between the first and the last byte that are not zero.
func flipIn(t *testing.T, disk *faultfs.Disk, path string, rng *rand.Rand) (what string) {
	content, err := vfs.ReadFile(disk, path)
	if err != nil {
		t.Fatal(err)
	}
	end := len(bytes.TrimRight(content, "\x00"))
	begin := end - len(bytes.TrimLeft(content[:end], "\x00"))
	if path == checkpointPath && rng.IntN(2) == 0 {
		end = 56 // RocketMQ's part
	}
	at, bit := begin+rng.IntN(end-begin), rng.IntN(8)
	f, err := disk.Open(path, os.O_RDWR)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	if _, err := f.WriteAt([]byte{content[at] ^ 1<<bit}, int64(at)); err != nil {
		t.Fatal(err)
	}
	return fmt.Sprintf("bit %d of byte %d in %s", bit, at, path)
}

const checkpointPath = "/store/config/timercheck"

// A bit flips when some messages are delivered, among them a late one. Each message is still delivered once, and on time.
func TestFlippedBitInTimerFiles(t *testing.T) {
	t.Parallel()
	for path, seeds := range map[string]uint64{"/store/timerlog/00000000000000000000": 16, checkpointPath: 8, "/store/timerwheel": 4} {
		for seed := range seeds {
			t.Run(fmt.Sprint(path, " ", seed), func(t *testing.T) {
				t.Parallel()
				synctest.Test(t, func(t *testing.T) { flipInTimerFile(t, path, seed) })
			})
		}
	}
}

func flipInTimerFile(t *testing.T, path string, seed uint64) {
	rng := rand.New(rand.NewPCG(seed, 1))
	b := newBench(t, func(b *bench) { b.noIndex = true })
	defer b.stop()
	due := map[string]time.Time{}
	for i := range 12 {
		body := fmt.Sprint("m", i)
		due[body] = b.now().Add(time.Duration(2+i/2) * 1700 * time.Millisecond)
		b.send(body, due[body])
	}
	b.append(new(b.timed("other", b.now().Add(time.Hour)))) // It keeps the timer log from being empty.
	time.Sleep(2 * time.Second)
	if seed/4%2 == 1 {
		b.append(&store.Message{Topic: "U", Body: []byte("not timed")})
		b.failOver(b.scheduler.Progress())
		time.Sleep(3200 * time.Millisecond)
	} else {
		time.Sleep(3150 * time.Millisecond)
		due["late"] = b.now()
		b.send("late", b.now().Add(-time.Second))
		time.Sleep(50 * time.Millisecond)
	}
	synctest.Wait()

	var what string
	switch seed % 4 {
	case 0:
		b.stop()
		what = flipIn(t, b.disk, path, rng) + ", after a stop"
		b.start()
	case 1:
		disk := b.disk.AfterKill()
		what = flipIn(t, disk, path, rng) + ", after a kill"
		b.restart(disk)
	case 2:
		what = flipIn(t, b.disk, path, rng)
	default:
		what = flipIn(t, b.disk, path, rng) + ", with scrubbing"
		var first, second tally
		err := b.scheduler.Check(t.Context(), &first)
		time.Sleep(200 * time.Millisecond)
		if err == nil {
			err = b.scheduler.Check(t.Context(), &second)
		}
		if err != nil || second != (tally{}) || (path == checkpointPath && first.repaired != 1) {
			t.Errorf("%s: the passes find %+v and %+v, %v", what, first, second, err)
		}
	}
	synctest.Sleep(15 * time.Second)
	bodies, at := b.delivered()
	for i, body := range bodies {
		if late := at[i].Sub(due[body]); late < 0 || late > 500*time.Millisecond {
			t.Errorf("%s: %s is %v late", what, body, late)
		}
	}
	if slices.Sort(bodies); len(bodies) != len(due) || len(slices.Compact(slices.Clone(bodies))) != len(due) {
		t.Errorf("%s: delivered %v\n%s", what, bodies, &b.log)
	}
}

// The checksum of a unit has only 16 bits. It must still notice each single flipped bit.
func TestEachFlippedBitOfAUnitIsNoticed(t *testing.T) {
	t.Parallel()
	u := timerfile.Unit{Slot: 1_700_000_001_000, Due: 1_700_000_001_500, Physical: 4096, Size: 134, Previous: 52}
	encoded := timerfile.AppendUnit(nil, &u, 1_700_000_000_000)
	for bit := range 8 * len(encoded) {
		encoded[bit/8] ^= 1 << (bit % 8)
		if _, ok, full := timerfile.DecodeUnit(encoded, 1000); ok || full {
			t.Errorf("bit %d of byte %d is not noticed", bit%8, bit/8)
		}
		encoded[bit/8] ^= 1 << (bit % 8)
	}
}
