// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package lite

import (
	"context"
	"iter"
	"log/slog"
	"strconv"
	"time"

	"github.com/goddard-mq/goddard/internal/broker/state/statelog"
	"github.com/goddard-mq/goddard/internal/broker/table/group"
	"github.com/goddard-mq/goddard/internal/broker/table/offset"
	"github.com/goddard-mq/goddard/internal/broker/table/topic"
	"github.com/goddard-mq/goddard/internal/store"
	"github.com/goddard-mq/goddard/internal/vsync"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Store is the part of store.Store that a Service uses.
type Store interface {
	Queues() []store.QueueName
	QueueRange(topic string, queueID int32) (first, end int64)
	NextOffset(topic string, queueID int32) int64
	FenceLMQs(owner string, names ...string)
	TimeOf(topic string, queueID int32, offset int64) int64
	OffsetByTime(topic string, queueID int32, ms int64, upper bool) int64
	Now() time.Time
}

// Deps holds the dependencies of a Service. All fields except Limit are required.
type Deps struct {
	Logger  *slog.Logger
	Topics  *topic.Table
	Groups  *group.Table
	Offsets *offset.Table
	Store   Store
	Term    *statelog.Term
	Enabled bool // whether the store supports light message queues (LMQs)
	// Pop delivers messages from a light message queue, through package pop.
	Pop func(context.Context, *protocol.PopHeader) (*protocol.PopResult, error)
	// Progress returns the progress of a group in a light message queue. It does not read the disk.
	Progress func(group, queue string) Progress
	// Positions returns the offset at which a group continues in each light message queue in which it has one.
	Positions func(group string) iter.Seq2[string, int64]
	// Leads reports whether the broker is the master.
	Leads func() bool
	// Remove deletes light message queues, together with the progress of the groups that read them. It blocks.
	Remove func(queues ...string) error
	// Limit takes the full size limit of a table, and returns the limit that the broker's memory allows, which may
	// be lower. It takes no lock.
	Limit func(full int) int
}

// These constants limit the clients of lite topics at one broker.
const (
	maxClients       = 100_000
	maxSubscriptions = 1_000_000
	maxPolls         = 64 // the maximum number of waiting pop requests per client
	maxPoll          = 10 * time.Minute
	maxClientID      = 1 << 10 // the maximum length of a client id, in bytes
	clientExpiry     = 3 * time.Minute
)

// Service serves the clients of lite topics. All methods may be called concurrently. Errors that are meant for
// clients have the type *protocol.Error.
type Service struct {
	d       Deps
	catalog *catalog
	// recording is held while changes are taken and recorded, so that the records keep their order.
	recording vsync.Mutex

	// mu guards the fields below, and the fields of all clients. The Service calls no other package while it holds
	// mu.
	mu      vsync.Mutex
	clients map[protocol.LiteSubscriber]*client
	// subscribers holds the subscribed clients of each queue, by the name of the queue. The clients of a wildcard
	// group are stored under the name of the parent topic.
	subscribers map[string][]*client
	// wildcards holds the inbox of each wildcard group. The keys are the parent topic and then the group.
	wildcards map[string]map[string]*inbox
	// subscriptions is the total number of entries in the lists of subscribers.
	subscriptions int
	copies        copies
}

// New returns a Service without clients.
func New(d Deps) *Service {
	if d.Limit == nil {
		d.Limit = func(full int) int { return full }
	}
	return &Service{
		d:           d,
		catalog:     new(catalog),
		clients:     map[protocol.LiteSubscriber]*client{},
		subscribers: map[string][]*client{},
		wildcards:   map[string]map[string]*inbox{},
	}
}

// parent returns the settings of a parent topic. It returns an error if the topic does not exist or does not have
// the message type LITE.
func (s *Service) parent(name string) (*topic.Config, error) {
	switch t := s.d.Topics.Get(name); {
	case t == nil:
		return nil, protocol.Errorf(protocol.TopicNotExist, "Topic [%.255s] not exist.", name)
	case t.MessageType != topic.Lite:
		return nil, protocol.Errorf(protocol.InvalidParameter,
			"Topic [%s] type not match: lite topics need the attribute message.type=LITE.", name)
	default:
		return t, nil
	}
}

// group returns the settings of a consumer group. It returns an error unless the group is bound to the given parent
// topic. If parent is "", the group may be bound to any parent topic.
func (s *Service) group(name, parent string) (*group.Config, error) {
	switch g := s.d.Groups.Get(name); {
	case g == nil:
		return nil, protocol.Errorf(protocol.SubscriptionGroupNotExist,
			"Group [%.255s] not exist: create it with the attribute lite.bind.topic.", name)
	case g.LiteParent() == "":
		return nil, protocol.Errorf(protocol.InvalidParameter,
			"Group [%s] is not a LITE group: it needs the attribute lite.bind.topic.", name)
	case parent != "" && g.LiteParent() != parent:
		return nil, protocol.Errorf(protocol.InvalidParameter,
			"Subscription [%s]-[%s] not match: the group has lite.bind.topic=%s.", name, parent, g.LiteParent())
	default:
		return g, nil
	}
}

// admit checks that a client may consume the lite topics of a parent topic, and returns the settings of the
// client's group.
func (s *Service) admit(who protocol.LiteSubscriber, parent string) (*group.Config, error) {
	if who.ClientID == "" || len(who.ClientID) > maxClientID {
		return nil, protocol.Errorf(protocol.InvalidParameter, "the client id must have 1 to %d bytes", maxClientID)
	}
	t, err := s.parent(parent)
	if err != nil {
		return nil, err
	}
	g, err := s.group(who.Group, parent)
	switch {
	case err != nil:
		return nil, err
	case !s.d.Enabled:
		return nil, protocol.ErrLiteDisabled
	case !g.ConsumeEnable || !protocol.CanRead(t.Perm) || !s.d.Groups.Readable([]byte(who.Group), []byte(parent)):
		return nil, protocol.Errorf(protocol.NoPermission, "group %s may not read topic %s", who.Group, parent)
	}
	return g, nil
}

// These are the names of the consumer group attributes that configure lite subscriptions.
const (
	attrWildcard           = "lite.sub.wildcard"
	attrModel              = "lite.sub.model"
	attrResetOnTakeover    = "lite.sub.reset.offset.exclusive"
	attrResetOnUnsubscribe = "lite.sub.reset.offset.unsubscribe"
)

func isSet(g *group.Config, attribute string) bool { return g.Attributes[attribute] == "true" }

// expiration returns the number of minutes without a new message after which a lite topic of this parent is
// deleted. It returns -1 if the lite topics do not expire.
func expiration(parent *topic.Config) int32 {
	if minutes, err := strconv.ParseInt(parent.Attributes["lite.topic.expiration"], 10, 32); err == nil {
		return int32(minutes)
	}
	return -1
}

// backlog returns the offset of the first message in a queue that the group has not acknowledged, and the offset of
// the end of the queue.
func (s *Service) backlog(group, queue string) (next, end int64) {
	first, end := s.d.Store.QueueRange(queue, 0)
	next, _ = s.d.Offsets.Query(queue, group, 0)
	return min(max(next, first), end), end
}

// CheckBinding logs a warning if a group is bound to a topic whose message type is not LITE. Such a binding is
// still accepted, as in RocketMQ.
func (s *Service) CheckBinding(g *group.Config) {
	if t := s.d.Topics.Get(g.LiteParent()); t != nil && t.MessageType != topic.Lite {
		s.d.Logger.Warn(
			"lite.bind.topic names a topic without the attribute message.type=LITE: the group receives no lite topics",
			"group", g.GroupName, "topic", t.TopicName)
	}
}
