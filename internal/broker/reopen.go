// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package broker

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/goddard-mq/goddard/internal/broker/background"
	"github.com/goddard-mq/goddard/internal/broker/replica/role"
	"github.com/goddard-mq/goddard/internal/config"
	"github.com/goddard-mq/goddard/internal/disk/vfs"
	"github.com/goddard-mq/goddard/internal/observe/faultlog"
	"github.com/goddard-mq/goddard/internal/vsync"
)

// reopening is a request to close the broker and open it again.
type reopening struct {
	cause  *role.ReopenError
	pause  time.Duration // how long to wait between the close and the open
	change func(*Config)
}

// Server runs a Broker, and replaces it with a newly opened Broker when necessary. That happens when the broker joins a
// group with a controller, when its log has to be truncated, or when it has lost the master role. The process keeps
// running, and the ports stay open.
type Server struct {
	cfg     Config // the settings with which the next Broker is opened
	deps    Deps
	metrics currentMetrics
	ctx     context.Context // ends when the server stops
	stop    context.CancelFunc

	opening  vsync.Mutex // held while the broker is closed and opened again
	reopened time.Time   // when the last reopening began
	unopened faultlog.Fault

	mu        vsync.Mutex
	broker    *Broker
	changed   chan struct{} // is closed and replaced when the field broker changes, and at Shutdown
	next      *reopening    // the reopening for which Broker.Run was canceled, or nil
	cancel    func()        // ends Broker.Run
	late      []config.KV   // the settings that changed while the field reopening was true
	reopening bool          // true while the next Broker has its settings, but is not open yet
}

// Open opens a Broker and returns the Server that runs it. If Open succeeds, the caller must call Shutdown.
func Open(ctx context.Context, cfg Config, d Deps) (*Server, error) {
	d.started = time.Now()
	s := &Server{cfg: cfg, deps: d, changed: make(chan struct{})}
	s.ctx, s.stop = context.WithCancel(context.Background())
	if d.Metrics != nil {
		if err := d.Metrics.Register(&s.metrics); err != nil {
			return nil, fmt.Errorf("register metrics: %w", err)
		}
	}
	var err error
	if s.broker, err = s.open(ctx, nil); err != nil {
		s.stop()
		return nil, err
	}
	return s, nil
}

func (s *Server) open(ctx context.Context, e *role.ReopenError) (*Broker, error) {
	d := s.deps
	d.reopened = e
	if d.Slaves != nil {
		d.Slaves = newHeldListener(s.ctx, d.Slaves)
	}
	s.DropMetrics()
	registry := prometheus.NewRegistry()
	d.Metrics = registry
	b, err := New(ctx, s.cfg, d)
	if err == nil {
		// Publish the metrics only now, because the collectors read tables that New fills without a lock.
		s.metrics.registry.Store(registry)
	}
	return b, err
}

// Broker returns the current broker. The result changes each time the broker is opened again.
func (s *Server) Broker() *Broker {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.broker
}

// Config returns the current settings. The caller must not modify them.
func (s *Server) Config() *Config { return s.Broker().Config() }

// Unready returns the reasons why the broker cannot serve clients fully now.
func (s *Server) Unready() []string { return s.Broker().Unready() }

// WaitRegistered blocks until the broker is registered with every reachable name server, or until ctx ends.
func (s *Server) WaitRegistered(ctx context.Context) { s.Broker().WaitRegistered(ctx) }

// ChangeSettings calls Broker.ChangeSettings on the current broker. If the broker is being opened again, the next
// broker gets the changes, too.
func (s *Server) ChangeSettings(changes []config.KV) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.reopening {
		s.late = append(s.late, changes...)
	}
	return s.broker.ChangeSettings(changes)
}

// Leave calls Broker.Leave on the current broker.
func (s *Server) Leave() { s.Broker().Leave() }

// Serve accepts connections on the main port and on the fast port, which may be nil, until Shutdown is called. It
// closes both listeners.
func (s *Server) Serve(main, fast net.Listener) error {
	defer main.Close()
	if fast != nil {
		defer fast.Close()
	}
	for {
		s.mu.Lock()
		b := s.broker
		changed := s.changed
		s.mu.Unlock()
		held := newHeldListener(s.ctx, main)
		var heldFast net.Listener
		if fast != nil {
			heldFast = newHeldListener(s.ctx, fast)
		}
		if err := b.Serve(held, heldFast); err != nil {
			return err
		}
		awaitReopening(s.ctx, changed, main, fast)
		if s.ctx.Err() != nil {
			return nil
		}
	}
}

// Run runs the background tasks of the broker until ctx ends or Shutdown is called.
func (s *Server) Run(ctx context.Context) error {
	for {
		run, cancel := context.WithCancel(ctx)
		s.mu.Lock()
		b := s.broker
		s.cancel = cancel
		if s.next != nil {
			cancel()
		}
		s.mu.Unlock()
		if b.Config().Replication.Controller {
			go b.stall.run(b)
		}
		err := b.Run(run)
		cancel()
		s.mu.Lock()
		again := s.next
		s.next = nil
		s.mu.Unlock()
		cause, mustReopen := errors.AsType[*role.ReopenError](err)
		if again == nil && mustReopen {
			again = &reopening{cause: cause}
		} else if again == nil {
			if s.ctx.Err() != nil || ctx.Err() != nil || !vfs.Exhausted(err) {
				return err
			}
			// The disk is full, or no file descriptor is free. Do not end the process, which may run other brokers and
			// a controller.
			again = &reopening{cause: &role.ReopenError{Reason: err.Error()}, pause: fullPause}
		}
		if s.ctx.Err() != nil || ctx.Err() != nil {
			return nil
		}
		s.reopen(b, again)
		if s.ctx.Err() != nil {
			return nil // s.broker may still be b, which must not run a second time
		}
	}
}

// JoinGroup turns a standalone broker into a member of a broker group that controllers manage. The broker is closed and
// opened again, and keeps all its messages. controllerCluster is the id of the controllers' cluster, or "".
func (s *Server) JoinGroup(nameServers, controllers []string, controllerCluster string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.reopening = true
	s.next = &reopening{cause: &role.ReopenError{Reason: "it joins a group with controllers"}, change: func(c *Config) {
		c.Replication.Controller = true
		c.Replication.Controllers = controllers
		c.Names.Addrs = nameServers
		c.Replication.ControllerCluster = controllerCluster
	}}
	if s.cancel != nil {
		s.cancel()
	}
}

// fullPause is the pause before a broker is opened again after the disk was full or no file descriptor was free.
const fullPause = 5 * time.Second

// reopen closes a broker and opens it again. It returns when the new broker is open, or when the server stops. A stop
// interrupts the opening, see New. It does not interrupt the closing, which the stop would have to do anyway.
func (s *Server) reopen(b *Broker, e *reopening) {
	s.opening.Lock()
	defer s.opening.Unlock()
	background.Wait(s.ctx, time.Until(s.reopened.Add(s.deps.timings().Reopen)), nil)
	if s.ctx.Err() != nil {
		return
	}
	began := time.Now()
	s.reopened = began
	b.log.Info("opening the broker again", "reason", e.cause.Reason)
	ctx, cancel := context.WithTimeout(s.ctx, 2*background.Drain)
	defer cancel()
	if err := b.Shutdown(ctx); err != nil && !errors.Is(err, context.DeadlineExceeded) {
		b.log.Warn("the broker was not closed properly", "err", err)
	}
	background.Wait(s.ctx, e.pause, nil)
	s.mu.Lock()
	s.reopening = true
	cfg := *b.cfg.Configured() // includes the settings that requests have changed since the start
	s.mu.Unlock()
	if e.change != nil {
		e.change(&cfg)
	}
	s.cfg = cfg
	next, err := s.open(s.ctx, e.cause)
	for err != nil { // retry, because the disk may work again later
		if s.ctx.Err() != nil {
			return
		}
		s.unopened.Failed(b.log, slog.LevelError, "the broker cannot be opened, retrying", "err", err)
		background.Wait(s.ctx, s.deps.timings().Reopen, nil)
		next, err = s.open(s.ctx, e.cause)
	}
	next.log.Info("the broker is open again", "took", time.Since(began).Round(time.Millisecond))
	s.replace(next)
}

func (s *Server) replace(next *Broker) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if err := next.ChangeSettings(s.late); err != nil {
		next.log.Error("cannot apply changed settings", "err", err)
	}
	s.broker = next
	s.late = nil
	s.reopening = false
	close(s.changed)
	s.changed = make(chan struct{})
}

// Shutdown stops the broker and closes its files, see Broker.Shutdown.
func (s *Server) Shutdown(ctx context.Context) error {
	s.stop()
	s.opening.Lock()
	defer s.opening.Unlock()
	b := s.Broker()
	err := b.Shutdown(ctx)
	if s.deps.Slaves != nil {
		_ = s.deps.Slaves.Close()
	}
	s.replace(b)
	return err
}

// DropMetrics removes the metrics of a broker that was shut down, so that the process can start another one with the
// same name.
func (s *Server) DropMetrics() { s.metrics.registry.Store(nil) }

// heldListener keeps a port open while the broker is closed and opened again. Its Close only ends Accept. After ctx has
// ended, the server is stopping, and Close really closes the port. That must happen before clients are asked to connect
// again, because their new connections would otherwise be accepted by the kernel and then reset.
type heldListener struct {
	net.Listener
	ctx     context.Context
	closing vsync.Once
	closed  atomic.Bool
}

// deadliner is a listener whose Accept can be interrupted with a deadline.
type deadliner interface{ SetDeadline(t time.Time) error }

func newHeldListener(ctx context.Context, l net.Listener) net.Listener {
	d, ok := l.(deadliner)
	if !ok {
		return l
	}
	// SetDeadline fails only if the listener is closed, and then Accept reports that.
	_ = d.SetDeadline(time.Time{})
	return &heldListener{Listener: l, ctx: ctx}
}

func (l *heldListener) Accept() (net.Conn, error) {
	c, err := l.Listener.Accept()
	if l.closed.Load() {
		if err == nil {
			_ = c.Close()
		}
		return nil, net.ErrClosed
	}
	return c, err
}

func (l *heldListener) Close() (err error) {
	// Close acts only once, and no call returns before the first has finished. After that, the next broker may use the
	// port.
	l.closing.Do(func() {
		l.closed.Store(true)
		if l.ctx.Err() != nil {
			err = l.Listener.Close()
		} else {
			err = l.Listener.(deadliner).SetDeadline(time.Unix(1, 0))
		}
	})
	return err
}

// currentMetrics collects the metrics of the current broker of a Server.
type currentMetrics struct {
	registry atomic.Pointer[prometheus.Registry]
}

// Describe implements prometheus.Collector. It describes no metrics, because they change when the broker is opened
// again.
func (*currentMetrics) Describe(chan<- *prometheus.Desc) {}

// Collect implements prometheus.Collector.
func (c *currentMetrics) Collect(metrics chan<- prometheus.Metric) {
	if r := c.registry.Load(); r != nil {
		r.Collect(metrics)
	}
}
