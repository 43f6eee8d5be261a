// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package nameserver

import (
	"context"
	"sync"
	"time"

	"github.com/goddard-mq/goddard/internal/sleep"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/vsync"
)

// unregisterQueue holds the brokers that wait to be removed from the route table. Server.Run removes them in the
// background, which has two advantages:
//   - The handler of a request or of a closed connection does not wait for the table's lock.
//   - Brokers that leave at the same time are removed in one step.
type unregisterQueue struct {
	// wake is the channel that tells Server.Run about new unregistrations. It buffers one signal, so adding an
	// unregistration never blocks.
	wake chan struct{}
	// mu guards pending.
	mu      vsync.Mutex
	pending []unregistration
}

func newUnregisterQueue() *unregisterQueue { return &unregisterQueue{wake: make(chan struct{}, 1)} }

// add appends unregistrations to the queue. If the queue's length would then exceed the given limit, it appends nothing
// and returns false. A limit of 0 means no limit.
func (q *unregisterQueue) add(us []unregistration, limit int) bool {
	if len(us) == 0 {
		return true
	}
	q.mu.Lock()
	defer q.mu.Unlock()
	if limit > 0 && len(q.pending)+len(us) > limit {
		return false
	}
	q.pending = append(q.pending, us...)
	select {
	case q.wake <- struct{}{}:
	default:
	}
	return true
}

// take removes all unregistrations from the queue and returns them.
func (q *unregisterQueue) take() []unregistration {
	q.mu.Lock()
	defer q.mu.Unlock()
	us := q.pending
	q.pending = nil
	return us
}

// connections holds the open connections through which brokers have registered. The key is the id of the connection.
type connections struct {
	mu   vsync.Mutex
	byID map[uint64]*remoting.Conn
}

func (c *connections) put(conn *remoting.Conn) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.byID[conn.ID()] = conn
}

func (c *connections) has(id uint64) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.byID[id] != nil
}

func (c *connections) remove(id uint64) *remoting.Conn {
	c.mu.Lock()
	defer c.mu.Unlock()
	conn := c.byID[id]
	delete(c.byID, id)
	return conn
}

// connClosed unregisters the brokers that registered through a connection. The remoting server calls it when the
// connection is closed.
func (s *Server) connClosed(conn *remoting.Conn, err error) {
	s.conns.remove(conn.ID())
	s.masterCheck.removeClient(conn)
	us := s.table.connClosed(conn.ID())
	if len(us) == 0 {
		return
	}
	s.metrics.unregistrations.WithLabelValues("closed").Add(float64(len(us)))
	log := s.log
	// err is nil if the broker itself has closed the connection. There is then no error to log.
	if err != nil {
		log = log.With("err", err)
	}
	for _, u := range us {
		log.Info("broker unregistered: its connection was closed", "broker", u.name, "id", u.id, "addr", u.addr)
	}
	s.unregistrations.add(us, 0)
}

// Run does the background work of the name server. It blocks until ctx is canceled, and always returns nil. The work
// includes:
//   - removing brokers that have unregistered or timed out from the route table
//   - telling a broker group when its smallest broker id has changed, if notifyMinBrokerIdChanged is set
//   - closing the connections of clients while this name server's routes may be outdated, so that the clients ask
//     another name server
func (s *Server) Run(ctx context.Context) error {
	var others sync.WaitGroup
	others.Go(func() { s.knownGroups.run(ctx) })
	others.Go(func() { s.push(ctx) })
	others.Go(func() { s.watchRoutes(ctx) })
	others.Go(func() { s.sharedKV.run(ctx) })
	others.Go(func() {
		for sleep.Interval(ctx, func() time.Duration { return s.config.Load().Brokers.ScanInterval }) {
			s.expire(time.Now())
		}
	})
	defer others.Wait()
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-s.unregistrations.wake:
			s.applyUnregistrations()
		}
	}
}

// applyUnregistrations takes all brokers from the queue s.unregistrations, and removes them from the route table.
func (s *Server) applyUnregistrations() {
	changes := s.table.unregister(s.unregistrations.take())
	if s.config.Load().Brokers.NotifyMinID {
		for _, c := range changes {
			s.notify(c)
		}
	}
}

// expire unregisters the brokers whose heartbeat has timed out. It closes their connections, except a connection
// through which another broker is still registered.
func (s *Server) expire(now time.Time) {
	us, conns := s.table.expired(now)
	if len(us) == 0 {
		return
	}
	s.metrics.unregistrations.WithLabelValues("expired").Add(float64(len(us)))
	for _, u := range us {
		s.log.Warn("broker unregistered: its heartbeat timed out", "broker", u.name, "id", u.id, "addr", u.addr)
	}
	s.unregistrations.add(us, 0)
	for _, id := range conns {
		if conn := s.conns.remove(id); conn != nil {
			_ = conn.Close()
		}
	}
}
