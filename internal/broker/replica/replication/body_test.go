// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package replication

import (
	"fmt"
	"math/rand/v2"
	"testing"

	"github.com/goddard-mq/goddard/internal/cluster/dataformat"
	"github.com/goddard-mq/goddard/internal/disk/faultfs"
	"github.com/goddard-mq/goddard/internal/testcluster/testrun"
)

func newGate(t *testing.T) *dataformat.Gate {
	g, err := dataformat.Open(dataformat.Options{FS: faultfs.NewDisk(), Root: "/store", Complete: true})
	if err != nil {
		t.Fatal(err)
	}
	return g
}

// The follower gets summaries only of the records that are written after it has connected.
func TestSummariesBeginWithTheConnection(t *testing.T) {
	t.Parallel()
	random := rand.New(rand.NewPCG(1, 2))
	source, copied := &memoryLog{}, &memoryLog{}
	source.write(random, 1)
	p := startPair(t, source, copied, func(p *pair) {
		p.masterFormats = newGate(t)
		p.followerFormats = newGate(t)
	})
	p.equal()
	_, from := source.LogRange()
	source.write(random, 1)
	_, to := source.LogRange()
	p.equal()
	// After a new connection, the master sends the same records again.
	first := (*p.master.followers.Load())[0]
	_ = first.conn.Close()
	testrun.Eventually(p.t, "the follower has connected again", func() bool {
		all := *p.master.followers.Load()
		return len(all) == 1 && all[0] != first
	})
	source.write(random, 1)
	_, end := source.LogRange()
	p.equal()
	copied.mu.Lock()
	defer copied.mu.Unlock()
	if want := fmt.Sprintf("[%d,%d)[%d,%d)", from, to, to, end); string(copied.summaries) != want {
		t.Errorf("the follower got the summaries %q, want %q", copied.summaries, want)
	}
}

// Whatever arrives, a follower keeps no more than it has received.
func FuzzFrames(f *testing.F) {
	const record = "\x00\x00\x00\x06ab"
	f.Add(appendFrame(nil, frameHeader{size: len(record)}, []byte(record)))
	for _, body := range []string{"\x00\x00\x00\x03sum" + record, "\x00\x00\x00\x03sum", "\xff\xff\xff\xff" + record, "\x00"} {
		f.Add(appendFrame(nil, frameHeader{size: len(body), summarized: true}, []byte(body)))
	}
	f.Fuzz(func(t *testing.T, stream []byte) {
		copied := &memoryLog{}
		r := receiverOf(stream, copied)
		for r.receive() == nil {
			if kept := len(copied.data) + len(copied.summaries) + len(r.records); kept > len(stream)-headerSize {
				t.Fatalf("%d bytes came from a stream of %d", kept, len(stream))
			}
		}
	})
}
