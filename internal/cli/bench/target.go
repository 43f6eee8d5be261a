// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package bench

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"time"

	"github.com/goddard-mq/goddard/internal/routing/route"
	"github.com/goddard-mq/goddard/internal/routing/tunnel"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/transport/response"
	"github.com/goddard-mq/goddard/internal/transport/tlsconfig"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/javajson"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

const callTimeout = 10 * time.Second // for requests about brokers and topics

// brokerQueues is a broker with the number of queues that the topic has on it.
type brokerQueues struct {
	addr   string
	queues int // queue ids are 0 to queues-1
}

// finder finds the brokers of the topic, and creates the topic if necessary.
type finder struct {
	target *Target
	client *tunnel.Client
}

// newFinder creates a finder, and makes t connect to brokers in the same way as the finder does.
func newFinder(t *Target) *finder {
	given, _ := route.ParseAddresses(t.NameServers...) // find reports the error
	dial := t.network
	if dial == nil {
		dial = tlsconfig.Dialer(t.TLS)
	}
	client := tunnel.NewClient(dial, clientConfig(t), func(addr string) bool { return slices.Contains(given.Fixed, addr) })
	t.connect = client.Dial
	return &finder{target: t, client: client}
}

func (f *finder) close() { _ = f.client.Close() }

func clientConfig(t *Target) remoting.Config {
	c := remoting.DefaultConfig()
	if t.Credentials.AccessKey != "" {
		c.Sign = t.Credentials.Sign
	}
	c.Language = remoting.LanguageGo
	return c
}

// find returns the brokers of the topic with the number of read or write queues. If
// write is true and the topic does not exist, find creates it on all masters.
func (f *finder) find(ctx context.Context, write bool) ([]brokerQueues, error) {
	if f.target.Broker != "" {
		return f.direct(ctx, write)
	}
	addrs, err := route.ParseAddresses(f.target.NameServers...)
	if err != nil {
		return nil, err
	}
	servers := route.NewNameServers(addrs, f.client, callTimeout)
	r, err := route.Fetch(ctx, servers, f.target.Topic)
	switch {
	case err == nil:
		return f.ofRoute(r, write)
	case protocol.CodeOf(err) != protocol.TopicNotExist:
		return nil, err
	case !write:
		return nil, fmt.Errorf("topic %s does not exist", f.target.Topic)
	}
	masters, err := f.masters(ctx, servers)
	if err != nil {
		return nil, err
	}
	var out []brokerQueues
	for _, addr := range masters {
		if err := f.create(ctx, addr); err != nil {
			return nil, err
		}
		out = append(out, brokerQueues{addr, f.target.Queues})
	}
	return out, nil
}

// direct is like find for the configured broker.
func (f *finder) direct(ctx context.Context, write bool) ([]brokerQueues, error) {
	addr := f.target.Broker
	resp, err := f.call(ctx, addr, &remoting.Command{
		Code: protocol.GetTopicConfig, Header: header.Of(&protocol.TopicHeader{Topic: f.target.Topic}),
	})
	if err != nil {
		return nil, err
	}
	if resp.Code == protocol.Success {
		var c protocol.TopicConfig
		if err := javajson.Unmarshal(resp.Body, &c); err != nil {
			return nil, fmt.Errorf("topic %s on %s: %w", f.target.Topic, addr, err)
		}
		q := brokerQueues{addr, int(c.ReadQueueNums)}
		if write {
			q.queues = int(c.WriteQueueNums)
		}
		return usable([]brokerQueues{q}, f.target.Topic)
	}
	// The topic does not exist, or the broker is older than 5.0 and does not support
	// GET_TOPIC_CONFIG. Creating an existing topic with the same settings is harmless.
	if !write && resp.Code == protocol.TopicNotExist {
		return nil, fmt.Errorf("topic %s does not exist on %s", f.target.Topic, addr)
	}
	if write {
		if err := f.create(ctx, addr); err != nil {
			return nil, err
		}
	}
	return []brokerQueues{{addr, f.target.Queues}}, nil
}

func (f *finder) ofRoute(r *protocol.TopicRouteData, write bool) ([]brokerQueues, error) {
	addrs := map[string]string{}
	for _, b := range r.BrokerDatas {
		addr := b.Master()
		if addr == "" && !write && len(b.BrokerAddrs) > 0 {
			addr = b.BrokerAddrs[slices.Min(slices.Collect(maps.Keys(b.BrokerAddrs)))]
		}
		addrs[b.BrokerName] = addr
	}
	var out []brokerQueues
	for _, q := range r.QueueDatas {
		b := brokerQueues{addrs[q.BrokerName], int(q.ReadQueueNums)}
		allowed := protocol.CanRead(q.Perm)
		if write {
			b.queues, allowed = int(q.WriteQueueNums), protocol.CanWrite(q.Perm)
		}
		if allowed && b.addr != "" {
			out = append(out, b)
		}
	}
	return usable(out, f.target.Topic)
}

func usable(all []brokerQueues, topic string) ([]brokerQueues, error) {
	all = slices.DeleteFunc(all, func(b brokerQueues) bool { return b.queues <= 0 })
	if len(all) == 0 {
		return nil, fmt.Errorf("topic %s has no usable queues", topic)
	}
	return all, nil
}

// masters returns the addresses of all masters.
func (f *finder) masters(ctx context.Context, servers *route.NameServers) ([]string, error) {
	resp, err := servers.Call(ctx, &remoting.Command{Code: protocol.GetBrokerClusterInfo})
	if err != nil {
		return nil, fmt.Errorf("list brokers: %w", err)
	}
	var info protocol.ClusterInfo
	if err := javajson.Unmarshal(resp.Body, &info); err != nil {
		return nil, fmt.Errorf("decode list of brokers: %w", err)
	}
	var out []string
	for _, name := range slices.Sorted(maps.Keys(info.BrokerAddrTable)) {
		if addr := info.BrokerAddrTable[name].Master(); addr != "" {
			out = append(out, addr)
		}
	}
	if len(out) == 0 {
		return nil, fmt.Errorf("create topic %s: no broker is registered at the name servers", f.target.Topic)
	}
	return out, nil
}

func (f *finder) create(ctx context.Context, addr string) error {
	flag := int32(0)
	resp, err := f.call(ctx, addr, &remoting.Command{
		Code: protocol.UpdateAndCreateTopic,
		Header: header.Of(&protocol.CreateTopicHeader{
			Topic: f.target.Topic, DefaultTopic: protocol.TopicDefault, ReadQueueNums: int32(f.target.Queues),
			WriteQueueNums: int32(f.target.Queues), Perm: protocol.PermReadWrite, TopicFilterType: string(protocol.SingleTag), TopicSysFlag: &flag,
		}),
	})
	if err != nil {
		return err
	}
	if err := refusal(addr, resp); err != nil {
		return fmt.Errorf("create topic %s on %s: %w", f.target.Topic, addr, err)
	}
	return nil
}

// offset returns the minimum offset of a queue, or the maximum offset if end is true.
func (f *finder) offset(ctx context.Context, addr string, queue int, end bool) (int64, error) {
	code := protocol.GetMinOffset
	if end {
		code = protocol.GetMaxOffset
	}
	resp, err := f.call(ctx, addr, &remoting.Command{
		Code: code, Header: header.Of(&protocol.QueueHeader{Topic: f.target.Topic, QueueID: int32(queue)}),
	})
	if err == nil {
		err = refusal(addr, resp)
	}
	if err != nil {
		return 0, fmt.Errorf("offset of queue %d on %s: %w", queue, addr, err)
	}
	n, err := strconv.ParseInt(resp.Fields.Text("offset"), 10, 64)
	if err != nil {
		return 0, fmt.Errorf("offset of queue %d on %s: %w", queue, addr, err)
	}
	return n, nil
}

// refusal returns the error in the response to a request that all brokers support.
func refusal(addr string, resp *remoting.Command) error {
	switch resp.Code {
	case protocol.Success:
		return nil
	case protocol.RequestCodeNotSupported:
		return fmt.Errorf("%s is a name server, not a broker", addr)
	}
	return response.Error(resp)
}

func (f *finder) call(ctx context.Context, addr string, req *remoting.Command) (*remoting.Command, error) {
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	resp, err := f.client.Call(ctx, addr, req)
	if err != nil {
		return nil, fmt.Errorf("call broker %s: %w", addr, err)
	}
	return resp, nil
}
