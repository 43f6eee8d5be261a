// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package role

import (
	"time"

	"github.com/goddard-mq/goddard/internal/compression"
)

// Kind is the value of brokerRole.
type Kind string

// Kinds.
const (
	AsyncMaster Kind = "ASYNC_MASTER"
	SyncMaster  Kind = "SYNC_MASTER"
	Slave       Kind = "SLAVE"
)

// UnknownID is the id of a broker until the controller has assigned one, as in RocketMQ.
const UnknownID = -1

// Identity holds brokerRole and brokerId.
type Identity struct {
	Kind Kind
	ID   int64
}

// Config holds the settings of a broker group. See docs/operate/replication.md.
type Config struct {
	// Replicas is the number of copies, the master's included, that a SYNC_MASTER waits for before it answers a send. Timeout limits
	// the wait. Slaves that are more than MaxGap bytes behind do not count as connected.
	Replicas int32         `rmq:"inSyncReplicas,min=0,max=100"`
	Timeout  time.Duration `rmq:"slaveTimeout,ms,min=1"`
	MaxGap   int64         `rmq:"haMaxGapNotInSync,min=0"`

	// With Controller, the controllers elect the master, whatever brokerRole and brokerId are. With AllAck, the master waits for all brokers
	// of the in-sync set instead of Replicas. Below MinInSync members, the master included, it accepts no messages.
	// A MinInSync of 0 depends on the size of the group, see failover.minInSyncLocked.
	Controller        bool     `rmq:"enableControllerMode,restart,fixed"`
	Controllers       []string `rmq:"controllerAddr"` // host:port
	ControllerCluster string   // id of the cluster of the controllers, see protocol.ControllerClusterField; "": any
	MinInSync         int32    `rmq:"minInSyncReplicas,min=0"`
	AllAck            bool     `rmq:"allAckInSyncStateSet,restart"`
	Priority          int32    `rmq:"brokerElectionPriority"` // of healthy and complete brokers, the one with the lowest number is the master

	// MoveAfter is how long this server may be impaired before the controllers move its replicas. 0 means never.
	MoveAfter time.Duration `rmq:"moveReplicasWhenImpairedFor,ms,min=0"`

	Heartbeat  time.Duration `rmq:"haSendHeartbeatInterval,ms,min=1"` // without data, a master sends a heartbeat
	Idle       time.Duration `rmq:"haHousekeepingInterval,ms,min=1"`  // without anything received, both sides close the connection
	MasterAddr string        `rmq:"haMasterAddress,restart"`          // host:port for slaves, instead of the one that the master has registered

	// Compression decides whether the traffic with other servers is compressed, see compression.Side.
	Compression compression.Mode `rmq:"replicationCompression,oneof=auto|on|off,restart"`

	CheckOffsets bool `rmq:"offsetCheckInSlave"` // a slave corrects offsets outside its queues like a master
}

// Timings holds the times that tests change.
type Timings struct {
	Copy    time.Duration // see state.Deps.CopyPause
	Connect time.Duration // longest pause of a slave without controllers between two attempts to connect to its master
	Repair  time.Duration // between two attempts to replace the same damaged record
	Reopen  time.Duration // at least between two times that the broker is opened again
	Stuck   time.Duration // how long a write or sync may take before the disk counts as hung
	// Report is how long a broker tries to register before it reports that it cannot: controllers that were started together need a moment
	// to elect their leader.
	Report time.Duration
}

// DefaultTimings are those of a server.
var DefaultTimings = Timings{Copy: time.Second, Connect: time.Second, Repair: time.Second, Reopen: time.Second, Stuck: time.Second, Report: 2 * time.Second}
