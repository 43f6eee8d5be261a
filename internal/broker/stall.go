// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package broker

import (
	"context"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/goddard-mq/goddard/internal/sleep"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// A broker whose disk hangs can neither follow its master nor close. This file keeps clients from waiting at such a broker.

const (
	// stallInterval is the time between two checks. A replaced master with a working disk has closed its connections by the second check.
	stallInterval = 500 * time.Millisecond
	// followerStall is how long the disk of a follower may hang before the follower refuses pulls.
	followerStall = 2 * time.Second
	// reopenPatience is how long new connections wait for a broker that is being opened again. Sends time out after 3 s.
	reopenPatience = 2 * time.Second
)

// errStalled makes consumers look for the master in their newest route.
var errStalled = &protocol.Error{Code: protocol.ServiceNotAvailable, Remark: "this broker is not the master of its group, and waits for its disk: read from the master"}

// stallWatch ends the held reads of a broker that gets no further messages. The broker still forwards other requests to the master.
type stallWatch struct {
	refusal atomic.Pointer[protocol.Error] // of all pulls; nil: they are served
}

// run checks a broker with controllers until it has closed its connections. It never waits for the disk.
func (w *stallWatch) run(b *Broker) {
	for replaced := false; sleep.For(b.background.Context(), stallPause(replaced)); replaced = b.role.Replaced() {
		if !replaced && (b.role.IsMaster() || b.store.Disk().Stuck() < followerStall) {
			w.refusal.Store(nil)
			continue
		}
		if w.refusal.Swap(errStalled) == nil {
			b.log.Warn("this broker waits for its disk: consumers are sent to the master", "was_master", replaced)
			if replaced {
				b.background.End()
				go b.Pop().EndPolls() // it waits for the polls that read
			}
		}
		b.pendingPulls.WakeAll()
	}
}

// stallPause returns the time until the next check. A replaced master gets a whole interval to close.
func stallPause(replaced bool) time.Duration {
	if replaced {
		return stallInterval
	}
	return sleep.UntilBeat(stallInterval)
}

// awaitReopening blocks until reopened is closed. If that takes long, it closes the connections that arrive at the ports, which may be nil.
// Their clients then try another broker, instead of waiting for a timeout.
func awaitReopening(ctx context.Context, reopened <-chan struct{}, ports ...net.Listener) {
	select {
	case <-reopened:
		return
	case <-time.After(reopenPatience):
	}
	var refusing sync.WaitGroup
	defer refusing.Wait()
	for _, port := range ports {
		if held, ok := newHeldListener(ctx, port).(*heldListener); ok {
			defer func() { _ = held.Close() }()
			refusing.Go(func() {
				for !held.closed.Load() && ctx.Err() == nil {
					if conn, err := held.Accept(); err == nil {
						_ = conn.Close()
					} else {
						sleep.For(ctx, 10*time.Millisecond) // for example without file descriptors
					}
				}
			})
		}
	}
	<-reopened
}

// DiskWait returns how long the broker has been waiting for one operation on its log, or 0.
func (s *Server) DiskWait() time.Duration { return s.Broker().store.Disk().Stuck() }

// AwaitsRestart reports whether the log refuses messages until a restart, and its disk can be written again. After a failure
// of the log, it writes a test file, and blocks while the disk hangs.
func (s *Server) AwaitsRestart() bool {
	disk := s.Broker().store.Disk()
	return disk.Failed() != nil && disk.TestWrite() == nil
}
