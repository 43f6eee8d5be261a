// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build linux || darwin

package replication

import (
	"bytes"
	"log/slog"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/goddard-mq/goddard/internal/budget"
	"github.com/goddard-mq/goddard/internal/compression"
	"github.com/goddard-mq/goddard/internal/testcluster/testrun"
	"github.com/goddard-mq/goddard/internal/transport/clusterkey"
)

// diskLog is a log whose end can be missing from memory, and whose disk can hang.
type diskLog struct {
	memoryLog
	cold  atomic.Bool
	disk  sync.Mutex // is held by the test while the disk hangs
	reads atomic.Int64
}

func (l *diskLog) ViewLog(offset int64, limit int) ([][]byte, func()) {
	if l.cold.Load() {
		return nil, func() {}
	}
	return l.memoryLog.ViewLog(offset, limit)
}

func (l *diskLog) ReadLog(dst []byte, offset int64, limit int) ([]byte, error) {
	l.reads.Add(1)
	l.disk.Lock()
	defer l.disk.Unlock()
	return l.memoryLog.ReadLog(dst, offset, limit)
}

// forwarding is a master, and a follower that reads only in catchUp.
type forwarding struct {
	t        *testing.T
	master   *Master
	memory   *budget.Budget
	source   diskLog
	copied   memoryLog
	receiver *receiver
	random   *rand.Rand
}

func startForwarding(t *testing.T, secured, compressed bool) *forwarding {
	var key *clusterkey.Key
	var err error
	if secured {
		file := filepath.Join(t.TempDir(), "key")
		if err = os.WriteFile(file, []byte(strings.Repeat("1", 64)), 0o600); err == nil {
			key, err = clusterkey.Open(clusterkey.Config{File: file})
		}
	}
	if err != nil {
		t.Fatal(err)
	}
	timing := func() Timing { return Timing{Heartbeat: time.Hour, Idle: time.Hour} }
	logger, l := slog.New(slog.DiscardHandler), listen(t)
	f := &forwarding{t: t, memory: budget.WithCapacity(64 << 20), random: rand.New(rand.NewPCG(7, 8))}
	f.master = NewMaster(MasterOptions{
		Logger: logger, FileSize: fileSize, Timing: timing, Changed: func() {}, Key: key, Memory: f.memory,
		Compression: compression.Side{Mode: compression.On},
	})
	var running sync.WaitGroup
	running.Go(func() { _ = f.master.Serve(t.Context(), l, &f.source) })
	t.Cleanup(running.Wait)

	conn, err := key.DialReplication(t.Context(), l.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = conn.Close() })
	follower := NewFollower(FollowerOptions{Logger: logger, Log: &f.copied, FileSize: fileSize, Timing: timing})
	f.receiver = &receiver{f: follower, conn: conn, state: &connection{}, in: newInput(conn), format: plainFormat}
	f.receiver.announce, f.receiver.hello.compressed, f.source.text = compressed, compressed, compressed
	if err := f.receiver.begin(Origin{}); err != nil {
		t.Fatal(err)
	}
	testrun.Eventually(t, "the follower is connected", func() bool { return len(f.master.Followers()) == 1 })
	return f
}

// write appends to the log and passes that on, as the store does. It returns the result of Forward.
func (f *forwarding) write() bool {
	f.source.write(f.random, 1)
	done := f.master.Forward()
	if !done {
		f.master.Written()
	}
	return done
}

// catchUp lets the follower read the whole log.
func (f *forwarding) catchUp() {
	f.t.Helper()
	for _, end := f.source.LogRange(); f.receiver.end < end; {
		if err := f.receiver.receive(); err != nil {
			f.t.Fatal(err)
		}
	}
	if !bytes.Equal(f.source.bytes(), f.copied.bytes()) {
		f.t.Error("the logs differ")
	}
}

func TestForwardDoesNotWaitForAFollower(t *testing.T) {
	t.Parallel()
	for name, row := range map[string]struct{ secured, compressed bool }{
		"plain": {}, "TLS": {secured: true}, "compressed": {compressed: true}, "compressed with TLS": {true, true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			f := startForwarding(t, row.secured, row.compressed)
			testrun.Eventually(t, "the writer sends a frame itself", f.write)
			// Only Forward sends here, so it is what finds the socket full.
			sender := (*f.master.followers.Load())[0]
			held := 0
			for held == 0 {
				f.source.write(f.random, 1)
				for !f.master.Forward() && held == 0 {
					sender.sending.Lock()
					held = sender.held
					sender.sending.Unlock()
				}
			}
			if used := f.memory.Snapshot().Used; used < int64(held) {
				t.Errorf("the socket keeps %d bytes, and the budget counts %d", held, used)
			}
			for range 10 {
				f.write() // This returns although the sending goroutine waits for the follower.
			}
			f.catchUp()
			testrun.Eventually(t, "all memory is back", func() bool { return f.memory.Snapshot().Used == 0 })
			testrun.Eventually(t, "the writer sends frames itself again", f.write)
			f.catchUp()
		})
	}
}

func TestForwardDoesNotWaitForTheDisk(t *testing.T) {
	t.Parallel()
	f := startForwarding(t, false, false)
	testrun.Eventually(t, "the writer sends a frame itself", f.write)
	f.source.cold.Store(true)
	f.source.disk.Lock()
	reads := f.source.reads.Load()
	first := f.write()
	testrun.Eventually(t, "the sending goroutine reads the disk", func() bool { return f.source.reads.Load() > reads })
	if second := f.write(); first || second {
		t.Errorf("Forward reports %v and %v while the disk hangs", first, second)
	}
	f.source.disk.Unlock()
	f.catchUp()
}
