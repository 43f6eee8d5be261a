// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package node

import (
	"log/slog"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/goddard-mq/goddard/internal/access/audit"
	"github.com/goddard-mq/goddard/internal/access/auth"
	"github.com/goddard-mq/goddard/internal/access/plainlogin"
	"github.com/goddard-mq/goddard/internal/access/quota"
	"github.com/goddard-mq/goddard/internal/access/router"
	"github.com/goddard-mq/goddard/internal/backup/schedule"
	"github.com/goddard-mq/goddard/internal/broker/upkeep/diskshare"
	"github.com/goddard-mq/goddard/internal/budget"
	"github.com/goddard-mq/goddard/internal/budget/usage"
	"github.com/goddard-mq/goddard/internal/cluster/ca"
	"github.com/goddard-mq/goddard/internal/cluster/clock"
	"github.com/goddard-mq/goddard/internal/cluster/metadata"
	"github.com/goddard-mq/goddard/internal/console"
	"github.com/goddard-mq/goddard/internal/controller"
	"github.com/goddard-mq/goddard/internal/disk/undelete"
	"github.com/goddard-mq/goddard/internal/kafka"
	"github.com/goddard-mq/goddard/internal/listener"
	"github.com/goddard-mq/goddard/internal/nameserver"
	"github.com/goddard-mq/goddard/internal/node/diagnostics"
	"github.com/goddard-mq/goddard/internal/node/judge"
	"github.com/goddard-mq/goddard/internal/node/leaderless"
	"github.com/goddard-mq/goddard/internal/node/metrics"
	"github.com/goddard-mq/goddard/internal/node/mirrorsite"
	"github.com/goddard-mq/goddard/internal/node/stray"
	"github.com/goddard-mq/goddard/internal/observe/faultlog"
	"github.com/goddard-mq/goddard/internal/proxy"
	"github.com/goddard-mq/goddard/internal/transport/clusterkey"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/transport/tlsconfig"
	"github.com/goddard-mq/goddard/internal/vsync"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// node is a running server process with all of its parts.
type node struct {
	cfg      Config
	log      *slog.Logger
	ports    *ports
	health   *health
	masters  leaderless.Watch
	registry *prometheus.Registry
	judge    *judge.Judge
	gatherer prometheus.Gatherer             // reads the registry, and adds the labels of the setting metricsLabel
	console  atomic.Pointer[console.Console] // nil until the console has started

	tls         *tlsconfig.Endpoint
	ca          *ca.Service
	plainLogins *plainlogin.Policy
	dialRemote  tlsconfig.DialFunc // connects with the TLS options in Config.Remote
	// key is the cluster key, with which servers authenticate each other. key.Shared reports whether such a key is
	// configured.
	key   *clusterkey.Key
	audit *audit.Log // nil if the process keeps no audit log
	// process is a random id of this process, which is sent in responses with audit log entries or diagnostics. A tool
	// may query two addresses that belong to the same process. The id lets the tool notice this, and ignore one
	// response.
	process     uint64
	backups     *schedule.Scheduler // nil if no backups are scheduled
	quotas      *quota.Limiter
	disks       diskshare.Ledger // has the backlogs of the brokers
	shared      sharedConnections
	compression *remoting.Compression // applies to the responses between this server and others
	metadata    *metadata.Store
	users       *auth.Directory
	brokerUsers *auth.BrokerUsers      // nil unless the process is a name server that learns them
	nameServer  *nameserver.Server     // nil if the process has no name server
	controller  *controller.Controller // nil if the process has no controller
	proxy       *proxy.Server          // nil if the process has no gRPC endpoint
	kafka       *kafka.Server          // nil if the process has no Kafka endpoint
	stray       *stray.Detector        // nil unless the process has started as a single server
	listeners   *listener.Server
	local       localBrokers
	mirror      mirrorsite.Site
	clock       *clock.Clock
	self        self

	// clusterChanges wakes followChanges when a server has joined or left the cluster, or the broker groups have
	// changed.
	clusterChanges chan struct{}
	// joinRequests carries the requests of other servers that want to join this server while it runs alone. The node's
	// main loop, followChanges, receives such a request and turns this server into a member of a cluster.
	joinRequests chan protocol.ControllerJoinRequest
	// controllerHandlers holds the controller's request handlers, by request code, on a server that has started alone.
	// Such a server starts its controller only when a second server asks to join. Until then the field is nil.
	controllerHandlers atomic.Pointer[map[int32]router.HandlerFunc]
	// ownID identifies this server to the other servers. It is the id of the server's controller. If the server runs no
	// controller, it is a random number.
	ownID         int64
	memberAtStart bool // the server belonged to a cluster when it started, and did not have to join
	// joinedEarlier is true if the controller's files show that the server has been in a cluster before. The server can
	// then start even if its metadata files are damaged, because the cluster has a copy of the metadata.
	//
	// joinedEarlier is true even if the server has lost its membership and must join the cluster again, for example
	// because the controller's state file is damaged.
	joinedEarlier bool
	// joinFailures limits the rate of the log lines about servers that could not join this one.
	joinFailures faultlog.Fault

	// prepared is closed when the node no longer waits for Config.Prepare. It is nil once the start is reported.
	prepared      <-chan struct{}
	prepareFault  atomic.Pointer[string] // why the last call of Config.Prepare has failed
	firstUserDone atomic.Bool            // the first administrator exists, or none has to be created

	history     *diagnostics.History
	diagnostics *diagnostics.Service
	scrubbing   vsync.Mutex // prevents two checks for damaged files (scrubFiles) from running at once

	// protected holds the results of protect by directory. Only the goroutine of Run uses it.
	protected map[string]*undelete.FS

	stopFollowing func() // stops copying the controller's metadata into n.metadata

	roles map[string]role // the running roles, by name
	// brokers holds the running brokers, one for each broker group on this server. The broker of the server's first
	// group is configured by cfg.Broker. Each other broker has its own configuration, with its own name, ports and
	// store.
	brokers []*brokerPart
	// entrances holds the parts that pass the requests of clients on to the brokers: the gRPC endpoint, and the
	// listeners of package listener. These parts are stopped together.
	entrances []*part
	// restored is the name of the broker group whose backup was restored on this server, or "" if there is none.
	//
	// A server can run brokers of several groups, and each needs its own directory. The restored group gets the
	// directory "store" (storePathRootDir). For example:
	//   - Normally, broker-a uses "store", and broker-b uses "store-broker-b".
	//   - If restored is "broker-b", then broker-b uses "store", and broker-a uses "store-broker-a".
	restored       string
	brokerPort     int32          // the setting listenPort; each broker's main port is computed from it
	slavesPort     int32          // the setting haListenPort; each broker's replication port is computed from it
	sizedBrokers   int            // the highest number of brokers for which the size of the disk was checked
	deleteFailures faultlog.Fault // limits the log lines about a store that cannot be deleted
	removalTimer   *time.Timer    // schedules the next check whether the cluster has removed this server
	stopFuncs      []func() error // one function for each started part; stop calls them in reverse order
	// finishTimeLeft is how long requests in progress may still take while the node stops. All roles share this time:
	// it starts at finishTime, and each role's shutdown uses up some of it.
	finishTimeLeft time.Duration
	running        sync.WaitGroup // counts the goroutines of all parts

	mu vsync.Mutex // guards faults
	// faults holds the errors with which roles or other goroutines of the node have failed, oldest first.
	faults []error
	// failed is closed when the first error is added to faults. The node then stops.
	failed chan struct{}
}

func newNode(cfg Config) *node {
	if cfg.Memory == nil {
		cfg.Memory = budget.New(0)
	}
	n := &node{
		cfg:            cfg,
		log:            cfg.Logger,
		registry:       metrics.NewRegistry(cfg.Version, cfg.Revision),
		process:        rand.Uint64(),
		clusterChanges: make(chan struct{}, 1),
		joinRequests:   make(chan protocol.ControllerJoinRequest, 1),
		ownID:          rand.Int64N(1<<62) + 1,
		protected:      map[string]*undelete.FS{},
		roles:          map[string]role{},
		finishTimeLeft: finishTime,
		failed:         make(chan struct{}),
	}
	if b := cfg.Broker; b != nil {
		n.brokerPort = b.Identity.Port
		n.slavesPort = b.Identity.HAPort
	}
	if n.log == nil {
		n.log = slog.New(slog.DiscardHandler)
	}
	n.clock = clock.New(cfg.Env.Wall.Now)
	n.history = diagnostics.OpenHistory(cfg.Env.PrivateFS(), cfg.EventsFile, n.now, n.log)
	n.log = n.history.Logger
	n.cfg.Logger = n.log
	n.registry.MustRegister(usage.Metrics(cfg.Memory))
	n.setUpCompression()
	n.gatherer = n.registry
	if b := cfg.Broker; b != nil {
		n.gatherer = metrics.WithLabels(n.registry, b.Metrics.Labels, n.log)
	}
	var names []string
	if cfg.NameServer != nil {
		names = append(names, RoleNameServer)
	}
	if cfg.Cluster != nil {
		names = append(names, RoleController)
	}
	if cfg.Broker != nil {
		names = append(names, RoleBroker)
	}
	if cfg.Proxy != nil {
		names = append(names, RoleProxy)
	}
	if cfg.Kafka != nil {
		names = append(names, RoleKafka)
	}
	if cfg.Console != nil && cfg.HTTP != "" {
		names = append(names, RoleConsole)
	}
	n.health = newHealth(names...)
	if cfg.Prepare != nil {
		n.health.ask(rolePreparation, n.preparationFaults)
	}
	n.health.disk = n.newDiskWatch()
	n.health.clusterFaults = n.clusterFaults
	return n
}
