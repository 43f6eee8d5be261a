// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package replication

import (
	"bytes"
	"context"
	"log/slog"
	"math/rand/v2"
	"net"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

// slowConn receives 10 KiB per second.
type slowConn struct{ net.Conn }

func (c slowConn) Read(b []byte) (int, error) {
	time.Sleep(100 * time.Millisecond) // on the clock of synctest
	return c.Conn.Read(b[:min(len(b), 1<<10)])
}

// A follower catches up although each frame takes longer than Timing.Idle. It still notices when the master sends nothing more.
func TestSlowNetwork(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		timing := func() Timing { return Timing{Heartbeat: time.Hour, Idle: time.Second} }
		logger := slog.New(slog.DiscardHandler)
		source, copied := &memoryLog{}, &memoryLog{}
		source.write(rand.New(rand.NewPCG(1, 2)), 3*fileSize)
		_, end := source.LogRange()
		master := NewMaster(MasterOptions{Logger: logger, FileSize: fileSize, Timing: timing, Changed: func() {}})
		master.log = source
		atMaster, atFollower := net.Pipe()
		ctx, cancel := context.WithCancel(t.Context())
		var running sync.WaitGroup
		defer running.Wait()
		defer cancel()
		running.Go(func() { master.serve(ctx, atMaster) })

		f := NewFollower(FollowerOptions{Logger: logger, Log: copied, FileSize: fileSize, Timing: timing})
		r := &receiver{f: f, conn: atFollower, state: &connection{}, in: newInput(slowConn{atFollower}), format: plainFormat}
		err := r.begin(Origin{End: end})
		for err == nil {
			err = r.receive()
		}
		if !bytes.Equal(source.bytes(), copied.bytes()) {
			t.Errorf("%d of %d bytes were copied: %v", len(copied.bytes()), end, err)
		}
	})
}
