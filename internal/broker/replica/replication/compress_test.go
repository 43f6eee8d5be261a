// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package replication

import (
	"bytes"
	"errors"
	"math/rand/v2"
	"testing"

	"github.com/goddard-mq/goddard/internal/budget"
	"github.com/goddard-mq/goddard/internal/compression"
	"github.com/goddard-mq/goddard/internal/testcluster/testrun"
)

var (
	inRackA = compression.Side{Mode: compression.Auto, Rack: "a"}
	inRackB = compression.Side{Mode: compression.Auto, Rack: "b"}
)

// startInRacks starts a pair whose sides are in different racks, unless change says otherwise.
func startInRacks(t *testing.T, source *memoryLog, change func(*pair)) *pair {
	return startPair(t, source, &memoryLog{}, func(p *pair) {
		p.masterFormats, p.followerFormats = newGate(t), newGate(t)
		p.masterSide, p.followerSide = inRackA, inRackB
	}, change)
}

// share writes n bytes, and returns the bytes that were sent for each of them.
func (p *pair) share(random *rand.Rand, n int) float64 {
	p.t.Helper()
	plainBefore, sentBefore := p.master.Traffic()
	p.source.write(random, n)
	p.equal()
	plain, sent := p.master.Traffic()
	return float64(sent-sentBefore) / float64(plain-plainBefore)
}

func TestCompressionNeedsBothSides(t *testing.T) {
	t.Parallel()
	const noCoder = 8 * compression.StreamBytes
	for name, row := range map[string]struct {
		change func(*pair)
		want   bool
	}{
		"different racks":         {func(*pair) {}, true},
		"on at the master":        {func(p *pair) { p.masterSide = compression.Side{Mode: compression.On} }, true},
		"the same rack":           {func(p *pair) { p.followerSide = inRackA }, false},
		"off at the follower":     {func(p *pair) { p.followerSide.Mode = compression.Off }, false},
		"older master":            {func(p *pair) { p.masterSide = compression.Side{} }, false},
		"Java follower":           {func(p *pair) { p.followerFormats = nil }, false},
		"master without memory":   {func(p *pair) { p.masterMemory = budget.New(noCoder) }, false},
		"follower without memory": {func(p *pair) { p.followerMemory = budget.New(noCoder) }, false},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			p := startInRacks(t, &memoryLog{text: true}, row.change)
			if share := p.share(rand.New(rand.NewPCG(1, 2)), 4*fileSize); (share < 0.6) != row.want || (share > 1) == row.want {
				t.Errorf("%.2f of the log was sent, want compression: %t", share, row.want)
			}
		})
	}
}

// Each connection has a new stream, and gives the memory of its coder back. The budgets have room for one coder.
func TestCompressedCopySurvivesCuts(t *testing.T) {
	t.Parallel()
	random, source := rand.New(rand.NewPCG(1, 2)), &memoryLog{text: true}
	source.write(random, 5*fileSize)
	budgets := []*budget.Budget{budget.New(16 * compression.StreamBytes), budget.New(16 * compression.StreamBytes)}
	t.Cleanup(func() {
		for _, b := range budgets {
			if s := b.Snapshot(); s.Coders != 0 || s.Used != 0 {
				t.Error("memory was not given back")
			}
		}
	})
	p := startInRacks(t, source, func(p *pair) { p.masterMemory, p.followerMemory = budgets[0], budgets[1] })
	p.equal()
	p.relay.cutAfter(fileSize)
	_ = (*p.master.followers.Load())[0].conn.Close()
	source.write(random, 30*fileSize)
	testrun.Eventually(t, "connections are cut", func() bool { return p.relay.cuts.Load() >= 3 })
	p.relay.cutAfter(0)
	p.equal()
	testrun.Eventually(t, "the log is compressed, and both coders count", func() bool {
		return p.share(random, fileSize) < 0.6 && budgets[0].Snapshot().Coders+budgets[1].Snapshot().Coders == 2*compression.StreamBytes
	})
}

func TestCompressionPausesWhileItSavesLittle(t *testing.T) {
	t.Parallel()
	random, source := rand.New(rand.NewPCG(1, 2)), &memoryLog{}
	p := startInRacks(t, source, func(*pair) {})
	p.share(random, 6*fileSize)
	source.text = true
	if share := p.share(random, 4*fileSize); share < 1 {
		t.Errorf("%.2f of the log was sent right after random bytes", share)
	}
	p.share(random, 16*fileSize)
	if share := p.share(random, fileSize); share > 0.6 {
		t.Errorf("%.2f of the log was sent after the pause", share)
	}
}

func packedFrame(t testing.TB, content []byte) []byte {
	chunk, err := compression.NewPacker().Append(nil, content)
	if err != nil {
		t.Fatal(err)
	}
	return appendFrame(nil, frameHeader{size: len(chunk), compressed: true}, chunk)
}

func TestFollowerRefusesBadCompressedFrames(t *testing.T) {
	t.Parallel()
	record := []byte("\x00\x00\x00\x06ab")
	receive := func(frame []byte, asked bool) (stored []byte, err error) {
		copied := &memoryLog{}
		r := receiverOf(frame, copied)
		r.hello.compressed = asked
		err = r.receive()
		return copied.data, err
	}
	frame := packedFrame(t, record)
	if stored, err := receive(frame, true); err != nil || !bytes.Equal(stored, record) {
		t.Fatalf("a good frame stores %q: %v", stored, err)
	}
	if stored, err := receive(frame, false); err == nil || len(stored) > 0 {
		t.Errorf("a frame that was not asked for stores %q: %v", stored, err)
	}
	frame[len(frame)-1] ^= 1
	if stored, err := receive(frame, true); err == nil || len(stored) > 0 {
		t.Errorf("a damaged frame stores %q: %v", stored, err)
	}
	if _, err := receive(packedFrame(t, make([]byte, maxBody+1)), true); !errors.Is(err, compression.ErrTooLarge) {
		t.Errorf("a frame beyond the limit: %v", err)
	}
}
