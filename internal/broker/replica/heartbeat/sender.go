// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package heartbeat sends the heartbeats of all brokers of a server to the controllers that vote.
//
// The brokers share one connection to each controller, and their heartbeats travel in one write. The controller answers
// them with one write, too. So a server pays for about one heartbeat, however many brokers it runs.
//
// Each heartbeat is still a request of its own, which its broker makes on its own goroutine. A broker that hangs
// therefore falls silent alone, and controllers of all releases understand the requests.
package heartbeat

import (
	"context"
	"slices"
	"time"

	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/vsync"
)

const (
	// Interval is the time between two heartbeats of a broker to a controller.
	Interval = 250 * time.Millisecond
	// Timeout is how long a heartbeat waits for its response.
	Timeout = time.Second
	// gatherTime is how long a heartbeat waits for those of the other brokers, at most.
	gatherTime = 5 * time.Millisecond
	// reconnectAfter is the time without a response after which a connection is replaced. After a network fault, TCP may
	// wait much longer before it tries again.
	reconnectAfter = 5 * time.Second
)

// Sender gathers the heartbeats of the brokers of a server. It is safe for concurrent use.
type Sender struct {
	client  *remoting.Client
	omitted vsync.Pointer[[]string] // The argument of Omit.

	mu      vsync.Mutex
	brokers int              // The number of calls of Run in progress.
	arrived int              // The number of brokers whose heartbeats wait for the write.
	unsent  []*remoting.Conn // The connections in whose buffers they wait.
	limit   *time.Timer      // It ends the wait, and is nil if nothing waits.
}

// NewSender returns a Sender that uses the connections of a client. The caller closes the client.
func NewSender(client *remoting.Client) *Sender { return &Sender{client: client} }

// Omit names the controllers that need no heartbeats, because they have no vote. It does not block.
func (s *Sender) Omit(addrs []string) { s.omitted.Store(&addrs) }

// Recipients returns those of the given controllers that get heartbeats. These are all of them if none would be left.
func (s *Sender) Recipients(controllers []string) []string {
	omitted := s.omitted.Load()
	if omitted == nil || len(*omitted) == 0 {
		return controllers
	}
	rest := slices.DeleteFunc(slices.Clone(controllers), func(addr string) bool { return slices.Contains(*omitted, addr) })
	if len(rest) == 0 {
		return controllers
	}
	return rest
}

// Call sends another request to a controller. It uses the connection of the heartbeats, so it overtakes none of them.
func (s *Sender) Call(ctx context.Context, addr string, req *remoting.Command) (*remoting.Command, error) {
	return s.client.Call(ctx, addr, req)
}

// count changes the number of brokers whose heartbeats are gathered.
func (s *Sender) count(change int) {
	s.mu.Lock()
	s.brokers += change
	s.mu.Unlock()
	s.flush()
}

// gather notes that a broker has put its regular heartbeats into the buffers of conns. The last broker writes them all.
func (s *Sender) gather(conns []*remoting.Conn) {
	s.mu.Lock()
	for _, conn := range conns {
		if !slices.Contains(s.unsent, conn) {
			s.unsent = append(s.unsent, conn)
		}
	}
	s.arrived++
	complete := s.arrived >= s.brokers
	if !complete && s.limit == nil {
		s.limit = time.AfterFunc(gatherTime, s.flush)
	}
	s.mu.Unlock()
	if complete {
		s.flush()
	}
}

// flush writes the heartbeats that wait. It does not block.
func (s *Sender) flush() {
	s.mu.Lock()
	conns := s.unsent
	s.unsent, s.arrived = nil, 0
	if s.limit != nil {
		s.limit.Stop()
		s.limit = nil
	}
	s.mu.Unlock()
	flushAll(conns)
}

func flushAll(conns []*remoting.Conn) {
	for _, conn := range conns {
		conn.Flush()
	}
}
