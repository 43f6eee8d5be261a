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
	"github.com/goddard-mq/goddard/internal/transport/signing"
	"github.com/goddard-mq/goddard/internal/wire/message"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Admin creates and deletes topics, finds messages, and returns the progress of consumer groups. Its methods may be called
// concurrently (RocketMQ: DefaultMQAdminExt).
type Admin struct {
	cfg    adminConfig
	a      *admin.Conn
	ctx    context.Context // canceled by Close
	cancel context.CancelFunc
}

// AdminOption is an option of NewAdmin.
type AdminOption interface{ applyAdmin(*adminConfig) }

// adminConfig holds the options of an Admin.
type adminConfig struct {
	cluster clusterConfig
	target  string // name of a cluster, "" for the only one
	maxBody int
}

type adminOption func(*adminConfig)

func (o adminOption) applyAdmin(c *adminConfig) { o(c) }

// Cluster selects a cluster by its name. It is required to create and delete topics if the name servers have several clusters.
func Cluster(name string) AdminOption {
	return adminOption(func(c *adminConfig) { c.target = name })
}

// NewAdmin returns an Admin. It does not connect to any server. The error names every invalid option.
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
		Dial: cfg.cluster.dialer(), Credentials: signing.Credentials(cfg.cluster.credentials),
	})
	if err != nil {
		return nil, invalid(op, err)
	}
	own := &Admin{cfg: cfg, a: a}
	own.ctx, own.cancel = context.WithCancel(context.Background())
	return own, nil
}

// Close closes the connections. Running calls fail. The returned error is always nil.
func (a *Admin) Close() error {
	a.cancel()
	_ = a.a.Close()
	return nil
}

// some selects the cluster for changes.
func (a *Admin) some() admin.Target { return admin.Target{Cluster: a.cfg.target} }

// any selects the cluster for queries: all, unless the option Cluster is set.
func (a *Admin) any() admin.Target {
	if a.cfg.target == "" {
		return admin.AllClusters
	}
	return a.some()
}

// CreateTopic creates a topic with the given number of queues on each broker, and blocks until clients can use it. It is no
// error if the topic exists with that number of queues. It never changes an existing topic.
func (a *Admin) CreateTopic(ctx context.Context, topic string, queues int) error {
	op := "create topic " + topic
	if err := between("queues", queues, 1, 1<<16); err != nil {
		return invalid(op, err)
	}
	cfg := protocol.NewTopicConfig(a.cfg.cluster.fullName(topic))
	cfg.ReadQueueNums, cfg.WriteQueueNums = int32(queues), int32(queues)
	return a.failure(op, topicadmin.AddTopic(ctx, a.a, a.some(), cfg))
}

// DeleteTopic deletes a topic with its messages. If it does not exist, the error has [CodeTopicNotExist].
func (a *Admin) DeleteTopic(ctx context.Context, topic string) error {
	_, err := topicadmin.DeleteTopic(ctx, a.a, a.some(), a.cfg.cluster.fullName(topic))
	return a.failure("delete topic "+topic, err)
}

// Topics returns the sorted names of all topics, except those of the system and the retry and dead-letter topics of groups.
// With [Namespace], it returns the topics of the namespace.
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

// Message returns a message of a topic by its id: [SendResult.ID] or [SendResult.OffsetID]. If brokers have stored it more than
// once, it returns the oldest. If there is none, the error has [CodeNotFound].
//
// A delayed message is found when it has been delivered.
func (a *Admin) Message(ctx context.Context, topic, id string) (*Received, error) {
	op := "find message " + id + " in topic " + topic
	found, err := messageadmin.ByID(ctx, a.a, a.any(), messageadmin.KeyQuery{Topic: a.cfg.cluster.fullName(topic), Key: id, Unique: true})
	if len(found) == 0 && err == nil {
		err = messageadmin.ErrNoMessage
	}
	if len(found) == 0 {
		return nil, a.failure(op, err)
	}
	m, err := a.received(found[0])
	return m, a.failure(op, err)
}

// MessagesByKey returns the messages of a topic with a key, see [Message.Keys], sorted by the time when they were stored:
// at most the newest 64 of each broker. If some brokers fail, it returns the messages of the others and an error.
func (a *Admin) MessagesByKey(ctx context.Context, topic, key string) ([]*Received, error) {
	found, err := messageadmin.ByKey(ctx, a.a, a.any(), messageadmin.KeyQuery{Topic: a.cfg.cluster.fullName(topic), Key: key})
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

// received returns a stored message as a Reader would.
func (a *Admin) received(s *messageadmin.Stored) (*Received, error) {
	m, err := readRecord(&s.Record, string(s.Topic), s.Broker).unpacked(a.cfg.maxBody)
	if err != nil {
		return nil, err
	}
	return a.cfg.cluster.shortNames(m), nil
}

// Progress is how far a consumer group has consumed a queue.
type Progress struct {
	Queue     Queue // also of the group's retry topic. The ID -1 stands for all lite topics of a topic at a broker
	Committed int64 // offset of the next message to consume
	End       int64 // offset after the newest message
	Finished  int64 // messages from Committed on that simple consumers have acknowledged, or that retention has removed
}

// Lag returns the number of messages that the group has not consumed, including those that its filter excludes.
func (p Progress) Lag() int64 { return max(p.End-p.Committed-p.Finished, 0) }

// Progress returns the progress of a consumer group in all its queues, sorted by queue. Members store it at the interval set
// by [CommitInterval]. If the group does not exist, the error has [CodeGroupNotExist]. If some brokers fail, it returns the
// queues of the others and an error.
func (a *Admin) Progress(ctx context.Context, group string) ([]Progress, error) {
	op := "progress of group " + group
	group = a.cfg.cluster.fullName(group)
	offsets, err := groupadmin.Progress(ctx, a.a, a.any(), group)
	if len(offsets) == 0 && err == nil {
		_, err = groupadmin.Group(ctx, a.a, a.any(), group)
	}
	var all []Progress
	for q, p := range offsets {
		all = append(all, Progress{Queue: a.cfg.cluster.shortQueue(queueOf(q)), Committed: p.ConsumerOffset, End: p.BrokerOffset,
			Finished: max(p.BrokerOffset-max(p.ConsumerOffset, 0)-p.Lag(), 0)})
	}
	slices.SortFunc(all, func(a, b Progress) int { return a.Queue.wire().Compare(b.Queue.wire()) })
	return all, a.failure(op, err)
}

// failure returns err as an *Error, or nil.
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
