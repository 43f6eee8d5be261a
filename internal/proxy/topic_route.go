// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package proxy

import (
	"cmp"
	"math/rand/v2"
	"slices"

	pb "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"

	"github.com/goddard-mq/goddard/internal/routing/route"
	"github.com/goddard-mq/goddard/internal/wire/message"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// topicRoute holds the broker groups of a topic.
type topicRoute struct {
	groups  []brokerGroup // sorted by name
	brokers []protocol.BrokerData
	turns   queueTurns
	first   int32        // is protocol.TopicRouteData.FirstQueues
	dedup   *route.Route // the same route, if the topic has a deduplication window
}

// brokerGroup is the part of a topic on one master and its slaves.
type brokerGroup struct {
	name        string
	read, write int32   // numbers of queues that may be read and written
	master      *remote // nil: there is none now
	closed      bool    // its queues for writing only keep their keys
}

func newTopicRoute(data *protocol.TopicRouteData, remoteAt func(name, addr string) *remote) *topicRoute {
	data.LimitQueues()
	r := &topicRoute{brokers: data.BrokerDatas, first: data.FirstQueues()}
	r.turns.turn = rand.Uint32()
	slices.SortFunc(r.brokers, func(a, b protocol.BrokerData) int { return cmp.Compare(a.BrokerName, b.BrokerName) })
	for _, b := range r.brokers {
		g := brokerGroup{name: b.BrokerName, master: remoteAt(b.BrokerName, b.Master())}
		for _, q := range data.QueueDatas {
			if q.BrokerName == g.name && protocol.CanRead(q.Perm) {
				g.read = max(q.ReadQueueNums, 0)
			}
			if q.BrokerName == g.name && protocol.CanWrite(q.Perm) {
				g.write = max(q.WriteQueueNums, 0)
			}
		}
		r.groups = append(r.groups, g)
	}
	// The keys of an ordered topic also stay with a group that has no broker now, or is closed.
	ordered := protocol.TopicRouteData{QueueDatas: protocol.ParseOrderConf(data.OrderTopicConf)}
	ordered.LimitQueues()
	for _, q := range ordered.QueueDatas {
		if g := r.group(q.BrokerName); g == nil {
			r.groups = append(r.groups, brokerGroup{name: q.BrokerName, write: max(q.WriteQueueNums, 0)})
		} else if g.master == nil || g.write == 0 {
			g.write = max(q.WriteQueueNums, 0)
			g.closed = g.master != nil
		}
	}
	slices.SortFunc(r.groups, func(a, b brokerGroup) int { return cmp.Compare(a.name, b.name) })
	return r
}

// group returns the broker group with a name, or nil.
func (r *topicRoute) group(name string) *brokerGroup {
	for i := range r.groups {
		if r.groups[i].name == name {
			return &r.groups[i]
		}
	}
	return nil
}

var errNotWritable = &refusal{pb.Code_FORBIDDEN, "no writable queue"}

// queueAt returns one of the writable queues of the usable groups. choose gets their number, and returns an index.
func (r *topicRoute) queueAt(usable func(*brokerGroup) bool, choose func(queues int32) int32) (broker string, id int32, ok bool) {
	var queues int32
	for i := range r.groups {
		if g := &r.groups[i]; usable(g) {
			queues += g.write
		}
	}
	if queues == 0 {
		return "", 0, false
	}
	id = choose(queues)
	for i := 0; ; i++ {
		switch g := &r.groups[i]; {
		case !usable(g):
		case id < g.write:
			return g.name, id, true
		default:
			id -= g.write
		}
	}
}

func everyGroup(*brokerGroup) bool { return true }

// nextQueue returns the writable queues in turn. If possible, it leaves out groups that are closed or lack a master, and those in failed.
func (r *topicRoute) nextQueue(failed []string) (broker string, id int32, ok bool) {
	takesSends := func(g *brokerGroup) bool { return g.master != nil && !g.closed && !slices.Contains(failed, g.name) }
	if broker, id, ok = r.queueAt(takesSends, r.turns.next); ok {
		return broker, id, true
	}
	return r.queueAt(everyGroup, r.turns.next)
}

// queueOfKey returns the queue for a message group or a lite topic. A group without a master keeps its keys, and so their order.
func (r *topicRoute) queueOfKey(key string) (broker string, id int32, ok bool) {
	return r.queueAt(everyGroup, func(queues int32) int32 { return message.GrownBucketOfKey(key, r.first, queues) })
}
