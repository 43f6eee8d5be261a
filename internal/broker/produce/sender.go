// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package produce

import (
	"errors"
	"net/netip"
	"sync/atomic"
	"time"

	"github.com/goddard-mq/goddard/internal/broker/deferred/delay"
	"github.com/goddard-mq/goddard/internal/broker/deferred/redelivery"
	"github.com/goddard-mq/goddard/internal/broker/deferred/timer"
	"github.com/goddard-mq/goddard/internal/broker/deferred/transaction"
	"github.com/goddard-mq/goddard/internal/broker/produce/dedup"
	"github.com/goddard-mq/goddard/internal/broker/produce/producers"
	"github.com/goddard-mq/goddard/internal/broker/table/group"
	"github.com/goddard-mq/goddard/internal/broker/table/stats"
	"github.com/goddard-mq/goddard/internal/broker/table/topic"
	"github.com/goddard-mq/goddard/internal/cluster/dataformat"
	"github.com/goddard-mq/goddard/internal/store"
	"github.com/goddard-mq/goddard/internal/vsync"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Settings holds the broker's settings that concern new messages. The broker's Config documents their keys.
type Settings struct {
	Cluster, Broker, IP string
	Perm                int32 // the permission bits of the broker
	RegionID            string
	TraceOn             bool
	Accept              int64 // sends are refused before this time, in Unix milliseconds

	Capacity  int           // the most appends that may wait for the store
	BusyAfter time.Duration // sends are refused while a write to the log has taken longer than this
	// AllowNoWait lets the property WAIT=false of RocketMQ's clients take effect.
	AllowNoWait bool
	// QuickRetries is true if each retry waits in the lowest delay level, unless the consumer has chosen a level.
	QuickRetries bool

	// FailUnconfirmed turns the status FLUSH_DISK_TIMEOUT into an error. With WaitsForAll or Role.ByMajority, it does
	// the same with FLUSH_SLAVE_TIMEOUT and SLAVE_NOT_AVAILABLE. Other brokers go on accepting messages while slaves are
	// missing, so each retry would store another copy.
	FailUnconfirmed bool
	// WaitsForAll is true if the broker's group has controllers, and a send waits for all in-sync replicas.
	WaitsForAll bool

	RejectTransactions bool
	MaxTransactions    int
	TransactionTimeout time.Duration

	Timer TimerSettings
	Store *store.Config
}

// TimerSettings holds the settings for timed messages.
type TimerSettings struct {
	Enable       bool
	MaxDelay     time.Duration
	Precision    int64 // the length of a slot of the timer wheel, in milliseconds
	Recall       bool  // clients may recall (cancel) timed messages
	RecallAlways bool  // recalls are allowed even while the broker's permission forbids sends
}

// Role tells a Sender whether its broker is the master and accepts messages. No method blocks.
type Role interface {
	// Refusal returns why the broker accepts no messages, or nil if it accepts them.
	Refusal() *protocol.Error
	// IsMaster reports whether the broker is the master. Refusal can return an error even for a master.
	IsMaster() bool
	// ByMajority reports whether a send waits for a majority of the broker's group.
	ByMajority() bool
	// Deposed reports whether an append failed with err because the broker lost the master role. The new master may
	// have the message.
	Deposed(err error) bool
}

// Deps holds the dependencies of a Sender. All fields are required.
type Deps struct {
	Settings     func() *Settings // returns the current settings, which are never modified
	Role         Role
	Format       *dataformat.Gate
	Topics       *topic.Table
	Groups       *group.Table
	Members      *group.Members
	Locks        *group.Locks
	Store        *store.Store
	Levels       func() delay.Levels
	Timers       *timer.Scheduler
	Transactions *transaction.Manager
	Windows      *dedup.Windows
	Producers    *producers.Table
	StoreHost    netip.AddrPort // the address that clients are told; it is also part of message ids
	Stats        *stats.Set
	DeadLetter   func() // called for each message that goes to a dead-letter topic
	// TopicRefusal returns an error if the unread messages of a topic fill the disk. It does not block.
	TopicRefusal func(topic string) error
	// NamespaceRefusal returns the response for a topic whose namespace has reached its limit of stored bytes. It does not block.
	NamespaceRefusal func(topic string) error
	// MaySee reports whether the refusal of a user's send to a topic may name a hold. It does not block.
	MaySee func(user, topic string, h *protocol.LogHold) bool
}

// Sender appends the messages of clients to the store. Its methods may be called concurrently.
type Sender struct {
	d        Deps
	sentBack redelivery.Requests
	inFlight atomic.Int64 // the number of appends that the store has not answered yet
	resuming vsync.Mutex  // It is held during ResumeChecks, and guards resumedEnd.
	// resumedEnd is above the physical offset of the last half message that ResumeChecks has appended.
	resumedEnd int64
}

// New returns a Sender. It has no goroutines and does not have to be closed.
func New(d Deps) *Sender { return &Sender{d: d} }

// InFlight returns the number of appends that wait for the store.
func (h *Sender) InFlight() int64 { return h.inFlight.Load() }

// Origin describes from which client a request has arrived, and when.
type Origin struct {
	Addr    netip.AddrPort // the address of the client, which becomes the born host of its messages
	Version int32          // the protocol version of the client, see protocol.CurrentVersion
	Arrived time.Time
	User    string // is the authenticated user, or "" if that is not known
	// OwnClient is true for Goddard's Go client and commands.
	OwnClient bool
	// Inline means that the calling goroutine must not block. A request that would block fails with ErrWouldBlock. The
	// caller must also call Store.Commit itself, which it can do once for many requests.
	Inline bool
	// Conn is the connection of the client. It is nil for an endpoint in this process.
	Conn interface {
		transaction.Conn
		PeerClosed() bool
	}
}

// ErrWouldBlock is returned for a request with Origin.Inline that would have to wait for the disk. Nothing was changed,
// and the caller should repeat the request without Inline.
var ErrWouldBlock = errors.New("the request would block")

// manyAnswers decides who writes the responses to messages that were stored together. From this number of messages on,
// the event loops write them. Below it, the goroutine that stored the messages writes them itself, which is faster.
const manyAnswers = 24

// admit returns an error if this broker accepts no messages now. That is the case if the broker is not the master, or
// if the store cannot keep up: too many sends wait for it, or a write takes too long. RocketMQ reports the last two
// cases as a full send thread pool queue and a busy page cache.
func (h *Sender) admit() error {
	if refusal := h.d.Role.Refusal(); refusal != nil {
		return refusal
	}
	return h.admitLoad()
}

// admitLoad returns an error if the store cannot keep up.
func (h *Sender) admitLoad() error {
	c := h.d.Settings()
	if waiting := h.inFlight.Load(); waiting >= int64(c.Capacity) {
		return protocol.Errorf(protocol.SystemBusy,
			"[OVERLOAD]system busy, start flow control for a while, lane send has %d waiting", waiting)
	}
	if h.d.Store.WriteElapsed() > c.BusyAfter {
		return &protocol.Error{
			Code: protocol.SystemBusy,
			Remark: string(protocol.ErrRejected) +
				"system busy, start flow control for a while, an append to the store is stuck",
		}
	}
	return nil
}
