// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package client

import (
	"context"
	"crypto/tls"
	"log/slog"
	"net"
	"time"
)

// ProducerOption is an option of [NewProducer].
type ProducerOption interface{ applyProducer(*producerConfig) }

// ReaderOption is an option of [NewReader].
type ReaderOption interface{ applyReader(*readerConfig) }

// ConsumerOption is an option of [NewConsumer].
type ConsumerOption interface{ applyConsumer(*consumerConfig) }

// Option is an option that every kind of client accepts: [NewProducer], [NewReader], [NewConsumer],
// [NewSimpleConsumer] and [NewAdmin].
type Option interface {
	ProducerOption
	ReaderOption
	ConsumerOption
	SimpleConsumerOption
	AdminOption
}

// PullOption is an option of the clients that receive messages: [NewReader], [NewConsumer] and [NewSimpleConsumer].
type PullOption interface {
	ReaderOption
	ConsumerOption
	SimpleConsumerOption
}

type (
	clusterOption  func(*clusterConfig)
	producerOption func(*producerConfig)
	pullOption     func(*pullConfig)
	readerOption   func(*readerConfig)
	consumerOption func(*consumerConfig)
)

func (o clusterOption) applyProducer(c *producerConfig)  { o(&c.cluster) }
func (o clusterOption) applyReader(c *readerConfig)      { o(&c.cluster) }
func (o clusterOption) applyConsumer(c *consumerConfig)  { o(&c.cluster) }
func (o clusterOption) applyAdmin(c *adminConfig)        { o(&c.cluster) }
func (o producerOption) applyProducer(c *producerConfig) { o(c) }
func (o pullOption) applyReader(c *readerConfig)         { o(&c.pull) }
func (o pullOption) applyConsumer(c *consumerConfig)     { o(&c.pull) }
func (o readerOption) applyReader(c *readerConfig)       { o(c) }
func (o consumerOption) applyConsumer(c *consumerConfig) { o(c) }

// Options combines several options into one, for example the options that all clients of an application
// share.
func Options(options ...Option) Option { return combined(options) }

type combined []Option

func (o combined) applyProducer(c *producerConfig) {
	for _, option := range o {
		option.applyProducer(c)
	}
}

func (o combined) applyReader(c *readerConfig) {
	for _, option := range o {
		option.applyReader(c)
	}
}

func (o combined) applyConsumer(c *consumerConfig) {
	for _, option := range o {
		option.applyConsumer(c)
	}
}

func (o combined) applyAdmin(c *adminConfig) {
	for _, option := range o {
		option.applyAdmin(c)
	}
}

// NameServers sets the addresses of the name servers. Every client requires this option. RocketMQ calls this setting
// namesrvAddr.
//
// An address is host:port, or only a host, which means port 9876. One string may contain several addresses,
// separated by semicolons or commas. An address may also be the http or https URL of a service that returns such a
// list. The client fetches that list again every two minutes.
func NameServers(addrs ...string) Option {
	return clusterOption(func(c *clusterConfig) { c.nameServers = append(c.nameServers, addrs...) })
}

// Logger sets the logger for warnings, errors and events such as a rebalance. Without this option, the client logs
// only panics of handlers and of transaction checks, and that brokers refuse a consumer's keys or rights. It uses
// [slog.Default] for them.
func Logger(logger *slog.Logger) Option {
	if logger == nil {
		logger = noLogger
	}
	return clusterOption(func(c *clusterConfig) { c.logger = logger })
}

// TLS makes the client encrypt its connections to name servers and brokers. By default, connections are not encrypted.
// RocketMQ calls this setting useTLS.
func TLS(config *tls.Config) Option {
	return clusterOption(func(c *clusterConfig) { c.tls = config })
}

// Dialer sets the function that opens connections to name servers and brokers, for example through a tunnel or in a
// test. If [TLS] is also set, the client encrypts the connections that this function returns. The default is a TCP
// dialer.
func Dialer(dial func(ctx context.Context, addr string) (net.Conn, error)) Option {
	return clusterOption(func(c *clusterConfig) { c.dial = dial })
}

// ClientIP sets the first part of the client id, which has the form ip@instance@unit. Brokers identify a client by its
// id, so the id must be unique in the cluster. RocketMQ calls this setting clientIP.
//
// The default is the first IPv4 address of this host, or else its first IPv6 address. Loopback and link-local addresses
// are skipped.
func ClientIP(ip string) Option {
	return clusterOption(func(c *clusterConfig) { c.clientIP = ip })
}

// Instance sets the second part of the client id, which has the form ip@instance@unit and must be unique in the
// cluster. The default is made of the process id and a timestamp, so it is unique on this host. RocketMQ calls this
// setting instanceName.
func Instance(name string) Option {
	return clusterOption(func(c *clusterConfig) { c.instance = name })
}

// Unit sets the third part of the client id, which has the form ip@instance@unit. By default, the id has no third part.
// RocketMQ calls this setting unitName.
func Unit(name string) Option {
	return clusterOption(func(c *clusterConfig) { c.unit = name })
}

// MaxMessageBytes limits the size of a message body, in bytes. RocketMQ calls this setting maxMessageSize.
//
// A [Producer] refuses to send a larger body. For sending, the default limit is 4 MiB. Brokers also have a limit of
// their own.
//
// A client that receives messages refuses to decompress a body beyond this size, and reports [ErrUnreadable]. For
// receiving, the default limit is 32 MiB.
func MaxMessageBytes(n int) Option { return bodyLimit(n) }

type bodyLimit int

func (o bodyLimit) applyProducer(c *producerConfig) { c.maxBytes = int(o) }
func (o bodyLimit) applyReader(c *readerConfig)     { c.pull.maxBody = int(o) }
func (o bodyLimit) applyConsumer(c *consumerConfig) { c.pull.maxBody = int(o) }
func (o bodyLimit) applyAdmin(c *adminConfig)       { c.maxBody = int(o) }

// RouteRefresh sets how often the client requests the routes of its topics from a name server. A route lists the queues
// and brokers of a topic. The default is 30 seconds. RocketMQ calls this setting pollNameServerInterval.
func RouteRefresh(every time.Duration) Option {
	return clusterOption(func(c *clusterConfig) { c.routeRefresh = every })
}

// HeartbeatInterval sets how often the client sends heartbeats to brokers. The default is 30 seconds. Brokers remove a
// client after 120 seconds without a heartbeat. RocketMQ calls this option heartbeatBrokerInterval.
func HeartbeatInterval(every time.Duration) Option {
	return clusterOption(func(c *clusterConfig) { c.heartbeat = every })
}

// CallTimeout sets the timeout of requests to name servers and brokers, except sends and pulls. The default is 3
// seconds. RocketMQ calls this setting mqClientApiTimeout.
func CallTimeout(d time.Duration) Option {
	return clusterOption(func(c *clusterConfig) { c.callTimeout = d })
}

// StartAt sets the position where reading starts. RocketMQ calls this setting consumeFromWhere.
//   - A [Reader] starts at this position in every queue. Its default is [Beginning].
//   - A [Consumer] or [SimpleConsumer] uses it only in queues for which its group has no stored progress. Their default
//     is like [Latest], except that the first group of a topic starts at its oldest message. That exception needs
//     Goddard's brokers, and does not apply with [Broadcast].
//
// # Queues that appear while a client runs
//
// A Reader or Consumer also reads queues that appear while it is running: new queues, and those of a broker that was
// down. Two positions have a different meaning in such a queue:
//   - [AtOffset] means the first message.
//   - Latest means one hour before the client started. So the client misses no new message, even if the broker's clock
//     is up to an hour behind.
//
// With Latest, a client can therefore get messages that were stored before it started. For example, a broker stores a
// message at 9:30 and then goes down. A client starts at 10:00. When the broker is back, the client reads that
// broker's queues from 9:00, and gets the message.
//
// # Queues that are added while a group is stopped
//
// If you add queues while all members of a group are stopped, a group with Latest can miss messages:
//  1. The new queues receive messages. The group has no progress in these queues.
//  2. A member starts. The queues already exist, so it begins at their end and skips those messages.
//
// To prevent this, give the consumers of existing groups StartAt(Beginning()) before you add queues or brokers. Queues
// in which the group has progress are not read again.
//
// # Simple consumers
//
// A SimpleConsumer refuses AtOffset and [AtTime], and treats [Committed] like Beginning.
//
// With Latest, a SimpleConsumer normally starts at the newest stored message of each queue. But it reads a young queue
// from the beginning. A queue is young if its message at offset 0 still exists and is probably still in the broker's
// memory. Two broker settings control this:
//   - accessMessageInMemoryMaxRatio is a share of the broker's memory, 40% by default. With 10 GiB of memory, the
//     broker then assumes that the newest 4 GiB of its commit log are in memory.
//   - initPopOffsetByCheckMsgInMem=false turns off the exception for young queues.
func StartAt(s Start) PullOption {
	return pullOption(func(c *pullConfig) { c.start = s })
}

// PullBatch sets the maximum number of messages per pull request. The default is 32. RocketMQ calls this setting
// pullBatchSize. Brokers also have a limit of their own.
//
// If neither this option nor [PullInterval] is set, the client asks a Goddard broker for more messages per pull while
// the queue has a backlog, up to 1024.
func PullBatch(n int) PullOption {
	return pullOption(func(c *pullConfig) { c.batchSize, c.fixedBatch = n, true })
}

// PullHold sets how long a broker may wait for a new message before it answers a pull request (long polling). The
// default is 15 seconds. RocketMQ calls this setting brokerSuspendMaxTimeMillis.
func PullHold(d time.Duration) PullOption {
	return pullOption(func(c *pullConfig) { c.hold = d })
}
