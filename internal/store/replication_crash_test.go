// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package store

import (
	"bytes"
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/goddard-mq/goddard/internal/disk/faultfs"
	"github.com/goddard-mq/goddard/internal/wire/message"
)

// Whenever the power of a follower goes, its log is the beginning of the master's log, with everything that it reported, and it
// continues from there.
func TestPowerCutsOfFollowers(t *testing.T) {
	t.Parallel()
	flushTypes(t, func(t *testing.T, flush FlushDiskType) {
		compressed := 0
		for _, seed := range seeds(t, 40) {
			compressed += followerCuts(t, flush, seed)
			if t.Failed() {
				t.Fatalf("seed %d", seed)
			}
		}
		wantCompressed(t, seeds(t, 40), compressed)
	})
}

// followerCuts returns the sum of the compressed files that the follower had at its starts.
func followerCuts(t *testing.T, flush FlushDiskType, seed uint64) (compressed int) {
	rng := rand.New(rand.NewPCG(seed, 2))
	cfg := crashConfig(flush)
	cfg.QueueIndex = queueIndexes[seed%2]
	cfg.LMQ.Enable, cfg.LMQ.Dispatch = true, true
	master := open(t, cfg, on(faultfs.NewDisk()))
	defer master.Close()
	if rng.IntN(2) == 0 { // the log does not begin at 0
		for master.LogEnd() < 3*cfg.LogFileBytes {
			put(t, master, msg(crashTopic, 0, strings.Repeat("b", 900)))
		}
		for range 2 {
			if err := errors.Join(master.Sync(), master.log.RemoveFirst()); err != nil {
				t.Fatal(err)
			}
		}
	}
	group := rng.IntN(2) == 0 // in a group with a controller, the unconfirmed end of the log is appended again after a restart
	replicated := func(d *Deps) { d.Replicated = group }
	disk := faultfs.NewDisk()
	for life := range 5 {
		for range rng.IntN(60) {
			m := msg(crashTopic, int32(rng.IntN(3)), strings.Repeat("b", rng.IntN(900)), message.PropKeys, "k")
			if rng.IntN(4) == 0 {
				m.Properties = message.AppendProperty(m.Properties, message.PropMultiDispatch, "%LMQ%a,%LMQ%b")
			}
			put(t, master, m)
			if rng.IntN(40) == 0 {
				if err := master.Deleter().DeleteTopic(crashTopic); err != nil {
					t.Fatal(err)
				}
			}
		}
		if compressesIn(seed) && life%2 == 1 {
			if err := errors.Join(master.checkpoints.checkpoint(false), convertFiles(master, rng)); err != nil {
				t.Fatal(err)
			}
		}
		if rng.IntN(6) > 0 {
			disk.CutPowerAt(disk.Ops() + 1 + rng.IntN(300))
		}
		reported := int64(0)
		follower, err := tryOpen(t, cfg, on(disk), replicated)
		if err == nil {
			reported, err = follow(rng, master, follower, compressesIn(seed))
			err = errors.Join(err, follower.Close())
		}
		if err != nil && !errors.Is(err, faultfs.ErrPowerCut) {
			t.Fatalf("life %d: %v", life, err)
		}
		all := flush == SyncFlush || err == nil
		if rng.IntN(3) == 0 {
			disk, all = disk.AfterKill(), true
		} else {
			disk = disk.AfterPowerCut(rng.Uint64())
		}
		if follower, err = tryOpen(t, cfg, on(disk), replicated); err != nil {
			t.Fatalf("life %d: open: %v", life, err)
		}
		compressed += compressedFiles(follower)
		if end := follower.LogEnd(); all && end < reported {
			t.Errorf("life %d: the log ends at %d, %d were reported", life, end, reported)
		}
		if want, got := logOf(t, master), logOf(t, follower); !bytes.HasPrefix(want, got) {
			t.Errorf("life %d: the log is not the beginning of the master's", life)
		}
		if life%2 == 1 {
			replicate(t, master, follower, 1+rng.IntN(8<<10))
			follower.SetRelease(Release{})
			compare(t, master, follower)
		}
		if err := follower.Close(); err != nil {
			t.Fatalf("life %d: close: %v", life, err)
		}
		if t.Failed() {
			break
		}
	}
	return compressed
}

// follow copies the master's log in random pieces, and returns up to where the follower has reported it.
func follow(rng *rand.Rand, master, follower *Store, compress bool) (reported int64, err error) {
	follower.SetRelease(Release{Wait: rng.IntN(2) == 0})
	var rest []byte
	for {
		at := max(follower.LogEnd(), master.Info().LogMin)
		had := len(rest)
		if rest, err = master.ReadLog(rest, at+int64(had), 1+rng.IntN(4<<10)); err != nil {
			return reported, err
		}
		if len(rest) == had {
			if had > 0 {
				err = fmt.Errorf("%d bytes are left at %d", had, at)
			}
			return reported, err
		}
		n, err := follower.Copier().AppendReplicated(at, rest)
		if n > 0 {
			reported = at + int64(n)
		}
		if err != nil {
			return reported, err
		}
		rest = append(rest[:0], rest[n:]...)
		follower.Confirm(reported - int64(rng.IntN(2000)))
		if rng.IntN(20) == 0 {
			follower.checkpoints.checkpoint(false)
		}
		if compress && rng.IntN(4) == 0 {
			if err := convertFiles(follower, rng); err != nil {
				return reported, err
			}
		}
	}
}
