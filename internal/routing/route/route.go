// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package route

import (
	"cmp"
	"maps"
	"slices"

	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Route is the route of one topic. It is immutable.
type Route struct {
	Topic string
	// Brokers holds the brokers that have the topic, sorted by name.
	Brokers []Broker
	// Write holds the writable queues, sorted: those of brokers with a master and write permission,
	// or, for an ordered topic, exactly the configured ones.
	Write []protocol.MessageQueue
	// Read holds the readable queues, sorted.
	Read []protocol.MessageQueue
	// Omitted is the number of queues missing in Read and Write because the topic has more than
	// protocol.MaxQueues.
	Omitted int
	// Ordered reports whether the writable queues are fixed at the name server (RocketMQ:
	// ORDER_TOPIC_CONFIG).
	Ordered bool
	// Template reports whether the topic does not exist yet. The route then describes the topic
	// that the first message creates (RocketMQ: createTopicKey).
	Template bool
	// Dedup reports whether the topic has a deduplication window, and DedupByKey whether keys identify its messages.
	Dedup, DedupByKey bool
	// Homes holds, with Dedup, the groups among which messages are divided: those that can be written, or may be when they have a
	// master again.
	Homes []string
	// First is protocol.TopicRouteData.FirstQueues.
	First int32
}

// Broker is a broker group: a master and its slaves, which share a name.
type Broker struct {
	Cluster, Name string
	Addrs         map[int64]string // by broker id; 0 is the master
}

// Master returns the address of the master, or "" if there is none.
func (b Broker) Master() string { return b.Addrs[protocol.MasterID] }

// Addr returns the address of the broker with the given id. If there is none it returns the address
// of the master, else that of the smallest id, else "".
func (b Broker) Addr(id int64) string {
	if addr := b.Addrs[id]; addr != "" {
		return addr
	}
	if addr := b.Master(); addr != "" {
		return addr
	}
	if len(b.Addrs) == 0 {
		return ""
	}
	return b.Addrs[slices.Min(slices.Collect(maps.Keys(b.Addrs)))]
}

func (b Broker) equal(o Broker) bool {
	return b.Cluster == o.Cluster && b.Name == o.Name && maps.Equal(b.Addrs, o.Addrs)
}

// New returns the route of topic from a name server's response.
func New(topic string, data *protocol.TopicRouteData) *Route {
	r := &Route{Topic: topic, Ordered: data.OrderTopicConf != "", First: data.FirstQueues()}
	for _, b := range data.BrokerDatas {
		r.Brokers = append(r.Brokers, Broker{Cluster: b.Cluster, Name: b.BrokerName, Addrs: maps.Clone(b.BrokerAddrs)})
	}
	slices.SortFunc(r.Brokers, func(a, b Broker) int { return cmp.Compare(a.Name, b.Name) })
	limited := protocol.TopicRouteData{QueueDatas: slices.Clone(data.QueueDatas)}
	r.Omitted = limited.LimitQueues()
	for _, q := range limited.QueueDatas {
		if protocol.CanRead(q.Perm) {
			r.Read = appendQueues(r.Read, topic, q.BrokerName, q.ReadQueueNums)
		}
		if b, ok := r.Broker(q.BrokerName); ok && b.Master() != "" && protocol.CanWrite(q.Perm) && !r.Ordered {
			r.Write = appendQueues(r.Write, topic, q.BrokerName, q.WriteQueueNums)
		}
	}
	r.setHomes(limited.QueueDatas)
	if r.Ordered {
		ordered := protocol.TopicRouteData{QueueDatas: protocol.ParseOrderConf(data.OrderTopicConf)}
		r.Omitted += ordered.LimitQueues()
		for _, q := range ordered.QueueDatas {
			r.Write = appendQueues(r.Write, topic, q.BrokerName, q.WriteQueueNums)
		}
	}
	slices.SortFunc(r.Read, protocol.MessageQueue.Compare)
	slices.SortFunc(r.Write, protocol.MessageQueue.Compare)
	return r
}

func (r *Route) setHomes(queues []protocol.QueueData) {
	for _, q := range queues {
		r.Dedup = r.Dedup || q.TopicSysFlag&protocol.RouteFlagDedup != 0
		r.DedupByKey = r.DedupByKey || q.TopicSysFlag&protocol.RouteFlagDedupByKey != 0
	}
	for _, q := range queues {
		// A name server can remove the permission of a group without a master.
		if b, ok := r.Broker(q.BrokerName); ok && r.Dedup && q.WriteQueueNums > 0 && (protocol.CanWrite(q.Perm) || b.Master() == "") {
			r.Homes = append(r.Homes, q.BrokerName)
		}
	}
	slices.Sort(r.Homes)
}

func appendQueues(queues []protocol.MessageQueue, topic, broker string, n int32) []protocol.MessageQueue {
	for id := range n {
		queues = append(queues, protocol.MessageQueue{Topic: topic, BrokerName: broker, QueueID: id})
	}
	return queues
}

// Broker returns the broker group with the given name, if it has the topic.
func (r *Route) Broker(name string) (Broker, bool) {
	for _, b := range r.Brokers {
		if b.Name == name {
			return b, true
		}
	}
	return Broker{}, false
}

// LacksMaster reports whether a broker group of the topic has no master, so that its queues cannot be written.
func (r *Route) LacksMaster() bool {
	return slices.ContainsFunc(r.Brokers, func(b Broker) bool { return b.Master() == "" })
}

// Equal reports whether both routes have the same brokers and queues.
func (r *Route) Equal(o *Route) bool {
	if r == nil || o == nil {
		return r == o
	}
	return r.Topic == o.Topic && r.Ordered == o.Ordered && r.Template == o.Template && r.Dedup == o.Dedup && r.DedupByKey == o.DedupByKey &&
		slices.Equal(r.Homes, o.Homes) && slices.Equal(r.Write, o.Write) && slices.Equal(r.Read, o.Read) &&
		slices.EqualFunc(r.Brokers, o.Brokers, Broker.equal)
}

// asTemplate returns the route that topic will have when it is created from the template topic: at
// each broker as many queues as the template has for reading, at most n.
func asTemplate(topic string, template *protocol.TopicRouteData, n int32) *Route {
	data := *template
	data.OrderTopicConf = ""
	data.QueueDatas = slices.Clone(template.QueueDatas)
	for i := range data.QueueDatas {
		q := &data.QueueDatas[i]
		q.ReadQueueNums = min(n, q.ReadQueueNums)
		q.WriteQueueNums, q.TopicSysFlag = q.ReadQueueNums, 0
	}
	r := New(topic, &data)
	r.Template = true
	return r
}
