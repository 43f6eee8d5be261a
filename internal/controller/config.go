// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package controller

import (
	"log/slog"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/goddard-mq/goddard/internal/access/router"
	"github.com/goddard-mq/goddard/internal/budget"
	"github.com/goddard-mq/goddard/internal/cluster/metadata"
	"github.com/goddard-mq/goddard/internal/disk/vfs"
	"github.com/goddard-mq/goddard/internal/transport/clusterkey"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Config is the configuration of a controller.
type Config struct {
	// Dir is the directory for the files of the controller.
	Dir string
	// Join lists the HOST:PORT of the servers that form the cluster. It may include this server.
	Join []string
	// Addr is the HOST:PORT at which other servers reach this server. If the host is empty, the controller looks for
	// its own entry in Join, or uses the local address of a connection to another server.
	Addr string
	// NameServer is true if a name server answers at Addr, too.
	NameServer bool
	// NewID is the id that this server gets if Dir has no files yet. With 0, the id is random.
	NewID uint64

	// Cluster is the name of the broker cluster. It is used only if this server creates the cluster.
	Cluster string
	// Group is the name of the first broker group. It is used only if this server creates the cluster.
	Group string
	// Groups is the number of broker groups on each server, if this server creates the cluster. With 0, the first
	// server that registers a broker decides.
	Groups int
	// HasData is true if a broker of this server has messages. Such a server has to be the one that creates the
	// cluster.
	HasData bool
	// Stored lists the broker groups of which this server has messages. See holders.go.
	Stored []string
	// Brought describes the stores of this server that have messages. See foreign.go.
	Brought []BroughtStore
	// Restored is true if the stores of this server come from a backup. Group is then the group of its first store.
	// See restored.go.
	Restored bool
	// FirstEntries are stored in the metadata if this server creates a cluster that begins without data.
	FirstEntries []metadata.Op
	// Mirror is true if a cluster that this server creates is to be a mirror of another cluster. See mirror.go.
	Mirror bool

	// Replicas is the number of servers that have each group, if this server creates the cluster. With 0, every server
	// has every group, unless another server in Join has set a number.
	Replicas int
	// NoReplicasChosen is true if this server has brokers for any group, and nobody has chosen Replicas. See
	// defaultReplicas.
	NoReplicasChosen bool
	// PlacedGroups is the number of groups in a new cluster that has a number of replicas. With 0, there are as many
	// groups as servers.
	PlacedGroups int
	// Report describes this server to the leader, which needs it to place groups.
	Report protocol.ServerReport

	// Key is the cluster key, which secures the connections between servers. It may be nil.
	Key *clusterkey.Key
	// Gate checks the access rights of callers. The controller sets its field Key.
	Gate router.Gate
	// AccessUndecided is true if this server has neither access control nor --auth=off. It then cannot join servers
	// that enforce access control.
	AccessUndecided bool
	// Memory is the memory budget that all roles of the process share. If it is nil, the controller has its own.
	Memory *budget.Budget

	// Changed is called when servers have joined or left the cluster, and when the voters or the groups of a server may
	// have changed. It must not block. It may be nil.
	Changed func()
	// Stopping reports whether the server drains before a planned stop. It may be nil.
	Stopping func() bool

	// FS is the file system. If it is nil, the controller uses that of the operating system.
	FS vfs.FS
	// Logger receives the log. If it is nil, nothing is logged.
	Logger *slog.Logger
	// Metrics is where the controller registers its metrics. It may be nil.
	Metrics prometheus.Registerer
}

// gate returns Gate with the cluster key.
func (cfg *Config) gate() router.Gate {
	g := cfg.Gate
	g.Key = cfg.Key
	return g
}
