// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package cluster

import (
	"fmt"
	"math/rand/v2"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/goddard-mq/goddard/internal/broker/upkeep/retain"
	"github.com/goddard-mq/goddard/internal/disk/segment"
	"github.com/goddard-mq/goddard/internal/node"
	"github.com/goddard-mq/goddard/internal/store/segmentfile"
)

const compressedSuffix = ".compressed"

// Each start of a server chooses when it compresses, mostly at once. So replicas differ, and some starts unpack. Without
// this feature, nothing is compressed, and a run can fill a disk with any bodies.
var _ = register(feature{
	name: "compressed", share: 0.5, anywhere: true, never: []string{"small-disk"},
	settings: map[string]string{"cleanResourceInterval": "1000"},
	configure: func(s *server, c *node.Config) {
		choices := []time.Duration{0, 0, 0, 0, 0, 5 * time.Second, 10 * time.Minute, -time.Second}
		// A broker that the process adds later gets the same choice.
		c.Broker.Store.CompressAfter = pick(s.w.random(fmt.Sprint("compressed", s.Host, s.started.Load())), choices)
		s.compresses.Store(c.Broker.Store.CompressAfter == 0)
	},
	check: func(w *world) {
		if w.has("upgrade") { // It may be unfinished.
			return
		}
		for _, s := range w.servers() {
			if s.compresses.Load() {
				w.eventually(s.String()+" compresses its files", s.checkCompressed)
			}
		}
	},
})

// checkCompressed returns an error if a long log of the server has no compressed file, or a segment has no compressed block.
func (s *server) checkCompressed() error {
	logs := map[string][]string{}
	for _, name := range filesBelow(s.Disk, dataDir) {
		switch dir := filepath.Dir(name); filepath.Base(dir) {
		case "commitlog":
			logs[dir] = append(logs[dir], name)
		case retain.Dir:
			if err := segmentfile.Use(s.Disk, name, checkCompressedSegment); err != nil && filepath.Ext(name) == "" {
				return fmt.Errorf("%s: %w", name, err)
			}
		}
	}
	// The newest files are being written, or wait for a checkpoint.
	const longLog = 4
	for dir, names := range logs {
		if len(names) >= longLog && !slices.ContainsFunc(names, func(name string) bool { return strings.HasSuffix(name, compressedSuffix) }) {
			return fmt.Errorf("none of the %d files in %s is compressed", len(names), dir)
		}
	}
	return nil
}

func checkCompressedSegment(r segmentfile.Reader) error {
	x, err := r.Index()
	if err == nil && len(x.Unpacked) == 0 && slices.ContainsFunc(x.Positions, func(p segmentfile.Positions) bool { return p.First >= 0 }) {
		return fmt.Errorf("none of its %d blocks is compressed", len(x.Blocks))
	}
	return err
}

// fillerBody returns a body that fills disks. In a run that compresses, it shrinks by only a quarter.
func (w *world) fillerBody(rng *rand.Rand, size int) []byte {
	body := make([]byte, size)
	if w.has("compressed") {
		for i := range size * 3 / 4 {
			body[i] = byte(rng.Uint32())
		}
	}
	return body
}

// hasFirstLogFile reports whether the log of the server's first broker still begins at 0.
func (s *server) hasFirstLogFile() bool {
	return slices.ContainsFunc([]string{"", compressedSuffix}, func(suffix string) bool {
		_, err := s.Disk.Stat(filepath.Join(dataDir, "store", "commitlog", segment.Name(0)+suffix))
		return err == nil
	})
}
