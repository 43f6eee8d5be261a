// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package proxy

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"time"

	pb "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"

	"github.com/goddard-mq/goddard/internal/access/namespace"
	"github.com/goddard-mq/goddard/internal/access/router"
	"github.com/goddard-mq/goddard/internal/routing/lookup"
	"github.com/goddard-mq/goddard/internal/routing/route"
	"github.com/goddard-mq/goddard/internal/sleep"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/javajson"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// cluster finds the brokers of topics, and the settings of topics and groups.
type cluster struct {
	client      *remoting.Client
	bulk        bulk
	nameServers func() *route.NameServers
	local       func(name string) Broker
	localLimits func() (MessageLimits, bool)
	stopping    context.Context // see tasks.polling
	masters     masters

	routes     *lookup.Cache[string, *topicRoute]
	types      *lookup.Cache[string, acceptedTypes]
	attributes *lookup.Cache[string, map[string]string]
	groups     *lookup.Cache[groupKey, *protocol.SubscriptionGroupConfig]
	limits     *lookup.Cache[string, MessageLimits] // by topic
	profiles   *lookup.Cache[string, brokerProfile] // by address
	homes      route.Homes

	localNamespaces func() namespace.Mode
	namespaces      *lookup.Cache[struct{}, bool] // the setting enableNamespaces of the brokers in other processes
	bindings        *lookup.Cache[bindingQuery, *protocol.Error]
}

// groupKey names a group, and the topic whose brokers are asked for its settings. Without a topic, all brokers are asked.
type groupKey struct{ group, topic string }

// lookupTimeout limits the request to one server for a route or settings. The next server is asked then.
const lookupTimeout = time.Second

func newCluster(nameServers route.Addresses, d Deps, t *tasks, requests remoting.Handler, log *slog.Logger) *cluster {
	wire := remoting.DefaultConfig()
	wire.Logger, wire.Serializer = log, remoting.Binary
	wire.Sign = router.Signer(d.Guard.Credentials())
	c := &cluster{client: remoting.NewClient(requests, d.Dial, wire), local: d.Local, localLimits: d.LocalLimits, stopping: t.polling}
	c.masters.wake = make(chan struct{}, 1)
	c.masters.byAddr = map[string]*masterCalls{}
	c.bulk.client = remoting.NewClient(nil, d.Dial, wire)
	servers := route.NewNameServers(nameServers, route.AsServer(c.client), 2*lookupTimeout)
	c.nameServers = func() *route.NameServers {
		if d.NameServers != nil {
			servers.SetAddresses(d.NameServers())
		}
		if d.OwnNameServer != nil {
			servers.Prefer(d.OwnNameServer())
		}
		return servers
	}
	c.routes, c.types, c.groups = newCache(t, c.fetchRoute), newCache(t, c.fetchTypes), newCache(t, c.fetchGroup)
	c.attributes = newCache(t, c.fetchAttributes)
	c.localNamespaces = d.LocalNamespaces
	c.namespaces = newCache(t, c.fetchNamespaces)
	c.bindings = newCache(t, c.fetchBinding)
	c.limits, c.profiles = newCache(t, c.fetchLimits), newCache(t, c.fetchProfile)
	return c
}

func (c *cluster) close() error { return errors.Join(c.client.Close(), c.bulk.client.Close()) }

func (c *cluster) forgetUnused(now time.Time) {
	c.routes.ForgetUnused(now)
	c.types.ForgetUnused(now)
	c.attributes.ForgetUnused(now)
	c.groups.ForgetUnused(now)
	c.limits.ForgetUnused(now)
	c.profiles.ForgetUnused(now)
	c.bindings.ForgetUnused(now)
}

func (c *cluster) remoteAt(name, addr string) *remote {
	if addr == "" {
		return nil
	}
	return &remote{client: c.client, bulk: &c.bulk, stopping: c.stopping, name: name, addr: addr}
}

func (c *cluster) fetchRoute(ctx context.Context, topic string) (*topicRoute, error) {
	data, err := route.Fetch(ctx, c.nameServers(), topic)
	if protocol.CodeOf(err) == protocol.TopicNotExist {
		return nil, protocol.Errorf(protocol.TopicNotExist, "topic %s does not exist: 'goddard topic create %[1]s' creates it", topic)
	}
	if err != nil {
		return nil, err
	}
	r := newTopicRoute(data, func(name, addr string) *remote {
		master := c.remoteAt(name, addr)
		if master != nil {
			master.topic = topic
			master.calls = c.masters.at(addr)
		}
		return master
	})
	if slices.ContainsFunc(data.QueueDatas, func(q protocol.QueueData) bool { return q.TopicSysFlag&protocol.RouteFlagDedup != 0 }) {
		r.dedup = route.New(topic, data)
	}
	return r, nil
}

func (c *cluster) fetchTypes(ctx context.Context, topic string) (acceptedTypes, error) {
	if protocol.IsRetryTopic(topic) || protocol.IsDeadLetterTopic(topic) {
		return anyType, nil
	}
	attributes, err := c.fetchAttributes(ctx, topic)
	if err != nil {
		return nil, err
	}
	return typesOf(attributes["message.type"]), nil
}

func (c *cluster) fetchAttributes(ctx context.Context, topic string) (map[string]string, error) {
	brokers, err := c.brokersOf(ctx, topic)
	if err != nil {
		return nil, err
	}
	var config protocol.TopicConfig
	if err := askFirst(ctx, brokers, protocol.GetTopicConfig, protocol.TopicHeader{Topic: topic}, &config); err != nil {
		return nil, err
	}
	return config.Attributes, nil
}

// isFIFO reports whether a topic is known to have message.type=FIFO.
func (c *cluster) isFIFO(ctx context.Context, topic string) bool {
	types, _ := c.types.Get(ctx, topic, recent) // The brokers keep the order also if this fails.
	return slices.Equal(types, acceptedTypes{pb.MessageType_FIFO})
}

// fetchGroup returns the settings that a group will get if it does not exist yet: its first receive creates it.
func (c *cluster) fetchGroup(ctx context.Context, key groupKey) (*protocol.SubscriptionGroupConfig, error) {
	brokers, err := c.brokersOf(ctx, key.topic)
	if protocol.CodeOf(err) == protocol.TopicNotExist {
		brokers, err = c.brokersOf(ctx, "")
	}
	if err != nil {
		return nil, err
	}
	config := protocol.NewSubscriptionGroupConfig(key.group)
	err = askFirst(ctx, brokers, protocol.GetSubscriptionGroupConfig, protocol.GroupHeader{Group: key.group}, config)
	if protocol.CodeOf(err) == protocol.SubscriptionGroupNotExist {
		err = nil
		if key.topic != "" && c.isFIFO(ctx, key.topic) {
			config.SetOrderByKey()
		}
	}
	return config, err
}

// brokersOf returns the brokers of a topic, or of the cluster if topic is "". Masters come first.
func (c *cluster) brokersOf(ctx context.Context, topic string) ([]*remote, error) {
	var groups []protocol.BrokerData
	if topic != "" {
		r, err := c.routes.Get(ctx, topic, refreshAfter)
		if err != nil {
			return nil, err
		}
		groups = r.brokers
	} else {
		resp, err := c.nameServers().Call(ctx, &remoting.Command{Code: protocol.GetBrokerClusterInfo})
		if err != nil {
			return nil, err
		}
		if resp.Code != protocol.Success {
			return nil, protocol.Errorf(resp.Code, "list the brokers: %s", resp.Remark)
		}
		var info protocol.ClusterInfo
		if err := javajson.Unmarshal(resp.Body, &info); err != nil {
			return nil, fmt.Errorf("decode the list of brokers: %w", err)
		}
		for _, name := range slices.Sorted(maps.Keys(info.BrokerAddrTable)) {
			if b := info.BrokerAddrTable[name]; b != nil {
				groups = append(groups, *b)
			}
		}
	}
	var masters, slaves []*remote
	for _, g := range groups {
		for id, addr := range g.BrokerAddrs {
			if b := c.remoteAt(g.BrokerName, addr); b != nil && id == protocol.MasterID {
				masters = append(masters, b)
			} else if b != nil {
				slaves = append(slaves, b)
			}
		}
	}
	return append(masters, slaves...), nil
}

// askFirst asks one broker after the other for settings, until one has them. A broker's refusal is the better error than a failed
// connection. The last broker has all the time that is left, because no other could answer instead.
func askFirst(ctx context.Context, brokers []*remote, code int32, fields, answer any) error {
	failure, refused := errors.New("no broker is registered at the name server"), false
	for i, b := range brokers {
		timeout := lookupTimeout
		if i == len(brokers)-1 {
			timeout = brokerTimeout
		}
		one, cancel := context.WithTimeout(ctx, timeout)
		err := b.askJSON(one, code, fields, answer)
		cancel()
		if err == nil {
			return nil
		}
		if !refused {
			failure, refused = err, protocol.CodeOf(err) != protocol.SystemError && !repeatable(err)
		}
	}
	return failure
}

// retryPause is the time between two attempts to reach a master.
const retryPause = 50 * time.Millisecond

// withRoute calls try with the route of a topic. While its error is repeatable, try is called again with a newer route, so
// that a call survives the election of a master.
func (c *cluster) withRoute(ctx context.Context, topic string, try func(*topicRoute) error) error {
	var giveUp time.Time
	for maxAge := recent; ; maxAge = retryPause {
		r, err := c.routes.Get(ctx, topic, maxAge)
		if err != nil {
			return err
		}
		if err = try(r); err == nil || !repeatable(err) {
			return err
		}
		if giveUp.IsZero() {
			giveUp = time.Now().Add(brokerTimeout)
			if deadline, ok := ctx.Deadline(); ok && deadline.Before(giveUp) {
				giveUp = deadline
			}
			continue
		}
		if time.Until(giveUp) < 4*retryPause || c.stopping.Err() != nil || !sleep.For(ctx, retryPause) {
			return err
		}
	}
}

// errUnknownBroker is returned for a broker name that is not in the route of the topic.
var errUnknownBroker = &refusal{pb.Code_BAD_REQUEST, "the topic has no queues on this broker: query the route again"}

// withBroker calls try with the master of a broker group of a topic, as withRoute does.
func (c *cluster) withBroker(ctx context.Context, topic, name string, try func(Broker) error) error {
	return c.withRoute(ctx, topic, func(r *topicRoute) error {
		b, err := c.master(ctx, r, topic, name)
		if err != nil {
			return err
		}
		return try(b)
	})
}

// withRemote is withBroker for requests that are not part of Broker.
func (c *cluster) withRemote(ctx context.Context, topic, name string, try func(*remote) error) error {
	return c.withRoute(ctx, topic, func(r *topicRoute) error {
		b, err := c.remoteMaster(ctx, r, topic, name)
		if err != nil {
			return err
		}
		return try(b)
	})
}

// master returns the master of a broker group, in-process if possible.
func (c *cluster) master(ctx context.Context, r *topicRoute, topic, name string) (Broker, error) {
	if c.local != nil {
		if b := c.local(name); b != nil {
			return b, nil
		}
	}
	return c.remoteMaster(ctx, r, topic, name)
}

func (c *cluster) remoteMaster(ctx context.Context, r *topicRoute, topic, name string) (b *remote, err error) {
	if r.group(name) == nil { // the name may come from a newer route
		if r, err = c.routes.Get(ctx, topic, justNow); err != nil {
			return nil, err
		}
	}
	switch g := r.group(name); {
	case g == nil:
		return nil, errUnknownBroker
	case g.master == nil:
		return nil, fmt.Errorf("%w: broker group %s has no master", remoting.ErrNotSent, name)
	default:
		return g.master, nil
	}
}
