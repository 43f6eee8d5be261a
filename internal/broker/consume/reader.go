// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package consume

import (
	"time"

	"github.com/goddard-mq/goddard/internal/broker/group"
	"github.com/goddard-mq/goddard/internal/broker/grouprate"
	"github.com/goddard-mq/goddard/internal/broker/longpoll"
	"github.com/goddard-mq/goddard/internal/broker/offset"
	"github.com/goddard-mq/goddard/internal/broker/stats"
	"github.com/goddard-mq/goddard/internal/broker/topic"
	"github.com/goddard-mq/goddard/internal/store"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Settings are the settings of the broker that concern pulls. See the broker's Config for their keys.
type Settings struct {
	Broker, IP string
	Perm       int32 // of the broker

	LongPolling  bool
	ShortPolling time.Duration // how long a pull is held without LongPolling
	LitePull     bool
	SlaveRead    bool // refer consumers that are far behind to a slave
	InPlace      bool // leave large records in their files: see Result.InPlace
	RejectPull   bool // refuse pulls of clients that are not members
	Broadcast    bool // track the offsets of clients in broadcasting mode
	CheckOffsets bool // a slave corrects offsets outside its queues like a master

	FilterProperties bool // consumers may filter by properties
	FilterRetry      bool // messages of retry topics are filtered by the subscription to their original topic
}

// Role is what a Reader knows about the role of its broker. No method blocks.
type Role interface {
	IsMaster() bool
	// Settling reports whether the broker is a new master at which the last messages of the old master are not readable yet.
	Settling() bool
	// Isolation returns the error of a master that may have been replaced without knowing it, or nil.
	Isolation() *protocol.Error
}

// Peer is the connection or stream on which a pull has arrived. The methods are those of group.Peer and group.Asker. After it is
// closed, its owner calls longpoll.PendingPulls.DropConn.
type Peer interface {
	ID() uint64
	RemoteAddr() string
	Closed() bool
	PeerClosed() bool
	Backlogged() bool
}

// Deps holds the dependencies of a Reader. All are required.
type Deps struct {
	Settings     func() *Settings // the current ones, which are never modified
	Role         Role
	Topics       *topic.Table
	Groups       *group.Table
	Members      *group.Members
	Offsets      *offset.Table
	Store        *store.Store
	PendingPulls *longpoll.PendingPulls
	Filters      *Filters
	Stats        *stats.Set
	Rates        *grouprate.Limiter
	Broadcast    *offset.Broadcast
	// KeepStart is called at a slave when a group has pulled at the start of a topic that was created again.
	KeepStart func(topic, group []byte, queueID int32)
	// Refusal, if set, returns why no pull is served at present, or nil.
	Refusal func() *protocol.Error
}

// Reader serves pulls. Its methods may be called concurrently.
type Reader struct{ d Deps }

// New returns a Reader. It has no goroutines and does not have to be closed.
func New(d Deps) *Reader { return &Reader{d} }
