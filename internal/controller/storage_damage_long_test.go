// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall && !quick

package controller

import (
	"math/rand/v2"
	"testing"
)

// After a flipped bit, a voter either remembers everything, or gives up its id.
func TestFlippedBitInFilesOfVoter(t *testing.T) {
	t.Parallel()
	rng := rand.New(rand.NewPCG(1, 0))
	for _, name := range voterFiles {
		for range 200 {
			_, disk := usedStorage(t, 1, 2, voterID)
			flipBit(t, disk, name, rng)
			disk = disk.AfterKill()
			s, err := openOrReplaceStorage(disk, voterDir, voterID, discard)
			if err != nil {
				t.Fatalf("%s: %v", name, err)
			}
			if name != "state.json.journal" {
				if !remembersAll(s) {
					t.Fatalf("%s: the state has changed", name)
				}
			} else if !startsAnew(s) || s.former.ClusterID != "c" || s.former.Servers[0] != "self:1" {
				t.Fatalf("%s: the voter goes on with id %d, and knows %+v", name, s.nodeID, s.former)
			}
			if !IsMember(disk, voterDir) {
				t.Fatalf("%s: the server would start alone", name)
			}
		}
	}
}
