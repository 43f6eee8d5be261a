// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package remoting

import (
	"context"
	"errors"
	"fmt"
	"net"
	"sync"
	"time"

	"github.com/goddard-mq/goddard/internal/transport/remoting/eventloop"
)

// Server accepts connections and passes their requests to a handler (RocketMQ: NettyRemotingServer).
type Server struct {
	handler  Handler
	cfg      *Config
	watchdog *watchdog

	mu        sync.Mutex
	listeners map[net.Listener]struct{}
	stopped   bool
	loops     *eventloop.Group // nil until needed
	quit      chan struct{}
	conns     sync.WaitGroup
}

// NewServer returns a server. Requests go to h.
func NewServer(h Handler, cfg Config) *Server {
	full := cfg.withDefaults()
	return &Server{
		handler:   h,
		cfg:       full,
		watchdog:  newWatchdog(full),
		listeners: make(map[net.Listener]struct{}),
		quit:      make(chan struct{}),
	}
}

// Serve accepts connections on l until Close or Shutdown is called, then closes l and returns nil. It may be called for several
// listeners.
func (s *Server) Serve(l net.Listener) error {
	defer l.Close()
	if !s.enter(l) {
		return nil
	}
	defer s.leave(l)
	var pause time.Duration
	for limited := KeepReserve(l, s.cfg.Logger); ; {
		nc, err := limited.Accept()
		if err == nil {
			pause = 0
			s.start(nc)
			continue
		}
		if s.isStopped() {
			return nil
		}
		if errors.Is(err, net.ErrClosed) {
			return fmt.Errorf("accept on %s: %w", l.Addr(), err)
		}
		// Usually too many open files. Accepting works again when connections are closed.
		if pause == 0 {
			s.cfg.Logger.Error("cannot accept connections, retrying", "local", l.Addr().String(), "err", err)
		}
		pause = min(max(2*pause, 5*time.Millisecond), time.Second)
		select {
		case <-time.After(pause):
		case <-s.quit:
			return nil
		}
	}
}

func (s *Server) enter(l net.Listener) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.stopped {
		return false
	}
	s.listeners[l] = struct{}{}
	return true
}

func (s *Server) leave(l net.Listener) {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.listeners, l)
}

func (s *Server) isStopped() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.stopped
}

// start starts one accepted connection.
func (s *Server) start(nc net.Conn) {
	s.mu.Lock()
	if s.stopped {
		s.mu.Unlock()
		_ = nc.Close()
		return
	}
	s.conns.Add(1)
	s.mu.Unlock()
	if tcp, ok := nc.(*net.TCPConn); ok {
		if loops := s.eventLoops(); loops != nil {
			startOnLoop(tcp, loops, s.handler, s.cfg, s.watchdog, s.conns.Done)
			return
		}
	}
	startConn(nc, s.handler, s.cfg, s.watchdog, true, s.conns.Done)
}

// eventLoops returns the event loops for one more connection, or nil if it gets a goroutine of its own. The first
// connection that needs them starts them.
func (s *Server) eventLoops() *eventloop.Group {
	if s.cfg.EventLoops <= 0 || s.watchdog.len() < s.cfg.EventLoopsFrom {
		return nil
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.loops == nil {
		loops, err := eventloop.Start(s.cfg.EventLoops, s.cfg.AfterBatch)
		if err != nil {
			if !errors.Is(err, errors.ErrUnsupported) {
				s.cfg.Logger.Warn("cannot start event loops; each connection gets its own goroutine", "err", err)
			}
			return nil
		}
		s.loops = loops
	}
	return s.loops
}

// wait waits until all connections have ended, then ends the event loops.
func (s *Server) wait() {
	s.conns.Wait()
	s.mu.Lock()
	loops := s.loops
	s.loops = nil
	s.mu.Unlock()
	if loops != nil {
		loops.Close()
	}
}

// stop stops accepting connections.
func (s *Server) stop() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.stopped {
		return
	}
	s.stopped = true
	close(s.quit)
	for l := range s.listeners {
		_ = l.Close()
	}
}

// Shutdown stops accepting connections. It asks Goddard's clients to close theirs, and closes the others when all requests that were read are
// answered. This includes requests whose responses are held back, so their owner has to answer them. If ctx ends before, Shutdown closes the
// connections and returns the error of ctx.
func (s *Server) Shutdown(ctx context.Context) error {
	s.stop()
	for _, c := range s.watchdog.list(nil) {
		c.announceStop()
	}
	ended := make(chan struct{})
	go func() {
		s.wait()
		close(ended)
	}()
	var err error
	select {
	case <-ended:
		return nil
	case <-ctx.Done():
		err = fmt.Errorf("wait for responses to pending requests: %w", ctx.Err())
	}
	for _, c := range s.watchdog.list(nil) {
		if language, _ := c.Peer(); language == LanguageJava && c.Unanswered() > 0 {
			c.out.failPending()
		}
	}
	s.closeAll()
	<-ended
	return err
}

// Close stops accepting connections and closes all of them immediately.
func (s *Server) Close() error {
	s.stop()
	s.closeAll()
	s.wait()
	return nil
}

func (s *Server) closeAll() {
	for _, c := range s.watchdog.list(nil) {
		c.out.hold(false)
		c.shut(errShutdown)
	}
}

// Conns returns the number of open connections.
func (s *Server) Conns() int { return s.watchdog.len() }

// Each calls f for every open connection.
func (s *Server) Each(f func(*Conn)) {
	for _, c := range s.watchdog.list(nil) {
		f(c)
	}
}
