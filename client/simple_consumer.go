// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package client

import (
	"context"
	"errors"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/goddard-mq/goddard/internal/sleep"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/javajson"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// SimpleConsumer receives the messages of one topic for a consumer group, and acknowledges them one by one. The members
// of the group own no queues. So a slow message does not delay other messages, and a group can have more members than
// the topic has queues. The methods may be called concurrently.
//
// A SimpleConsumer uses POP consumption, like RocketMQ's class of the same name. It therefore requires Goddard or
// RocketMQ 5.
//
// The number of attempts before a message becomes a dead letter is a setting of the group, stored at the brokers.
//
// A group must not read the same topic with both a SimpleConsumer and a [Consumer].
type SimpleConsumer struct {
	cfg          simpleConfig
	group, topic string // the names as brokers know them, including the namespace
	subscription *protocol.SubscriptionData
	startedAt    time.Time
	s            *session
	sources      *popSources
	routeErrors  limiter
	firstReceive func() time.Time // returns the time at which Receive was first called

	ctx    context.Context // canceled by Close
	cancel context.CancelFunc
}

// NewSimpleConsumer returns a consumer that belongs to the given consumer group and receives the messages of one topic.
// It connects to servers on the first call of Receive. If options are invalid, the error names all of them.
func NewSimpleConsumer(group, topic string, options ...SimpleConsumerOption) (*SimpleConsumer, error) {
	cfg := simpleConfig{cluster: defaultCluster(), pull: defaultPull(defaultStart)}
	for _, o := range options {
		o.applySimple(&cfg)
	}
	op := "new simple consumer of group " + group
	err := cfg.validate(group, topic)
	if err != nil {
		return nil, invalid(op, err)
	}
	c := &SimpleConsumer{cfg: cfg, group: cfg.cluster.fullName(group), topic: cfg.cluster.fullName(topic), startedAt: time.Now()}
	if c.subscription, err = cfg.filter.subscription(c.topic, c.startedAt.UnixMilli()); err != nil {
		return nil, invalid(op, err)
	}
	c.firstReceive = sync.OnceValue(time.Now)
	c.sources = newPopSources(c.awaitMessages, len(c.subscription.TagsSet) > 0 || c.subscription.ExpressionType == protocol.ExpressionSQL92)
	c.s, err = newSession(cfg.cluster, roles{group: c.group, consumers: c.heartbeat, handler: simpleRequests{c}, changed: c.sources.routeChanged})
	if err != nil {
		return nil, invalid(op, err)
	}
	c.ctx, c.cancel = context.WithCancel(context.Background())
	return c, nil
}

// Close leaves the group and closes the connections. A blocked call of Receive returns [ErrClosed]. Messages that
// were not acknowledged are delivered again when their invisible time ends. Close always returns nil.
func (c *SimpleConsumer) Close() error {
	c.cancel()
	c.sources.close()
	c.s.close()
	return nil
}

// Receive blocks until messages are available or ctx ends. It returns between 1 and n messages, but never more than 32.
// The option [PullBatch] can lower that limit.
//
// The messages are hidden from the other members of the group for the given invisible time. After that time, those that
// were not acknowledged with [SimpleConsumer.Ack] are delivered again. If ctx ends while a broker's response is on its
// way, the messages in that response are also delivered again after the invisible time.
//
// Receive waits for brokers that are down or busy. It returns an error if the topic does not exist or if a broker
// refuses the group. After an error, Receive can be called again.
func (c *SimpleConsumer) Receive(ctx context.Context, n int, invisible time.Duration) ([]*Received, error) {
	op := "receive from topic " + c.topic
	if err := errors.Join(between("number of messages", n, 1, 1<<30), checkInvisible(invisible, time.Millisecond)); err != nil {
		return nil, invalid(op, err)
	}
	c.firstReceive()
	for {
		if c.ctx.Err() != nil {
			return nil, wrap(op, "", ErrClosed)
		}
		if ctx.Err() != nil {
			return nil, wrap(op, "", ctx.Err())
		}
		r, err := c.s.routes.Get(ctx, c.topic)
		if err != nil {
			// If the route lookup keeps failing, pause before returning the error. An application that calls Receive
			// again after each error would otherwise run in a busy loop.
			if !c.routeErrors.due(c.topic, time.Now()) {
				sleep.For(ctx, limiterGap)
			}
			return nil, c.s.routeError(op, err)
		}
		from, changed := c.sources.next(c.ctx, r)
		if from == nil {
			select {
			case <-changed:
			case <-ctx.Done():
			case <-c.ctx.Done():
			}
			continue
		}
		messages, err := c.pop(ctx, op, from, min(n, c.cfg.pull.batchSize, protocol.MaxPopMessages), invisible)
		switch {
		case len(messages) > 0:
			return messages, nil
		case err == nil || ctx.Err() != nil || c.ctx.Err() != nil:
		case wrap(op, "", err).isPermanent():
			return nil, err
		case CodeOf(err) == Code(protocol.FlowControl): // not a failure: the broker only asks for a pause
		default:
			c.s.logFailure("cannot receive messages, will retry", err, "topic", c.topic, "group", c.group, "broker", from.broker)
		}
	}
}

func (c *SimpleConsumer) heartbeat() []protocol.ConsumerData {
	data := protocol.ConsumerData{
		GroupName: c.group, ConsumeType: protocol.ConsumePop, MessageModel: protocol.Clustering, ConsumeFromWhere: fromWhere(c.cfg.pull.start),
	}
	data.SubscriptionDataSet = append(data.SubscriptionDataSet, c.subscription)
	return []protocol.ConsumerData{data}
}

// simpleRequests handles the requests that brokers send to a SimpleConsumer. The only one that it serves is
// GET_CONSUMER_RUNNING_INFO (307), which asks for the consumer's settings and subscription.
type simpleRequests struct{ c *SimpleConsumer }

// ServeCommand handles a request. It does not block.
func (r simpleRequests) ServeCommand(x *remoting.Exchange) {
	switch x.Request.Code {
	case protocol.NotifyConsumerIDsChanged, protocol.ResetConsumerClientOffset: // brokers expect no response
	case protocol.GetConsumerRunningInfo:
		x.ReplyTo().Send(&remoting.Command{Body: javajson.Append(nil, r.c.runningInfo(), javajson.Bare)})
	default:
		x.ReplyTo().Send(refusal(protocol.Errorf(protocol.RequestCodeNotSupported, "request type %d not supported by a simple consumer", x.Request.Code)))
	}
}

func (c *SimpleConsumer) runningInfo() *protocol.ConsumerRunningInfo {
	info := &protocol.ConsumerRunningInfo{
		MQPopTable:       map[protocol.MessageQueue]protocol.PopQueueInfo{},
		MQTable:          map[protocol.MessageQueue]protocol.ProcessQueueInfo{},
		StatusTable:      map[string]protocol.ConsumeStatus{},
		UserConsumerInfo: map[string]string{},
		Properties: map[string]string{
			"PROP_NAMESERVER_ADDR":       strings.Join(c.cfg.cluster.nameServers, ";"),
			"PROP_CONSUMEORDERLY":        strconv.FormatBool(c.cfg.fifo),
			"PROP_CONSUME_TYPE":          string(protocol.ConsumePop),
			"PROP_CLIENT_VERSION":        protocol.VersionName(protocol.CurrentVersion),
			protocol.PropConsumerStarted: strconv.FormatInt(c.startedAt.UnixMilli(), 10),
		},
	}
	info.SubscriptionSet = append(info.SubscriptionSet, c.subscription)
	return info
}
