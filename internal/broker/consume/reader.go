// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package consume

import (
	"time"

	"github.com/goddard-mq/goddard/internal/broker/consume/canary/split"
	"github.com/goddard-mq/goddard/internal/broker/consume/longpoll"
	"github.com/goddard-mq/goddard/internal/broker/consume/permit"
	"github.com/goddard-mq/goddard/internal/broker/table/group"
	"github.com/goddard-mq/goddard/internal/broker/table/offset"
	"github.com/goddard-mq/goddard/internal/broker/table/stats"
	"github.com/goddard-mq/goddard/internal/broker/table/topic"
	"github.com/goddard-mq/goddard/internal/store"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Settings holds the broker's settings that concern pulls. The broker's Config documents their keys.
type Settings struct {
	Broker, IP string
	Perm       int32 // the permission bits of the broker

	LongPolling  bool
	ShortPolling time.Duration // how long a pull is held if LongPolling is off
	LitePull     bool
	SlaveRead    bool // refer consumers with a large lag to a slave
	InPlace      bool // send large records straight from their files, see Result.InPlace
	RejectPull   bool // refuse the pulls of clients that are not members of the group
	Broadcast    bool // track the offsets of clients in broadcasting mode
	CheckOffsets bool // let a slave correct offsets outside its queues, as a master does

	FilterProperties bool // consumers may filter messages by their properties (SQL92)
	FilterRetry      bool // messages of retry topics are filtered by the subscription to their original topic
}

// Role tells a Reader whether its broker is the master, and how certain that is. No method blocks.
type Role interface {
	IsMaster() bool
	// Settling reports whether the broker is a new master at which the last messages of the old master are not readable
	// yet.
	Settling() bool
	// Isolation returns an error if this master may have been replaced without knowing it, and otherwise nil.
	Isolation() *protocol.Error
}

// Peer is the connection or stream on which a pull has arrived. group.Peer and group.Asker document the methods. After
// the peer is closed, its owner must call longpoll.PendingPulls.DropConn.
type Peer interface {
	ID() uint64
	RemoteAddr() string
	Closed() bool
	PeerClosed() bool
	Backlogged() bool
}

// Starts is the part of state.State that a Reader uses.
type Starts interface {
	// KeepStart is called on a slave when a group has pulled at offset 0 of a topic that was deleted and re-created.
	KeepStart(topic, group []byte, queueID int32)
}

// NewQueues is the part of newqueue.Starter that a Reader uses. No method blocks.
type NewQueues interface {
	NoteFirstRead(t *topic.Config, g *group.Config, conn uint64, queue int32, offset int64)
	AwaitsBroadcasters() bool
	MissedStart(client protocol.Broadcaster, topic string, queue int32, offset int64) (start int64, missed bool)
}

// Pacer decides when pulls that would get only a few messages rest first. It is usually a pacing.Pacer.
type Pacer interface {
	// Delivered counts the messages of a response.
	Delivered(messages int)
	// Active reports whether small pulls should rest now.
	Active() bool
}

// Deps holds the dependencies of a Reader. All fields except Refusal and Divider are required.
type Deps struct {
	Settings     func() *Settings // returns the current settings, which are never modified
	Role         Role
	Topics       *topic.Table
	Groups       *group.Table
	Members      *group.Members
	Offsets      *offset.Table
	Store        *store.Store
	PendingPulls *longpoll.PendingPulls
	Pacer        Pacer
	Filters      *Filters
	Stats        *stats.Set
	Permits      *permit.Rules
	Broadcast    *offset.Broadcast
	Divider      *split.Divider
	Starts       Starts
	NewQueues    NewQueues
	// Refusal, if set, returns the reason why the broker serves no pulls now, or nil if it serves them.
	Refusal func() *protocol.Error
}

// Reader serves pulls. Its methods may be called concurrently.
type Reader struct{ d Deps }

// New returns a Reader. It has no goroutines and does not have to be closed.
func New(d Deps) *Reader { return &Reader{d} }
