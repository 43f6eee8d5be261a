// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package cluster

import (
	"errors"
	"maps"
	"math/rand/v2"
	"path/filepath"
	"slices"
	"strings"
	"testing/synctest"
	"time"

	"github.com/goddard-mq/goddard/internal/disk/vfs"
)

var _ = register(
	feature{name: "lost-disk", share: 0.35, fits: replicated, fault: func(w *world, rng *rand.Rand) {
		w.damage(rng, func(s *server) {
			s.kill()
			s.replaceDisk()
		})
	}},
	feature{name: "lost-file", share: 0.3, fits: replicated, fault: func(w *world, rng *rand.Rand) {
		w.damage(rng, func(s *server) {
			pick(rng, []func(){s.kill, s.stop})()
			name := s.anyFile(rng)
			w.logf("%s loses %s", s, name)
			w.must(s.Disk.Remove(name))
		})
	}},
	feature{name: "stale-file", share: 0.3, fits: replicated, fault: func(w *world, rng *rand.Rand) {
		w.damage(rng, func(s *server) {
			synctest.Wait() // no file is being written
			name, at := s.anyFile(rng), time.Now()
			old, err := vfs.ReadFile(s.Disk, name)
			w.sleep(upTo(rng, 2*faultTime))
			w.awaitHealth()
			pick(rng, []func(){s.kill, s.stop})()
			w.logf("%s gets %s as it was at %s", s, name, clock(at))
			w.must(errors.Join(err, vfs.CreateDir(s.Disk, filepath.Dir(name)), vfs.ReplaceFile(s.Disk, name, old)))
		})
	}},
	feature{name: "full-disk", share: 0.2, fault: func(w *world, rng *rand.Rand) {
		s, free := pick(rng, w.servers()), rng.Int64N(5)*4096
		w.logf("the disk of %s has %d free bytes", s, free)
		s.Disk.SetCapacity(s.Disk.UsedBytes() + free)
		w.sleep(upTo(rng, faultTime))
		s.Disk.SetCapacity(w.diskBytes)
		w.logf("the disk has space again")
		w.sleep(2 * time.Second) // until the brokers have measured that
		w.mayHaveExpired()
	}},
)

func (s *server) replaceDisk() {
	s.w.logf("%s gets an empty disk", s)
	s.ReplaceDisk()
}

// damage lets harm stop one server of a healthy cluster and destroy data. The server is started again, and made the master, so that
// clients notice what it lacks. If it refuses to start, or its log asks for that, it gets a new disk.
func (w *world) damage(rng *rand.Rand, harm func(*server)) {
	if !w.moving.TryLock() {
		return
	}
	defer w.moving.Unlock()
	w.awaitHealth()
	s := pick(rng, w.servers())
	harm(s)
	w.sleep(upTo(rng, 3*time.Second))
	s.mayExit.Store(s.Disk.UsedBytes() > 0)
	logged := w.history.follow(s.Host)
	s.start()
	w.sleep(3 * time.Second)
	if s.mayExit.Store(false); !s.runs() || logged("empty data directory") {
		s.kill()
		s.replaceDisk()
		s.start()
	}
	w.awaitHealth()
	w.promote(s)
}

// anyFile returns a random file of the server.
func (s *server) anyFile(rng *rand.Rand) string { return pickFile(rng, filesBelow(s.Disk, dataDir)) }

// pickFile returns one of the names. Files of the log and of queues count as one each, because there are so many.
func pickFile(rng *rand.Rand, names []string) string {
	byKind := map[string][]string{}
	for _, name := range names {
		plain, compressed := strings.CutSuffix(name, compressedSuffix)
		kind, _, _ := strings.Cut(strings.TrimRight(plain, "0123456789"), "consumequeue")
		if compressed {
			kind += compressedSuffix
		}
		byKind[kind] = append(byKind[kind], name)
	}
	return pick(rng, byKind[pick(rng, slices.Sorted(maps.Keys(byKind)))])
}

func filesBelow(fsys vfs.FS, dir string) (names []string) {
	entries, _ := fsys.ReadDir(dir)
	for _, e := range entries {
		if name := filepath.Join(dir, e.Name()); e.IsDir() {
			names = append(names, filesBelow(fsys, name)...)
		} else {
			names = append(names, name)
		}
	}
	return names
}
