// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package backend

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"hash/crc32"
	"maps"
	"net"
	"slices"
	"strconv"
	"sync/atomic"
	"time"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/parallel"
	"github.com/goddard-mq/goddard/internal/routing/lookup"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/transport/response"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Ages of cached values.
const (
	JustNow = 20 * time.Millisecond // for calls that must see a change that was made before them
	Recent  = 10 * time.Second      // for calls with messages
)

const (
	// Parallel is the number of requests to brokers that one call sends at the same time.
	Parallel = 32
	// Timeout limits one request to a broker, unless the request is meant to wait.
	Timeout = 10 * time.Second
	// masterCheck is the interval at which a call that waits for a master checks whether it has been replaced.
	masterCheck = time.Second
)

// Node is a Kafka endpoint, which clients call a broker.
type Node struct {
	ID   int32
	Host string
	Port int32
}

// NodeAt returns the endpoint that advertises HOST:PORT. Its id depends only on that address, so all servers agree on it
// without storing it, and servers behind one load balancer are one node.
func NodeAt(addr string) (Node, error) {
	host, port, err := net.SplitHostPort(addr)
	if err != nil {
		return Node{}, err
	}
	number, err := strconv.ParseUint(port, 10, 16)
	// Java's client derives the ids of further connections from math.MaxInt32 minus the id, so the id stays below half of that.
	return Node{ID: int32(crc32.ChecksumIEEE([]byte(addr)) >> 2), Host: host, Port: int32(number)}, err
}

// Cluster finds the masters, the topics and the other endpoints of the cluster. It is safe for concurrent use.
type Cluster struct {
	Admin *admin.Conn // sends requests as a server of the cluster
	Self  Node

	nameServers func() []string
	brokers     *lookup.Cache[struct{}, *protocol.ClusterInfo]
	endpoints   *lookup.Cache[string, Node] // by the address of a broker; the zero value if its server has no endpoint
	topics      *lookup.Cache[string, *Topic]
	lastNodes   atomic.Pointer[Nodes]
}

// NewCluster returns a Cluster. nameServers returns the current name servers. For start, see lookup.Config.
func NewCluster(a *admin.Conn, self Node, nameServers func() []string, start func(func(context.Context)) bool) *Cluster {
	c := &Cluster{Admin: a, Self: self, nameServers: nameServers}
	c.brokers = lookup.New(lookup.Config{Start: start, RefreshAfter: masterCheck / 2, Timeout: Timeout}, c.fetchBrokers)
	c.endpoints = lookup.New(lookup.Config{Start: start, RefreshAfter: time.Second, Timeout: time.Second}, c.fetchEndpoint)
	c.topics = lookup.New(lookup.Config{Start: start, RefreshAfter: Recent / 3, Timeout: Timeout}, c.fetchTopic)
	c.lastNodes.Store(&Nodes{All: []Node{self}})
	return c
}

// ForgetUnused removes what no call has needed for some minutes.
func (c *Cluster) ForgetUnused(now time.Time) {
	c.endpoints.ForgetUnused(now)
	c.topics.ForgetUnused(now)
}

// FollowNameServers makes Admin use the name servers that the brokers of this process use now.
func (c *Cluster) FollowNameServers() {
	if addrs := c.nameServers(); len(addrs) > 0 {
		c.Admin.SetNameServers(addrs)
	}
}

func (c *Cluster) fetchBrokers(ctx context.Context, _ struct{}) (*protocol.ClusterInfo, error) {
	c.FollowNameServers()
	return c.Admin.Clusters(ctx)
}

// Brokers returns the broker groups, from an answer of a name server that is not older than maxAge. The caller must not
// change the result.
func (c *Cluster) Brokers(ctx context.Context, maxAge time.Duration) (*protocol.ClusterInfo, error) {
	return c.brokers.Get(ctx, struct{}{}, maxAge)
}

func masterIn(info *protocol.ClusterInfo, group string) string {
	if b := info.BrokerAddrTable[group]; b != nil {
		return b.Master()
	}
	return ""
}

// errReplaced ends a request to a master that may hang.
var errReplaced = errors.New("the master has not answered, and another broker has replaced it")

// ErrUnanswered is wrapped by the error for a request that a master may have got, and has not answered.
var ErrUnanswered = errors.New("no response")

// Ask sends a request to the master of a broker group. Any response but SUCCESS is returned with a *protocol.Error. Only
// ctx limits the wait, but it also ends when another broker becomes the master.
func (c *Cluster) Ask(ctx context.Context, group string, req *remoting.Command) (*remoting.Command, error) {
	info, err := c.Brokers(ctx, 2*masterCheck)
	if err == nil && masterIn(info, group) == "" {
		info, err = c.Brokers(ctx, JustNow)
	}
	if err != nil {
		return nil, err
	}
	addr := masterIn(info, group)
	if addr == "" {
		return nil, fmt.Errorf("broker group %s has no master", group)
	}
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	defer time.AfterFunc(masterCheck, func() { c.watchMaster(ctx, group, addr, cancel) }).Stop()
	resp, err := c.Admin.CallUntilDone(ctx, addr, req)
	_, unconnected := errors.AsType[*remoting.ConnectError](err)
	switch {
	case err == nil:
		err = response.Error(resp)
	case !unconnected && !errors.Is(err, remoting.ErrNotSent):
		err = fmt.Errorf("%w: %w", ErrUnanswered, cmp.Or(context.Cause(ctx), err))
	}
	if err != nil {
		return resp, fmt.Errorf("broker group %s: %w", group, err)
	}
	return resp, nil
}

// watchMaster cancels a request once another broker is the master. A former master that works has answered by then.
func (c *Cluster) watchMaster(ctx context.Context, group, addr string, cancel context.CancelCauseFunc) {
	for replaced := false; ; {
		if info, err := c.Brokers(ctx, masterCheck/2); err == nil {
			now := masterIn(info, group)
			replaced = now != "" && now != addr
		}
		select {
		case <-ctx.Done():
			return
		case <-time.After(masterCheck / 2):
		}
		if replaced {
			cancel(errReplaced)
		}
	}
}

func (c *Cluster) fetchEndpoint(ctx context.Context, broker string) (Node, error) {
	var identity protocol.ServerIdentity
	resp, err := c.Admin.Ask(ctx, broker, &remoting.Command{Code: protocol.GetServerIdentity})
	if err != nil || header.Decode(resp.Fields, &identity) != nil || identity.Kafka == "" {
		return Node{}, nil // Clients are not sent to a server that does not answer.
	}
	return NodeAt(identity.Kafka)
}

// Nodes holds the endpoints of the cluster.
type Nodes struct {
	All     []Node // is sorted by id, and includes this endpoint
	leaders map[string]Node
}

// Leader returns the endpoint that clients should use for the queues of a broker group. Any endpoint serves them, but
// that on the server of the master saves a trip over the network. ok is false if the group has no master.
func (n *Nodes) Leader(group string) (leader Node, ok bool) {
	leader, ok = n.leaders[group]
	return leader, ok
}

// Nodes returns the endpoints on the servers that have a broker. With an error, it returns those that it has found last,
// or only this one. A client that forgot the others could not leave a server that is cut off.
func (c *Cluster) Nodes(ctx context.Context) (*Nodes, error) {
	info, err := c.Brokers(ctx, JustNow)
	if err != nil {
		return c.lastNodes.Load(), err
	}
	var addrs []string
	for _, b := range info.BrokerAddrTable {
		if b != nil {
			addrs = slices.AppendSeq(addrs, maps.Values(b.BrokerAddrs))
		}
	}
	found := make([]Node, len(addrs))
	parallel.Each(Parallel, addrs, func(i int, addr string) {
		found[i], _ = c.endpoints.Get(ctx, addr, Recent) // After an error, the server counts as one without an endpoint.
	})
	nodes := &Nodes{leaders: map[string]Node{}}
	nodes.All = slices.DeleteFunc(append(slices.Clone(found), c.Self), func(n Node) bool { return n == Node{} })
	slices.SortFunc(nodes.All, func(a, b Node) int { return int(a.ID - b.ID) })
	nodes.All = slices.Compact(nodes.All)
	for group := range info.BrokerAddrTable {
		i := slices.Index(addrs, masterIn(info, group))
		switch {
		case i < 0:
		case found[i] != Node{}:
			nodes.leaders[group] = found[i]
		default: // All endpoints make the same choice, so that clients do not move back and forth.
			nodes.leaders[group] = nodes.All[crc32.ChecksumIEEE([]byte(group))%uint32(len(nodes.All))]
		}
	}
	c.lastNodes.Store(nodes)
	return nodes, nil
}
