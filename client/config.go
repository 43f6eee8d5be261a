// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package client

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"time"
	"unicode/utf8"

	"github.com/goddard-mq/goddard/internal/routing/assign"
	"github.com/goddard-mq/goddard/internal/routing/route"
	"github.com/goddard-mq/goddard/internal/wire/message"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// clusterConfig holds the options that all kinds of client have in common, such as the name server addresses.
type clusterConfig struct {
	nameServers  []string
	logger       *slog.Logger
	tls          *tls.Config
	dial         func(ctx context.Context, addr string) (net.Conn, error)
	clientIP     string
	instance     string
	unit         string
	routeRefresh time.Duration
	heartbeat    time.Duration
	callTimeout  time.Duration
	credentials  credentialSource
	namespace    string
	lookup       func(ctx context.Context, host string) ([]string, error) // resolves a host name
}

// noLogger is the logger of clients without the option Logger.
var noLogger = slog.New(slog.DiscardHandler)

func defaultCluster() clusterConfig {
	return clusterConfig{
		logger:       noLogger,
		routeRefresh: 30 * time.Second,
		heartbeat:    30 * time.Second,
		callTimeout:  3 * time.Second,
		lookup:       net.DefaultResolver.LookupHost,
	}
}

// urgentLogger returns the logger for failures that the application could not notice otherwise, such as a panic in a
// handler. These are always logged, so without the option Logger it returns slog.Default.
func (c *clusterConfig) urgentLogger() *slog.Logger {
	if c.logger == noLogger {
		return slog.Default()
	}
	return c.logger
}

func (c *clusterConfig) validate() error {
	_, err := route.ParseAddresses(c.nameServers...)
	return errors.Join(err,
		positive("RouteRefresh", c.routeRefresh),
		positive("HeartbeatInterval", c.heartbeat),
		positive("CallTimeout", c.callTimeout),
		c.credentials.validate(),
	)
}

// validateMemberID returns an error if the client id is not valid UTF-8. Only consumers that share the queues of a
// consumer group need this check.
//
// Brokers list the group's members in JSON, and the JSON encoding replaces invalid bytes. The consumer would not find
// its own id in the list, and would get no queues.
func (c *clusterConfig) validateMemberID() error {
	for option, text := range map[string]string{"ClientIP": c.clientIP, "Instance": c.instance, "Unit": c.unit} {
		if !utf8.ValidString(text) {
			return fmt.Errorf("%s: %q is not UTF-8", option, text)
		}
	}
	return nil
}

// producerConfig holds the options of a Producer.
type producerConfig struct {
	cluster         clusterConfig
	group           string
	sendTimeout     time.Duration
	tryTimeout      time.Duration // if 0, an attempt may use all that is left of sendTimeout
	retries         int
	retryNotDurable bool
	compressOver    int
	compression     Compression
	maxBytes        int
	template        string
	templateQueues  int
	faults          LatencyFaultTolerance         // nil: no broker is avoided
	selectQueue     func(*Message, []Queue) Queue // if nil, the sharding key or round robin selects the queue
	inFlight        int
	traceTopic      string // "": no trace
	tracers         tracers
	linger          time.Duration // 0: no automatic batching
	lingerBytes     int
	check           TransactionCheck
}

func defaultProducer() producerConfig {
	return producerConfig{
		cluster:        defaultCluster(),
		group:          protocol.GroupDefaultProducer,
		sendTimeout:    3 * time.Second,
		tryTimeout:     time.Second,
		retries:        2,
		faults:         newFaults(),
		compressOver:   4 << 10,
		compression:    Zlib,
		maxBytes:       4 << 20,
		template:       protocol.TopicDefault,
		templateQueues: 4,
		inFlight:       1024,
	}
}

func (c *producerConfig) validate() error {
	batch := 0 // the smallest allowed value of lingerBytes
	if c.linger > 0 {
		batch = 1
	}
	return errors.Join(
		c.cluster.validate(),
		protocol.CheckGroup(c.group),
		positive("SendTimeout", c.sendTimeout),
		notNegative("TryTimeout", c.tryTimeout),
		notNegative("Linger", c.linger),
		between("SendRetries", c.retries, 0, 1000),
		between("MaxMessageBytes", c.maxBytes, 1, 1<<30),
		between("NewTopicQueues", c.templateQueues, 1, 1<<15),
		between("MaxInFlight", c.inFlight, 1, 1<<20),
		between("Linger", c.lingerBytes, batch, c.maxBytes),
		checkTraceTopic(c.traceTopic),
	)
}

// pullConfig holds the options that readers and consumers share.
type pullConfig struct {
	start     Start
	batchSize int           // messages per pull request
	hold      time.Duration // how long the broker may wait for new messages before it answers a pull

	fixedBatch bool // true if PullBatch is set: pulls then ask for only batchSize, even during a backlog
	maxBody    int  // maximum size of a decompressed body in bytes
}

func defaultPull(start Start) pullConfig {
	return pullConfig{start: start, batchSize: 32, hold: 15 * time.Second, maxBody: message.DefaultMaxDecompressed}
}

func (c *pullConfig) validate() error {
	return errors.Join(
		between("PullBatch", c.batchSize, 1, 1024),
		positive("PullHold", c.hold),
		between("MaxMessageBytes", c.maxBody, 1, 1<<30),
	)
}

// readerConfig holds the options of a Reader.
type readerConfig struct {
	cluster  clusterConfig
	pull     pullConfig
	group    string
	filter   Filter
	queues   []Queue
	untilEnd bool
}

func defaultReader() readerConfig {
	return readerConfig{
		cluster: defaultCluster(),
		pull:    defaultPull(Beginning()),
		group:   protocol.GroupTools,
	}
}

func (c *readerConfig) validate(topic string) error {
	errs := []error{c.cluster.validate(), c.pull.validate(), protocol.CheckTopic(topic), protocol.CheckGroup(c.group)}
	for _, q := range c.queues {
		if q.Topic != topic {
			errs = append(errs, fmt.Errorf("ReadQueues: queue %s does not belong to topic %s", q, topic))
		}
	}
	_, err := c.filter.subscription(topic, 0)
	return errors.Join(append(errs, err)...)
}

// consumerConfig holds the options of a Consumer.
type consumerConfig struct {
	cluster       clusterConfig
	pull          pullConfig
	group         string
	subscriptions []subscription
	strategy      assign.Strategy

	assignedByBroker bool // whether a broker, and not this client, computes this member's queues

	orderly        bool
	retryDelay     time.Duration // how long an orderly consumer pauses a queue after a handler has failed
	lockRenewal    time.Duration // how often an orderly consumer renews its queue locks
	localRetry     time.Duration // pause before a local retry, if a failed message cannot be sent back to the broker
	broadcast      bool
	offsetDir      string // where a broadcasting consumer stores its offsets; "" selects the default
	concurrency    int
	maxAttempts    int // 0 means the group's retry limit at the broker. In an orderly consumer, 0 means no limit.
	commitInterval time.Duration
	rebalance      time.Duration
	cachedCount    int // limit on the number of pulled messages that are kept in memory, per queue
	cachedBytes    int // limit on the bytes of pulled messages that are kept in memory, per queue
	cachedTotal    int // limit on the bytes of pulled messages that are kept in memory, in all queues together
	maxSpan        int
	pullInterval   time.Duration
	handlerTimeout time.Duration
	drain          time.Duration
	traceTopic     string // "": no trace
	tracers        tracers
}

func defaultConsumer() consumerConfig {
	return consumerConfig{
		cluster:        defaultCluster(),
		pull:           defaultPull(defaultStart),
		strategy:       assign.Average{},
		concurrency:    20,
		commitInterval: 5 * time.Second,
		rebalance:      20 * time.Second,
		cachedCount:    1000,
		cachedBytes:    100 << 20,
		cachedTotal:    512 << 20,
		maxSpan:        2000,
		lockRenewal:    lockRenewal,
		localRetry:     5 * time.Second,
		handlerTimeout: 15 * time.Minute,
		drain:          30 * time.Second,
	}
}

func (c *consumerConfig) validate() error {
	errs := []error{
		c.cluster.validate(), c.pull.validate(), protocol.CheckGroup(c.group), notNegative("PullInterval", c.pullInterval),
		between("Concurrency", c.concurrency, 1, 1000),
		between("MaxAttempts", c.maxAttempts, 0, 1<<30),
		between("CachedMessages", c.cachedCount, 1, 65535),
		between("CachedBytes", c.cachedBytes, 1<<20, 1<<40),
		between("CachedBytes in total", c.cachedTotal, 1<<20, 1<<40),
		between("CachedSpan", c.maxSpan, 1, 1<<30),
		positive("CommitInterval", c.commitInterval),
		positive("RebalanceInterval", c.rebalance),
		positive("HandlerTimeout", c.handlerTimeout),
		checkTraceTopic(c.traceTopic),
	}
	if !c.broadcast {
		errs = append(errs, c.cluster.validateMemberID())
	}
	if c.orderly {
		errs = append(errs, positive("Orderly", c.retryDelay))
	}
	if c.group == protocol.GroupDefaultConsumer {
		errs = append(errs, fmt.Errorf("group %s is reserved: choose another name", c.group))
	}
	if len(c.subscriptions) == 0 {
		errs = append(errs, errors.New("no subscription: add at least one Subscribe option"))
	}
	topics := map[string]bool{}
	for _, s := range c.subscriptions {
		_, err := s.filter.subscription(s.topic, 0)
		errs = append(errs, protocol.CheckTopic(s.topic), err, between("SubscribeBatch", s.batch, 1, 1024))
		if s.handler == nil {
			errs = append(errs, fmt.Errorf("topic %s has no handler", s.topic))
		}
		if topics[s.topic] {
			errs = append(errs, fmt.Errorf("topic %s has two subscriptions: use one, with a filter such as Tags(\"A || B\")", s.topic))
		}
		topics[s.topic] = true
	}
	return errors.Join(errs...)
}

func checkTraceTopic(topic string) error {
	if topic == "" {
		return nil
	}
	if err := protocol.CheckTopic(topic); err != nil {
		return fmt.Errorf("Trace: %w", err)
	}
	return nil
}

func positive(option string, d time.Duration) error {
	if d <= 0 {
		return fmt.Errorf("%s: %s is not greater than zero", option, d)
	}
	return nil
}

func notNegative(option string, d time.Duration) error {
	if d < 0 {
		return fmt.Errorf("%s: %s is less than zero", option, d)
	}
	return nil
}

func between(option string, n, least, most int) error {
	if n < least || n > most {
		return fmt.Errorf("%s: %d is not between %d and %d", option, n, least, most)
	}
	return nil
}
