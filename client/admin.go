// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package client

import (
	"context"
	"errors"
	"net"
	"slices"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/admin/groupadmin"
	"github.com/goddard-mq/goddard/internal/admin/messageadmin"
	"github.com/goddard-mq/goddard/internal/admin/topicadmin"
	"github.com/goddard-mq/goddard/internal/routing/route"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/message"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Admin manages topics, consumer groups, offsets and users, and finds messages. Its methods may be called concurrently.
// This type corresponds to RocketMQ's class DefaultMQAdminExt.
type Admin struct {
	cfg    adminConfig
	a      *admin.Conn
	ctx    context.Context // canceled by Close
	cancel context.CancelFunc
}

// AdminOption is an option of [NewAdmin].
type AdminOption interface{ applyAdmin(*adminConfig) }

// adminConfig holds the options of an Admin.
type adminConfig struct {
	cluster clusterConfig
	target  string // the name set by the option Cluster, or "" without that option
	maxBody int
}

type adminOption func(*adminConfig)

func (o adminOption) applyAdmin(c *adminConfig) { o(c) }

// Cluster selects the cluster, by name, on which an [Admin] works. If several clusters share the name servers, this
// option is required for all changes, and for reading settings and users.
func Cluster(name string) AdminOption {
	return adminOption(func(c *adminConfig) { c.target = name })
}

// NewAdmin returns an Admin. It does not connect to any server. If options are invalid, the error names all of
// them.
func NewAdmin(options ...AdminOption) (*Admin, error) {
	cfg := adminConfig{cluster: defaultCluster(), maxBody: message.DefaultMaxDecompressed}
	for _, o := range options {
		o.applyAdmin(&cfg)
	}
	const op = "new admin"
	if err := errors.Join(cfg.cluster.validate(), between("MaxMessageBytes", cfg.maxBody, 1, 1<<30)); err != nil {
		return nil, invalid(op, err)
	}
	a, err := admin.New(admin.Config{
		NameServers: cfg.cluster.nameServers, Timeout: cfg.cluster.callTimeout, Logger: cfg.cluster.logger, TLS: cfg.cluster.tls,
		Dial: cfg.cluster.dialer(), CurrentCredentials: cfg.cluster.credentials.current,
	})
	if err != nil {
		return nil, invalid(op, err)
	}
	own := &Admin{cfg: cfg, a: a}
	own.ctx, own.cancel = context.WithCancel(context.Background())
	return own, nil
}

// Close closes the connections. Calls that are still running fail. Close always returns nil.
func (a *Admin) Close() error {
	a.cancel()
	_ = a.a.Close()
	return nil
}

// oneCluster selects the cluster for calls that work on a single cluster, such as CreateTopic and ResetOffsets. The
// application names that cluster by passing Cluster(name) to NewAdmin. If it does not, the name servers must know
// exactly one cluster.
func (a *Admin) oneCluster() admin.Target { return admin.Target{Cluster: a.cfg.target} }

// lookupClusters selects the clusters for lookups, such as the search for a message. By default, it selects all
// clusters. With the option Cluster, it selects only that one.
func (a *Admin) lookupClusters() admin.Target {
	if a.cfg.target == "" {
		return admin.AllClusters
	}
	return a.oneCluster()
}

// CreateTopic creates a topic with the given number of queues on each of its broker groups, and blocks until clients
// can use the topic. In a Goddard cluster of more than three groups, the topic gets three. In a Goddard
// cluster with controllers, an existing topic on fewer groups gets further ones only if it never had a message.
//
// If the topic already exists with the same number of queues, CreateTopic returns nil. With a different number,
// it returns an error. It never changes the topic on a broker that already has it.
func (a *Admin) CreateTopic(ctx context.Context, topic string, queues int) error {
	op := "create topic " + topic
	if err := between("queues", queues, 1, 1<<16); err != nil {
		return invalid(op, err)
	}
	cfg := protocol.NewTopicConfig(a.cfg.cluster.fullName(topic))
	cfg.ReadQueueNums, cfg.WriteQueueNums = int32(queues), int32(queues)
	return a.failure(op, topicadmin.AddTopic(ctx, a.a, a.oneCluster(), cfg))
}

// DeleteTopic deletes a topic and its messages. If the topic does not exist, the error has the code
// [CodeTopicNotExist].
func (a *Admin) DeleteTopic(ctx context.Context, topic string) error {
	_, err := topicadmin.DeleteTopic(ctx, a.a, a.oneCluster(), a.cfg.cluster.fullName(topic))
	return a.failure("delete topic "+topic, err)
}

// Topics returns the names of all topics, in sorted order. It leaves out system topics, and the retry and
// dead-letter topics of consumer groups. With the option [Namespace], it returns only the topics of that namespace.
func (a *Admin) Topics(ctx context.Context) ([]string, error) {
	all, err := topicadmin.OwnTopics(ctx, a.a, a.cfg.target)
	if err != nil {
		return nil, a.failure("list topics", err)
	}
	var topics []string
	for _, topic := range all {
		if a.cfg.cluster.namespace == "" || protocol.NamespaceOf(topic) == a.cfg.cluster.namespace {
			topics = append(topics, a.cfg.cluster.shortName(topic))
		}
	}
	return topics, nil
}

// Message returns the message of a topic that has the given id, which is a [SendResult.ID] or a
// [SendResult.OffsetID]. If the message was stored more than once, Message returns the oldest copy. If there is no
// such message, the error has the code [CodeNotFound].
//
// A delayed message can be found only after its delay has ended.
func (a *Admin) Message(ctx context.Context, topic, id string) (*Received, error) {
	op := "find message " + id + " in topic " + topic
	found, err := messageadmin.ByID(ctx, a.a, a.lookupClusters(), messageadmin.KeyQuery{Topic: a.cfg.cluster.fullName(topic), Key: id, Unique: true})
	if len(found) == 0 && err == nil {
		err = messageadmin.ErrNoMessage
	}
	if len(found) == 0 {
		return nil, a.failure(op, err)
	}
	m, err := a.received(found[0])
	return m, a.failure(op, err)
}

// MessagesByKey returns the messages of a topic whose [Message.Keys] include the given key, sorted by the time when
// they were stored. It returns at most the newest 64 messages of each broker. If some brokers fail, it returns the
// messages of the other brokers together with an error.
func (a *Admin) MessagesByKey(ctx context.Context, topic, key string) ([]*Received, error) {
	found, err := messageadmin.ByKey(ctx, a.a, a.lookupClusters(), messageadmin.KeyQuery{Topic: a.cfg.cluster.fullName(topic), Key: key})
	errs := []error{err}
	var messages []*Received
	for _, s := range found {
		m, err := a.received(s)
		if err != nil {
			errs = append(errs, err)
			continue
		}
		messages = append(messages, m)
	}
	return messages, a.failure("find key "+key+" in topic "+topic, errors.Join(errs...))
}

// received converts a message that a query has found into the form that the application gets. It decompresses the body
// and removes the namespace from the topic name.
func (a *Admin) received(s *messageadmin.Stored) (*Received, error) {
	m, err := copyMessage(s.Record, string(s.Topic), s.Broker).unpacked(a.cfg.maxBody)
	if err != nil {
		return nil, err
	}
	return a.cfg.cluster.shortNames(m), nil
}

// Progress describes how far a consumer group has consumed one queue.
type Progress struct {
	// Queue is a queue of a topic that the group reads, or of the group's retry topic.
	//
	// Lite topics (lightweight subtopics) are not listed one by one. A single Progress covers all lite topics that have
	// the same parent topic and broker. Its Queue.ID is -1, and its Committed and End are sums.
	Queue Queue
	// Committed is the offset of the next message that the group will consume.
	Committed int64
	// End is the offset after the newest message in the queue.
	End int64
	// Finished is the number of messages between Committed and End that the group does not need to consume any more.
	// Either a [SimpleConsumer] has acknowledged them, or retention has removed them. [Progress.Lag] leaves them out.
	Finished int64
}

// Lag returns the number of messages that the group has not consumed yet. The number includes messages that the
// group's filter will exclude.
func (p Progress) Lag() int64 { return max(p.End-p.Committed-p.Finished, 0) }

// Progress returns the progress of a consumer group in each of its queues, sorted by queue. The members of the
// group store their progress at the interval set by [CommitInterval], so the result can be that old.
//
// If the group does not exist, the error has the code [CodeGroupNotExist]. If some brokers fail, Progress returns
// the queues of the other brokers together with an error.
func (a *Admin) Progress(ctx context.Context, group string) ([]Progress, error) {
	op := "progress of group " + group
	group = a.cfg.cluster.fullName(group)
	offsets, err := groupadmin.Progress(ctx, a.a, a.lookupClusters(), group)
	if len(offsets) == 0 && err == nil {
		_, err = groupadmin.Group(ctx, a.a, a.lookupClusters(), group)
	}
	var all []Progress
	for q, p := range offsets {
		all = append(all, Progress{Queue: a.cfg.cluster.shortQueue(queueOf(q)), Committed: p.ConsumerOffset, End: p.BrokerOffset,
			Finished: max(p.BrokerOffset-max(p.ConsumerOffset, 0)-p.Lag(), 0)})
	}
	slices.SortFunc(all, func(a, b Progress) int { return a.Queue.wire().Compare(b.Queue.wire()) })
	return all, a.failure(op, err)
}

// failure converts err to an *Error of the operation op. It returns nil if err is nil. After Close, it reports every
// error as ErrClosed.
func (a *Admin) failure(op string, err error) error {
	if err == nil {
		return nil
	}
	if a.ctx.Err() != nil {
		return invalid(op, ErrClosed)
	}
	return &Error{Code: adminCode(err), Op: op, Err: err, explained: true}
}

func adminCode(err error) Code {
	var answer *protocol.Error
	switch {
	case errors.Is(err, admin.ErrNoTopic):
		return CodeTopicNotExist
	case errors.Is(err, groupadmin.ErrNoGroup):
		return CodeGroupNotExist
	case errors.Is(err, messageadmin.ErrNoMessage):
		return CodeNotFound
	case errors.As(err, &answer):
		return Code(answer.Code)
	case errors.Is(err, route.ErrNoNameServer):
		return CodeNoNameServer
	case errors.Is(err, context.DeadlineExceeded):
		return CodeTimeout
	case errors.Is(err, remoting.ErrClosed), errors.As(err, new(*net.OpError)):
		return CodeConnect
	}
	return CodeClient
}
