// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package kafka

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/netip"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/goddard-mq/goddard/internal/access/auth"
	"github.com/goddard-mq/goddard/internal/access/plainlogin"
	"github.com/goddard-mq/goddard/internal/access/quota"
	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/budget"
	"github.com/goddard-mq/goddard/internal/budget/metered"
	"github.com/goddard-mq/goddard/internal/kafka/backend"
	"github.com/goddard-mq/goddard/internal/observe/faultlog"
	"github.com/goddard-mq/goddard/internal/sleep"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/transport/tlsconfig"
)

// Config holds the settings of a Server, and what it needs from its process.
type Config struct {
	Advertised string         // is the HOST:PORT that clients are told to connect to
	Balancers  []netip.Prefix // may send PROXY headers

	NameServers func() []string
	// Broker returns the current settings of a broker in this process.
	Broker func() BrokerSettings
	Dial   func(ctx context.Context, addr string) (net.Conn, error) // connects as a server of the cluster

	Guard   *auth.Guard // nil if access control is off
	Quotas  *quota.Limiter
	TLS     *tlsconfig.Endpoint
	Logins  *plainlogin.Policy // decides about SASL PLAIN without TLS
	Memory  *budget.Budget
	Metrics prometheus.Registerer
	Logger  *slog.Logger
}

// BrokerSettings are the settings of the brokers that apply to Kafka's clients.
type BrokerSettings struct {
	Cluster       string
	Upgraded      bool // is true if the upgrade to the data format with numbered queues is finished
	Format        int  // is the highest data format whose upgrade is finished
	AutoCreate    bool // is true if clients may create a topic by using it
	BodyBytes     int  // limits the body of a message, and a batch
	PropertyBytes int
}

// Server is the Kafka endpoint.
type Server struct {
	cfg      Config
	endpoint *backend.Endpoint
	requests []request
	memory   *metered.Endpoint
	metrics  *metrics
	closed   faultlog.Fault // limits the log lines about connections that the server closes

	// leaving ends when the server begins to stop. Requests then no longer wait for messages or members.
	leaving context.Context
	leave   context.CancelFunc
	// stopped ends when the requests in progress have no more time.
	stopped context.Context
	stop    context.CancelFunc

	serving, tasks sync.WaitGroup // count the connections, and the requests that outlive their calls

	mu    sync.Mutex // guards conns, and orders the start of a goroutine before the wait in Shutdown
	conns map[*conn]struct{}
}

// New returns a server. It connects to brokers and name servers only when a request needs them. The caller must call Shutdown.
func New(cfg Config) (*Server, error) {
	self, err := backend.NodeAt(cfg.Advertised)
	if err != nil {
		return nil, fmt.Errorf("the advertised address %q: %w", cfg.Advertised, err)
	}
	s := &Server{cfg: cfg, requests: requests(), memory: metered.NewEndpoint(cfg.Memory, "kafka", cfg.Logger), conns: map[*conn]struct{}{}}
	if s.metrics, err = newMetrics(cfg.Metrics); err != nil {
		return nil, err
	}
	a, err := admin.New(admin.Config{
		NameServers: cfg.NameServers(), Dial: cfg.Dial, Credentials: cfg.Guard.Credentials(),
		Server: true, Timeout: backend.Timeout, Patience: time.Second, Logger: cfg.Logger,
	})
	if err != nil {
		return nil, err
	}
	s.stopped, s.stop = context.WithCancel(context.Background())
	s.leaving, s.leave = context.WithCancel(s.stopped)
	cluster := backend.NewCluster(a, self, cfg.NameServers, s.start)
	s.endpoint = &backend.Endpoint{Cluster: cluster, Guard: cfg.Guard, Quotas: cfg.Quotas, Log: cfg.Logger}
	s.endpoint.ClusterName = func() string { return cfg.Broker().Cluster }
	s.endpoint.Format = func() int { return cfg.Broker().Format }
	return s, nil
}

// start runs f on another goroutine, unless the server has stopped. It reports whether f runs.
func (s *Server) start(f func(context.Context)) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.stopped.Err() != nil {
		return false
	}
	s.tasks.Go(func() { f(s.stopped) })
	return true
}

// Serve accepts connections on l, and blocks until Shutdown is called. It closes l.
func (s *Server) Serve(l net.Listener) error {
	l = remoting.KeepReserve(l, s.cfg.Logger)
	context.AfterFunc(s.leaving, func() { _ = l.Close() })
	var failed faultlog.Fault
	for {
		socket, err := l.Accept()
		switch {
		case err == nil:
			s.adopt(socket)
		case errors.Is(err, net.ErrClosed) || s.leaving.Err() != nil:
			return nil
		default:
			failed.Failed(s.cfg.Logger, slog.LevelWarn, "cannot accept the connection of a Kafka client", "err", err)
			sleep.For(s.leaving, 100*time.Millisecond)
		}
	}
}

func (s *Server) adopt(socket net.Conn) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.leaving.Err() != nil {
		_ = socket.Close()
		return
	}
	c := &conn{server: s, socket: socket, opened: time.Now()}
	s.conns[c] = struct{}{}
	s.metrics.connections.Inc()
	s.serving.Go(func() {
		c.run()
		s.mu.Lock()
		defer s.mu.Unlock()
		delete(s.conns, c)
		s.metrics.connections.Dec()
	})
}

// Evict closes the connections that were opened before a time, so that their clients move to another server.
func (s *Server) Evict(openedBefore time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for c := range s.conns {
		if !c.opened.After(openedBefore) {
			_ = c.socket.Close()
		}
	}
}

// Run removes unused entries from the caches, until ctx ends.
func (s *Server) Run(ctx context.Context) error {
	for sleep.For(ctx, time.Minute) {
		s.endpoint.Cluster.ForgetUnused(time.Now())
	}
	return nil
}

// Shutdown closes the port, answers the requests in progress, and closes the connections. If ctx ends first, it cuts the
// requests off. It may be called more than once.
func (s *Server) Shutdown(ctx context.Context) error {
	s.mu.Lock()
	s.leave()
	s.mu.Unlock()
	cutOff := func() {
		s.mu.Lock()
		s.stop()
		s.mu.Unlock()
		s.Evict(time.Now())
	}
	defer context.AfterFunc(ctx, cutOff)()
	s.serving.Wait()
	cutOff()
	s.tasks.Wait()
	return s.endpoint.Cluster.Admin.Close()
}
