// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package broker

import (
	"cmp"
	"log/slog"
	"net"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/goddard-mq/goddard/internal/access/auth"
	"github.com/goddard-mq/goddard/internal/access/quota"
	"github.com/goddard-mq/goddard/internal/access/router"
	"github.com/goddard-mq/goddard/internal/broker/consume"
	"github.com/goddard-mq/goddard/internal/broker/replica/heartbeat"
	"github.com/goddard-mq/goddard/internal/broker/replica/mirror"
	"github.com/goddard-mq/goddard/internal/broker/replica/role"
	"github.com/goddard-mq/goddard/internal/broker/upkeep/diskshare"
	"github.com/goddard-mq/goddard/internal/broker/upkeep/scrub"
	"github.com/goddard-mq/goddard/internal/budget"
	"github.com/goddard-mq/goddard/internal/cluster/metadata"
	"github.com/goddard-mq/goddard/internal/disk/archive"
	"github.com/goddard-mq/goddard/internal/disk/vfs"
	"github.com/goddard-mq/goddard/internal/environ"
	"github.com/goddard-mq/goddard/internal/store"
	"github.com/goddard-mq/goddard/internal/transport/clusterkey"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Deps holds the dependencies of a broker. A field is optional unless its comment says otherwise.
type Deps struct {
	Logger  *slog.Logger
	Metrics prometheus.Registerer
	// Recovering reports the progress of the log recovery. New calls it at intervals with the current physical offset
	// and the end of the log. It must not block.
	Recovering func(offset, end int64)
	// Clock provides the time of day to all parts of the broker. If it is nil, they use the machine's clock.
	Clock store.Clock
	// FS is the file system of the data directory. If it is nil, the broker uses vfs.OS.
	FS vfs.FS
	// Boot provides two facts about the machine. If Boot is nil, the broker gets them from the operating system.
	//   - The boot id. If it has changed, the machine has restarted, and may have lost writes that were not synced.
	//   - The time since boot. Failover measures its timeouts with it, such as the master's lease from the controllers.
	Boot *environ.Boot
	// Slaves is the listener that accepts the connections of slaves while this broker is the master. Run serves and
	// closes it. If it is nil, the broker cannot have slaves.
	Slaves net.Listener
	// Server is the id of the server that runs this broker. The broker reports it to the controllers when it registers.
	Server string
	// Rack is the rack of the server, or "". The broker registers it with the name servers as its zone.
	Rack string
	// Groups is the number of broker groups that this server is configured to run. The broker does not use the number
	// itself, but reports it to the controllers when it registers. If servers report different numbers, the controllers
	// use the highest (see controller.State.GroupCount).
	Groups int
	// ClockOffset, if set, returns how far the clock of this machine is ahead of the clocks of most other servers. The
	// broker reports a large offset to the controllers.
	ClockOffset func() time.Duration
	// Copying, if set, reports whether a replica of the broker group is being moved to this server. It also returns the
	// maximum rate at which that replica may copy the log, in bytes per second. A rate of 0 means no limit.
	Copying func() (moving bool, rate int64)
	// Refusal, if set, returns why the server must accept no messages now, or nil. It must not block.
	Refusal func() *protocol.Error
	// Key is the cluster key, with which servers authenticate each other. It is nil if the cluster has no key.
	Key *clusterkey.Key
	// Memory limits the memory for requests and responses. The broker shares this limit with the other roles of the
	// process, such as the name server. If Memory is nil, each port gets its own limit.
	Memory *budget.Budget
	// Compression compresses the large responses between this broker and other servers. If it is nil, none is.
	Compression *remoting.Compression
	// Heartbeats sends the heartbeats of all brokers of the process together. If it is nil, the broker sends its own.
	Heartbeats *heartbeat.Sender
	// Registrations has the connections through which all brokers of the process register with the name servers. If it is
	// nil, the broker has its own.
	Registrations *remoting.Client
	// Disks has the backlogs of all brokers of the process. If it is nil, the broker counts only its own.
	Disks *diskshare.Ledger

	// Metadata is this server's copy of the cluster's metadata, such as the definitions of topics and consumer groups.
	// If it is nil, the broker starts with empty metadata that it keeps only in memory.
	Metadata *metadata.Store
	// Pinned holds the names of the settings that were given as flags or environment variables. Cluster-wide values
	// do not override these settings.
	Pinned []string
	// InFile holds the names of the settings in the configuration file. A slave does not inherit these settings from
	// its master.
	InFile []string
	// MayGetNamespaces is true for a broker without controllers that has no data, and no value of enableNamespaces.
	MayGetNamespaces bool
	// Alone is true if the broker is the only one of its name servers, unless others join later.
	Alone bool
	// Original loads the settings without the changes that requests have made. If it is nil, they are the defaults.
	Original func() (*Config, error)

	// Gate performs the access control for requests. Gate.Key need not be set, because the broker fills it from
	// Deps.Key.
	Gate router.Gate
	// Quotas provides the rate limits of consumer groups.
	Quotas *quota.Limiter
	// Users holds the user accounts of the cluster. It is required if access control is on, that is, if Gate.Guard is
	// set.
	Users *auth.Directory
	// Archive stores the messages of tiered topics. If it is nil, the broker opens the archive at tieredStoreURL.
	Archive *archive.Archive
	// Mirror holds the state of mirroring, in which this cluster copies another cluster. It is nil if the broker group
	// was never mirrored. Mirroring requires controllers.
	Mirror *mirror.Site
	// Routes holds request handlers that belong to other parts of this process. The broker serves them on its ports,
	// together with its own handlers.
	Routes []router.Route

	// KeyValues returns the key-value settings of the name server in this process. The broker needs them only for
	// mirroring, in which a second cluster keeps a copy of this one. The second cluster asks this broker for the users
	// and settings to copy, including those of the name server.
	KeyValues func() map[string]map[string]string

	// Version is the version of the binary, which the broker reports in its runtime information.
	Version string
	// Timings holds the intervals and timeouts of failover. The zero value means role.DefaultTimings.
	Timings role.Timings
	// Pacer decides when small pulls rest. If it is nil, they rest while this process is short of processor time.
	Pacer consume.Pacer

	// noTopicsFile is true if the data directory had no topics.json when the broker was opened.
	noTopicsFile bool
	// reopened is the reason why the process has closed the broker and is now opening it again. It is nil when the
	// process opens the broker for the first time.
	reopened *role.ReopenError
	// started is the time from which the broker counts its uptime. It is zero if no [Server] runs the broker.
	//
	// A Server passes the same time again when it reopens its broker, for example to truncate the log. So reopening
	// does not reset the uptime.
	started time.Time

	// ScrubParts adds checks to the broker's periodic scan for damaged data (see package scrub). These checks cover
	// files outside the store, such as those of the controller and the name server. ScrubParts may be empty.
	ScrubParts []scrub.Part
}

func (d *Deps) timings() role.Timings { return cmp.Or(d.Timings, role.DefaultTimings) }
