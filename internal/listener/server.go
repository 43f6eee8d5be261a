// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package listener

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/goddard-mq/goddard/internal/access/router"
	"github.com/goddard-mq/goddard/internal/observe/faultlog"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
)

// NameServer is the name server of this process.
type NameServer interface {
	remoting.Handler
	Routes() []router.Route
	// Disconnect is called when a connection has ended.
	Disconnect(*remoting.Conn)
	// Redirects reports whether the response to a request with the code comes from another site.
	Redirects(code int32) bool
}

// Broker is a broker of this process.
type Broker interface {
	remoting.Handler
	// Commit is called after a batch of requests.
	Commit()
	// Disconnect removes a client from its groups.
	Disconnect(*remoting.Conn)
	// Serving ends when the broker begins to stop, or to open again.
	Serving() context.Context
}

// Deps holds the dependencies of a Server.
type Deps struct {
	Logger  *slog.Logger
	Metrics prometheus.Registerer
	Gate    router.Gate
	// Wire is the configuration of the ports: TLS, memory, PROXY headers and gRPC.
	Wire remoting.Config
	// View returns the current view. If the process has a name server, View must not wait for the network.
	View func(context.Context) (View, error)
	// NameServers returns the name servers of a cluster with controllers.
	NameServers func() []string
	// Local returns the broker of this process that has an address, or nil.
	Local func(addr string) Broker
	// Dial and Sign connect to another server and sign a request with the rights of this server.
	Dial func(ctx context.Context, addr string) (net.Conn, error)
	Sign func(*remoting.Command) *remoting.Command
}

// Server serves the listeners of a process.
type Server struct {
	d          Deps
	listeners  []*Listener
	ports      []*port
	nameServer NameServer     // nil: the process has none
	nameCodes  map[int32]bool // requests that go to a name server
	own        *router.Router // see Routes
	directory  directory
	relays     *remoting.Client
	checks     transactionChecks
	batch      batch
	metrics    metrics

	relaying     context.Context // ends when the server stops
	stopRelaying context.CancelFunc
}

// New creates a Server. Without listeners, only Routes may be called.
func New(listeners []*Listener, d Deps) *Server {
	s := &Server{d: d, listeners: listeners}
	s.directory.update(View{})
	return s
}

// Start prepares Run and Shutdown. nameServer may be nil.
func (s *Server) Start(nameServer NameServer) error {
	if err := s.metrics.register(s.d.Metrics, s.listeners); err != nil {
		return fmt.Errorf("register the metrics of listeners: %w", err)
	}
	s.nameServer, s.nameCodes = nameServer, nameServerCodes(nameServer)
	s.own = router.New(router.Config{Logger: s.d.Logger, Role: "listener", Gate: s.d.Gate}, s.Routes())
	s.relays = remoting.NewClient(nil, nil, remoting.Config{Serializer: remoting.JSON}) // the binary header loses fields with empty values
	s.relaying, s.stopRelaying = context.WithCancel(context.Background())
	for _, l := range s.listeners {
		for _, socket := range l.sockets {
			s.ports = append(s.ports, newPort(s, l, socket))
		}
	}
	return nil
}

const (
	sweepInterval = time.Second
	// isolationLimit is how long an isolated server keeps a connection. Its load balancer or its list of addresses then takes the client to
	// another server. New connections are served for the same time, because the others may have failed.
	isolationLimit = 10 * time.Second
	// slowLinkLimit is how long a server with a slow link keeps its connections. By then, a load balancer has noticed that the server is not
	// ready. Clients that connect later stay, because they may have no better way, or be at the same distant site.
	slowLinkLimit = 30 * time.Second
)

// viewInterval returns the time between two calls of Deps.View.
func (s *Server) viewInterval() time.Duration {
	if s.nameServer == nil {
		return 500 * time.Millisecond
	}
	return 100 * time.Millisecond
}

// Run accepts connections and follows the cluster. It returns when ctx ends or a port fails.
func (s *Server) Run(ctx context.Context) error {
	var unknown faultlog.Fault
	refresh := func() {
		if v, err := s.d.View(s.relaying); err == nil {
			unknown.Resolved(s.d.Logger, "listeners know the brokers again")
			s.directory.update(v)
		} else if s.relaying.Err() == nil {
			unknown.Failed(s.d.Logger, slog.LevelWarn, "listeners cannot ask a name server for the brokers, and use the last known ones", "err", err)
		}
	}
	refresh()
	ended := make(chan error, len(s.ports))
	for _, p := range s.ports {
		go func() { ended <- p.conns.Serve(p.socket) }()
	}
	views, sweeps := time.NewTicker(s.viewInterval()), time.NewTicker(sweepInterval)
	defer views.Stop()
	defer sweeps.Stop()
	for contact, fast := time.Now(), time.Now(); ; {
		select {
		case err := <-ended:
			if err != nil {
				return err
			}
		case <-ctx.Done():
			return nil
		case <-views.C:
			refresh()
		case now := <-sweeps.C:
			view := s.directory.now.Load()
			if !view.Isolated {
				contact = now
			}
			if !view.SlowLink {
				fast = now
			}
			s.sweep(oldestKept(now, contact, fast))
		}
	}
}

// oldestKept returns the time before which connections must have been opened to be closed. contact and fast are the last times at which the
// server was not isolated, and had no slow link.
func oldestKept(now, contact, fast time.Time) time.Time {
	switch {
	case now.Sub(contact) >= isolationLimit:
		return now.Add(-isolationLimit)
	case now.Sub(fast) >= slowLinkLimit:
		return fast.Add(slowLinkLimit)
	}
	return time.Time{}
}

// sweep closes the connections that were opened before a time. It makes the other clients members at new groups and at brokers that have come back.
func (s *Server) sweep(keepFrom time.Time) {
	for _, p := range s.ports {
		for _, value := range p.sessions.Range {
			if c := value.(*session); c.tunnel.Load() == nil && c.conn.Opened().Before(keepFrom) {
				_ = c.conn.Close()
			} else {
				c.rejoin()
			}
		}
	}
}

// stopGrace is how long a server that stops waits for relayed requests. Those that are left are mostly long polls.
const stopGrace = 250 * time.Millisecond

// Shutdown closes the ports, and answers the requests in progress until ctx ends. The brokers of the process must stop at the same time, so
// that they answer their long polls.
func (s *Server) Shutdown(ctx context.Context) error {
	closeRelays := func() {
		s.stopRelaying()
		_ = s.relays.Close()
	}
	defer closeRelays()
	defer time.AfterFunc(stopGrace, closeRelays).Stop()
	errs := make([]error, len(s.ports))
	var stopping sync.WaitGroup
	for i, p := range s.ports {
		stopping.Go(func() { errs[i] = p.conns.Shutdown(ctx) })
	}
	stopping.Wait()
	return errors.Join(errs...)
}
