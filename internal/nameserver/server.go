// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package nameserver

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/goddard-mq/goddard/internal/access/namespace"
	"github.com/goddard-mq/goddard/internal/access/router"
	"github.com/goddard-mq/goddard/internal/budget"
	"github.com/goddard-mq/goddard/internal/cluster/metadata"
	"github.com/goddard-mq/goddard/internal/config"
	"github.com/goddard-mq/goddard/internal/disk/statefile"
	"github.com/goddard-mq/goddard/internal/disk/vfs"
	"github.com/goddard-mq/goddard/internal/transport/clusterkey"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
)

// Deps holds the dependencies of a name server. All of them are optional.
type Deps struct {
	// Logger receives the log. If it is nil, nothing is logged.
	Logger *slog.Logger
	// Metrics is where the name server registers its metrics. If it is nil, they are not exported.
	Metrics prometheus.Registerer
	// FS is the file system. If it is nil, vfs.OS is used.
	FS vfs.FS
	// Key is the cluster key, which secures the connections between servers.
	Key *clusterkey.Key
	// Memory is the memory budget that all roles of the process share. If it is nil, the name server has its own.
	Memory *budget.Budget
	// Metadata is the server's copy of the cluster's metadata. If it is nil, the key-value settings are not shared with
	// other servers.
	Metadata *metadata.Store
	// InCluster is true if the server has joined a cluster earlier. The metadata then has the key-value settings, so the
	// name server also starts if their file and its backup are both damaged. A change that keeps the size of a file
	// then counts as damage, and not as an edit.
	InCluster bool
	// Routes lists the request handlers of another role that uses the same port. Both roles receive BROKER_HEARTBEAT,
	// and the other role answers it.
	Routes []router.Route
	// Gate checks the access rights of callers. The name server sets its field Key.
	Gate router.Gate
	// Open is the value of protocol.OpenField, or "" for none.
	Open string
	// HTTP2 serves a gRPC client that has connected to this port. If it is nil, such clients are refused.
	HTTP2 func(net.Conn)
}

// Server is a name server. The caller must run both Serve, which handles connections, and Run, which runs the
// background tasks.
type Server struct {
	config          *config.Live[Config]
	log             *slog.Logger
	metrics         *metrics
	table           *routeTable
	kv              *kvConfig
	sharedKV        *sharedKV
	unregistrations *unregisterQueue
	conns           *connections
	masterCheck     *masterCheck
	knownGroups     *knownGroups
	redirector      *redirector
	settings        *settingsHandler
	changes         chan *minIDChange
	started         time.Time
	fs              vfs.FS
	locks           dirLocks

	server *remoting.Server
	router *router.Router
	// client sends notifications to brokers.
	client *remoting.Client
}

// New creates a name server. It locks the directories of its files and reads the key-value settings. The caller must
// call Shutdown or Close.
func New(cfg Config, d Deps) (_ *Server, err error) {
	if err := cfg.Validate(); err != nil {
		return nil, fmt.Errorf("name server settings: %w", err)
	}
	log := d.Logger
	if log == nil {
		log = slog.New(slog.DiscardHandler)
	}
	d.FS = cmp.Or(d.FS, vfs.OS)
	locks, err := lockDirs(d.FS, &cfg.Files, log)
	defer func() {
		if err != nil {
			locks.release()
		}
	}()
	if err != nil {
		return nil, err
	}
	if !d.InCluster {
		if err := acceptEdits(d.FS, &cfg.Files, log); err != nil {
			return nil, err
		}
	}
	kv, err := openKV(d.FS, cfg.Files.KV, log)
	if statefile.IsDamage(err) && d.InCluster {
		kv, err = replaceKV(d.FS, cfg.Files.KV, log, err)
	}
	if err != nil {
		return nil, err
	}
	s := &Server{
		config:          config.NewLive(cfg),
		log:             log,
		table:           newRouteTable(),
		kv:              kv,
		sharedKV:        &sharedKV{store: cmp.Or(d.Metadata, metadata.InMemory()), kv: kv, log: log},
		unregistrations: newUnregisterQueue(),
		conns:           &connections{byID: map[uint64]*remoting.Conn{}},
		changes:         make(chan *minIDChange, pushCapacity),
		started:         time.Now(),
		fs:              d.FS,
		locks:           locks,
	}
	s.settings = &settingsHandler{fs: s.fs, config: s.config, log: log, unsaved: config.Unsaved{Sealed: true}}
	if err := s.sharedKV.restore(); err != nil {
		return nil, err
	}
	s.masterCheck = newMasterCheck(s.table, s.started)
	s.knownGroups = openKnownGroups(d.FS, cfg.Files.KV, s.masterCheck, log)
	if s.metrics, err = newMetrics(d.Metrics, s.table); err != nil {
		return nil, fmt.Errorf("name server metrics: %w", err)
	}
	wire := remoting.DefaultConfig()
	wire.IdleTimeout = cfg.Listen.Idle
	wire.Logger = log
	out := wire
	out.Sign = router.Signer(d.Gate.Guard.Credentials())
	d.Gate.Key = d.Key
	d.Gate.Namespaces = &namespace.Edge{Mode: s.table.namespaceMode, RetryGroups: s.table.retryGroups, Logger: log}
	toOtherSite := remoting.NewClient(nil, d.Key.DialOtherCluster, wire)
	if s.redirector, err = openRedirector(d.FS, cfg.Files.KV, toOtherSite, log); err != nil {
		return nil, err
	}
	s.client = remoting.NewClient(nil, d.Key.Dial, out)
	wire.TLS = d.Key.ServerConfig()
	wire.AcceptPlain = d.Key.AcceptPlain
	wire.Memory = d.Memory
	wire.ConnClosed = s.connClosed
	wire.HTTP2 = d.HTTP2
	wire.ProxyProtocolFrom, _ = remoting.ParseAddresses(cfg.Listen.ProxyProtocol) // Validate has checked the addresses.
	s.router = router.New(router.Config{Logger: log, Role: "nameserver", Gate: d.Gate}, addRoutes(s.routes(d.Open), d.Routes))
	s.server = remoting.NewServer(s.router, wire)
	return s, nil
}

// Serve accepts connections from l and blocks until Shutdown or Close. It can be called for several listeners.
func (s *Server) Serve(l net.Listener) error {
	return s.server.Serve(l)
}

// Config returns the current settings.
func (s *Server) Config() *config.Live[Config] { return s.config }

// Shutdown stops accepting connections, waits for running requests until ctx is canceled, and closes all connections.
func (s *Server) Shutdown(ctx context.Context) error {
	s.masterCheck.stopping.Store(true)
	err := s.server.Shutdown(ctx)
	wait := time.Second
	if deadline, ok := ctx.Deadline(); ok {
		wait = max(time.Until(deadline), 0)
	}
	s.router.Close(wait)
	err = errors.Join(err, s.client.Close(), s.redirector.client.Close())
	s.locks.release()
	return err
}

// Close is like Shutdown, but does not wait for running requests.
func (s *Server) Close() error {
	ctx, cancel := context.WithCancel(context.Background())
	cancel()
	err := s.Shutdown(ctx)
	if errors.Is(err, context.Canceled) {
		return nil
	}
	return err
}
