// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package listener

import (
	"context"
	"crypto/rand"
	"fmt"
	"log/slog"
	"net"
	"net/netip"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/goddard-mq/goddard/internal/access/router"
	"github.com/goddard-mq/goddard/internal/disk/vfs"
	"github.com/goddard-mq/goddard/internal/observe/faultlog"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/vsync"
)

// NameServer is the name server of this process.
type NameServer interface {
	remoting.Handler
	Routes() []router.Route
	// Disconnect is called when a connection has ended.
	Disconnect(*remoting.Conn)
	// Redirects reports whether the response to a request with the code comes from another site.
	Redirects(code int32) bool
	// BrokersOf returns the names of the broker groups that have queues of a topic.
	BrokersOf(topic string) []string
	// KeepsNamespaces reports whether the brokers add the namespace of a request to its names.
	KeepsNamespaces() bool
}

// Broker is a broker of this process.
type Broker interface {
	remoting.Handler
	// Commit is called after a batch of requests.
	Commit()
	// Disconnect removes a client from its groups.
	Disconnect(*remoting.Conn)
	// IsMaster reports whether the broker stores sends itself now. It does not block.
	IsMaster() bool
	// Serving ends when the broker begins to stop, or to open again.
	Serving() context.Context
}

// Deps holds the dependencies of a Server.
type Deps struct {
	Logger  *slog.Logger
	Metrics prometheus.Registerer
	Gate    router.Gate
	// Wire is the configuration of the ports: TLS, memory, PROXY headers and gRPC. Its compression also applies to relays.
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
	// Lookup returns the IP addresses of a host name. If it is nil, advertised host names are not resolved.
	Lookup func(ctx context.Context, host string) ([]netip.Addr, error)
	// AddressFile is the file on FS that keeps the addresses from SET_LISTENER. If it is "", a restart discards them.
	AddressFile string
	FS          vfs.FS
}

// Server serves the listeners of a process.
type Server struct {
	d          Deps
	id         string // see protocol.OriginHeader.Relay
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
	refusals   router.RefusalGuard

	setPool      *router.Pool // serves SET_LISTENER, which waits for the disk and for DNS
	advertising  vsync.Mutex  // is held while an advertised address is changed, saved or resolved
	outdatedFile bool         // true if Deps.AddressFile had entries at the start that no longer apply

	relaying     context.Context // ends when the server stops
	stopRelaying context.CancelFunc
}

// New creates a Server. Without listeners, only Routes may be called.
func New(listeners []*Listener, d Deps) *Server {
	s := &Server{d: d, id: rand.Text(), listeners: listeners}
	s.directory.update(View{})
	s.setPool = router.NewPool(router.PoolConfig{Name: "listener", Workers: 1, Capacity: 100})
	s.outdatedFile = s.loadAddresses()
	return s
}

// Start prepares Run and Shutdown. nameServer may be nil.
func (s *Server) Start(nameServer NameServer) error {
	if err := s.metrics.register(s.d.Metrics, s.listeners); err != nil {
		return fmt.Errorf("register the metrics of listeners: %w", err)
	}
	if s.outdatedFile { // Otherwise an outdated entry would apply again if the configuration is changed back.
		s.advertising.Lock()
		s.saveAddressesLocked()
		s.advertising.Unlock()
	}
	s.nameServer, s.nameCodes = nameServer, nameServerCodes(nameServer)
	s.own = router.New(router.Config{Logger: s.d.Logger, Role: "listener", Gate: s.d.Gate}, s.Routes())
	s.relays = remoting.NewClient(nil, nil, remoting.Config{
		Serializer:  remoting.JSON, // the binary header loses fields with empty values
		Compression: s.d.Wire.Compression,
	})
	s.relaying, s.stopRelaying = context.WithCancel(context.Background())
	for _, l := range s.listeners {
		for _, socket := range l.sockets {
			s.ports = append(s.ports, newPort(s, l, socket))
		}
	}
	return nil
}

// rejoinInterval is the time between two checks that each client is a member at all of its broker groups.
const rejoinInterval = time.Second

// viewInterval returns the time between two calls of Deps.View.
func (s *Server) viewInterval() time.Duration {
	if s.nameServer == nil {
		return 500 * time.Millisecond
	}
	return 100 * time.Millisecond
}

// Run accepts connections and follows the cluster. It returns when ctx ends or a port fails.
func (s *Server) Run(ctx context.Context) error {
	var resolving sync.WaitGroup
	defer resolving.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	resolving.Go(func() { s.followHostNames(ctx) })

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
	views := time.NewTicker(s.viewInterval())
	defer views.Stop()
	rejoins := time.NewTicker(rejoinInterval)
	defer rejoins.Stop()
	for {
		select {
		case err := <-ended:
			if err != nil {
				return err
			}
		case <-ctx.Done():
			return nil
		case <-views.C:
			refresh()
		case <-rejoins.C:
			s.eachSession((*session).rejoin)
		}
	}
}

// Evict closes the connections that were opened before a time, so that their clients move to another server. Tunnels
// stay open, because an operator uses them to examine this server.
func (s *Server) Evict(openedBefore time.Time) {
	s.eachSession(func(c *session) {
		if c.tunnel.Load() == nil && c.conn.Opened().Before(openedBefore) {
			_ = c.conn.Close()
		}
	})
}

func (s *Server) eachSession(visit func(*session)) {
	for _, p := range s.ports {
		for _, value := range p.sessions.Range {
			visit(value.(*session))
		}
	}
}
