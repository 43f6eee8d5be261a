// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package nameserver

import (
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/goddard-mq/goddard/internal/vsync"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// routeTable holds the live brokers, and records which brokers have the queues of each topic. It opens no sockets and
// reads no clock.
//
// One change, such as the registration of a broker, can affect a hundred thousand topics. A long change lets route
// queries run in between (see pauseLocked), so a query may see a change that is only partly applied. Two changes never
// overlap.
//
// These invariants hold between changes:
//   - Each topic has queues on at least one broker.
//   - A broker that has queues of a topic is in routeTable.brokers, and its brokerGroup.topics contains the topic.
//   - Each broker address in routeTable.brokers is also in routeTable.live.
type routeTable struct {
	// changeMu lets only one change of the table run at a time. It is locked before mu.
	changeMu vsync.Mutex
	// steps counts the calls of pauseLocked, which releases mu at every 256th call so that route queries can run.
	// changeMu guards steps.
	steps int

	// mu guards all following fields.
	mu     vsync.RWMutex
	topics map[string]*topic
	// brokers maps each broker name to its broker group.
	brokers map[string]*brokerGroup
	// clusters maps the name of each cluster to the set of its broker names.
	clusters map[string]map[string]struct{}
	live     map[brokerKey]*liveBroker
	// mapped holds the client-facing address of each broker that is behind a forwarded port. Clients connect to this
	// address, while other servers use the address that the broker has registered.
	mapped map[brokerKey]string
	// conns records which brokers have registered through which connection, so that they can be unregistered when the
	// connection closes. conns[id][broker] is true if the broker's latest registration came through the connection with
	// that id. It is false if the broker has since registered through another connection.
	conns map[uint64]map[brokerKey]bool
	// seq counts the registrations of brokers, and so gives each registration a sequence number. An unregistration
	// waits in a queue before it is applied, and the broker may register again during that wait. The broker's higher
	// sequence number then shows that the unregistration is outdated and must be skipped.
	seq uint64
	// changes is a version number for detecting outdated routes in the cache. It rises whenever a broker group changes
	// in a way that affects routes. For example, a route that was cached at version 7 is outdated if one of its groups
	// last changed at version 8 (brokerGroup.changed).
	changes uint64
	// lost remembers the queues of ordered topics in broker groups whose brokers are all down. Its key is the
	// broker name. Unlike definedQueues, it also covers brokers that do not share their metadata.
	//
	// Producers choose the queue for a sharding key from the topic's total number of queues. If that number dropped
	// during an outage, keys would move to other queues, and their messages would get out of order. So the route of an
	// ordered topic still includes the queues of a broker group that is down.
	//
	// The map is nil if the process has no controller. Without a controller, the name server cannot tell whether a
	// broker group is down for a while or was removed permanently.
	lost map[string]lostGroup
	// clashes holds the broker names that two clusters have registered.
	clashes map[string]nameClash
}

// topic contains the queues of one topic on all brokers.
type topic struct {
	// queues is sorted by broker name.
	queues []brokerQueues
	// mappings holds the queue mappings of a static topic, by broker name. Other topics have none.
	mappings map[string]*protocol.TopicQueueMappingInfo
	// encoded caches the topic's route in two encodings: standard JSON, and the JSON dialect of old RocketMQ clients.
	// The cache is cleared when topic.queues or topic.mappings changes.
	//
	// The pointers are atomic, because route queries fill the cache while they hold only the read lock of
	// routeTable.mu.
	encoded [2]atomic.Pointer[encodedRoute]
}

// brokerQueues describes a topic's queues in one broker group.
type brokerQueues struct {
	protocol.QueueData
	group *brokerGroup
	// retryGroups is the attribute protocol.AttrRetryGroups, if the name of the topic is ambiguous.
	retryGroups string
	// keysStay is true if zone mode must not change the writable queues of the topic.
	keysStay bool
}

// brokerGroup contains the brokers with the same broker name: a master and its slaves.
type brokerGroup struct {
	data protocol.BrokerData
	// topics holds the topics that have queues in this group, by name.
	topics map[string]*topic
	// ordered maps the name of each ordered topic to the number of its write queues in this broker group. The name
	// server uses it to keep these queues in the topic's route while the group has no master or is closed (see order.go).
	//
	// A producer typically chooses a queue by the hash of the sharding key, modulo the number of queues in the route.
	// If that number dropped, keys would move to other queues, and their messages could get out of order.
	ordered map[string]int32
	// drained is true if the setting brokerPermission closes the group for sends.
	drained bool
	// since is the time of the first registration under this broker name.
	since time.Time
	// touched is the time of the last registration under this broker name.
	touched time.Time
	// changed is the value of routeTable.changes when this group's routes last changed. A route that contains this
	// group is outdated if it was cached at a lower value.
	changed  uint64
	replaced replacementLog
	// prunesTopics is true if a deleted topic disappears from this group's routes by itself, when the master registers
	// without it. The field is set by the first registration that is a full list of the group's topics (see
	// routeTable.setTopicsLocked).
	prunesTopics bool
	// awaitsList is true if the group prunes topics, and the routes may have one that its next full list will lack.
	awaitsList bool
}

// brokerKey identifies one broker process.
type brokerKey struct{ cluster, addr string }

// liveBroker is the current registration of one broker process.
type liveBroker struct {
	name       string
	id         int64
	lastUpdate time.Time
	// timeout is how long the registration stays valid after lastUpdate.
	timeout       time.Duration
	version       protocol.DataVersion
	conn          uint64
	haAddr        string
	filterServers []string
	namespaces    bool // the broker has the setting enableNamespaces
	// seq is the sequence number of this registration, from routeTable.seq. It protects the registration in this race:
	//  1. The name server decides to unregister the broker, and puts that task in a queue.
	//  2. The broker registers again, and gets a higher number.
	//  3. The task runs. The higher number shows that the broker is back, so the task does not remove it.
	seq uint64
	// deletedRoutes makes a master register again after a request has deleted the route of one of its topics. The
	// master may still have the topic, and clients could not reach it without a route. The steps are:
	//  1. deleteTopic removes the route, and adds the topic's name to this set.
	//  2. While the set has entries, the name server tells the master that its registration is outdated.
	//  3. The master registers again. If it still has the topic, the topic gets its route back.
	deletedRoutes map[string]bool
}

func newRouteTable() *routeTable {
	return &routeTable{
		topics:   map[string]*topic{},
		brokers:  map[string]*brokerGroup{},
		clusters: map[string]map[string]struct{}{},
		live:     map[brokerKey]*liveBroker{},
		mapped:   map[brokerKey]string{},
		clashes:  map[string]nameClash{},
		conns:    map[uint64]map[brokerKey]bool{},
	}
}

// sizes returns the number of topics and of live broker processes.
func (t *routeTable) sizes() (topics, brokers int) {
	t.mu.RLock()
	defer t.mu.RUnlock()
	return len(t.topics), len(t.live)
}

// pauseEvery keeps a large update of the route table from blocking route queries. The update briefly releases the
// table's lock after every 256 topics, which is about every 100 microseconds.
const pauseEvery = 256

// pauseLocked releases mu for a moment at every 256th call (pauseEvery). Route queries can then run during a long
// change of the route table. Call it after each topic in a loop over many topics. The caller holds both mutexes of the
// table.
func (t *routeTable) pauseLocked() {
	t.steps++
	if t.steps%pauseEvery == 0 {
		t.mu.Unlock()
		t.mu.Lock()
	}
}

// lock locks both mutexes of the route table for a change. A long change releases mu from time to time, so that queries
// can run (pauseLocked). It keeps changeMu locked, so that no other change can begin during these pauses.
func (t *routeTable) lock() {
	t.changeMu.Lock()
	t.mu.Lock()
}

func (t *routeTable) unlock() {
	t.mu.Unlock()
	t.changeMu.Unlock()
}

// find returns the index of a broker name in p.queues, and whether it is there. If it is not, the index is the place at
// which to insert it.
func (p *topic) find(brokerName string) (int, bool) {
	return slices.BinarySearchFunc(p.queues, brokerName, func(q brokerQueues, name string) int {
		return strings.Compare(q.BrokerName, name)
	})
}

// clearEncodedLocked removes the cached routes of a topic.
func (p *topic) clearEncodedLocked() {
	for i := range p.encoded {
		p.encoded[i].Store(nil)
	}
}

// brokerChangedLocked marks all cached routes that contain the broker group g as outdated.
func (t *routeTable) brokerChangedLocked(g *brokerGroup) {
	t.changes++
	g.changed = t.changes
}

// putQueuesLocked sets the queues of a topic on a broker. The broker must be in t.brokers.
func (t *routeTable) putQueuesLocked(name string, q protocol.QueueData) {
	p := t.topics[name]
	if p == nil {
		p = new(topic)
		t.topics[name] = p
	}
	i, found := p.find(q.BrokerName)
	switch {
	case !found:
		g := t.brokers[q.BrokerName]
		p.queues = slices.Insert(p.queues, i, brokerQueues{QueueData: q, group: g})
		g.topics[name] = p
	case p.queues[i].QueueData == q:
		return
	default:
		p.queues[i].QueueData = q
	}
	p.clearEncodedLocked()
}

// removeQueuesLocked removes the queues of a topic on a broker. It removes the topic if no other broker has it.
func (t *routeTable) removeQueuesLocked(name, brokerName string) {
	p := t.topics[name]
	if p == nil {
		return
	}
	if i, found := p.find(brokerName); found {
		delete(p.queues[i].group.topics, name)
		delete(p.queues[i].group.ordered, name)
		p.queues = slices.Delete(p.queues, i, i+1)
	}
	delete(p.mappings, brokerName)
	p.clearEncodedLocked()
	if len(p.queues) == 0 {
		delete(t.topics, name)
	}
}

// setPermsLocked changes the permissions of all topics of a broker and returns the number of these topics.
func (t *routeTable) setPermsLocked(brokerName string, change func(perm int32) int32) int {
	g := t.brokers[brokerName]
	if g == nil {
		return 0
	}
	for _, p := range g.topics {
		i, _ := p.find(brokerName)
		q := &p.queues[i]
		if perm := change(q.Perm); perm != q.Perm {
			q.Perm = perm
			p.clearEncodedLocked()
		}
		t.pauseLocked()
	}
	return len(g.topics)
}

// wipeWritePerm removes the write permission from all topics of a broker, and returns the number of these topics. It
// changes only the route table, not the broker. So the change is undone when the broker registers a new version of its
// topic configuration.
func (t *routeTable) wipeWritePerm(brokerName string) int {
	t.lock()
	defer t.unlock()
	return t.setPermsLocked(brokerName, func(perm int32) int32 { return perm &^ protocol.PermWrite })
}

// addWritePerm sets the permission of all topics of a broker to read and write, and returns the number of these topics.
// As in RocketMQ, it replaces the whole permission. So a topic loses the bit "inherit", which marks it as a template
// for auto-created topics.
func (t *routeTable) addWritePerm(brokerName string) int {
	t.lock()
	defer t.unlock()
	return t.setPermsLocked(brokerName, func(int32) int32 { return protocol.PermReadWrite })
}

// deleteTopic removes a topic's queues in the given cluster from the route table. The cluster name "" means all
// clusters. If a broker still has the topic, the broker's next registration adds it again.
//
// abandoned is true if the sender of the delete request has already disconnected. Such a request may be old, and
// somebody may have created the topic again in the meantime. So deleteTopic ignores the request for each broker group
// whose master registers full lists of its topics. If the topic really is deleted, the master's next list lacks it, and
// the name server removes the queues then.
func (t *routeTable) deleteTopic(name, cluster string, abandoned bool) {
	t.lock()
	defer t.unlock()
	// t.lost keeps the queues of ordered topics in the routes while their broker group is down. Delete the topic there
	// too, unless the request is abandoned, which means that it may be outdated:
	//  1. The request waits unread, for example because this name server is paused.
	//  2. Its sender gives up and disconnects.
	//  3. Somebody creates the topic again.
	//
	// In that case, let the broker group decide. When it is back, it normally registers a full list of its topics,
	// which replaces its entries in t.lost. The code below likewise spares running groups that register such lists.
	if !abandoned {
		for _, lost := range t.lost {
			if cluster == "" || cluster == lost.cluster {
				delete(lost.queues, name)
			}
		}
	}
	p := t.topics[name]
	if p == nil {
		return
	}
	p.clearEncodedLocked()
	for _, q := range slices.Clone(p.queues) {
		g := t.brokers[q.BrokerName]
		_, inCluster := t.clusters[cluster][q.BrokerName]
		// Skip the broker groups of other clusters.
		//
		// If the request may be old (abandoned), also skip a broker group that registers full lists of its topics
		// (prunesTopics). Its next list will show whether the topic still exists. Other broker groups, such as Java
		// brokers with default settings, must not be skipped: their registrations do not remove a topic from the
		// routes.
		if cluster != "" && !inCluster {
			continue
		}
		if abandoned && g.prunesTopics {
			g.awaitsList = true
			continue
		}
		t.removeQueuesLocked(name, q.BrokerName)
		if master := t.live[brokerKey{g.data.Cluster, g.data.Master()}]; master != nil {
			master.deletedRoutes[name] = true
		}
	}
}

// registerTopic sets the queues of a topic in the route table. Each entry of the given list describes the topic's
// queues on one broker.
//
// registerTopic stops at the first broker in the list that is not registered, as RocketMQ's name server does. For
// example, the list is A, B, C, and B is not registered:
//   - If the topic is new, it is not created.
//   - If the topic exists, only its queues on A are updated.
func (t *routeTable) registerTopic(name string, queues []protocol.QueueData) {
	t.lock()
	defer t.unlock()
	known := slices.IndexFunc(queues, func(q protocol.QueueData) bool { return t.brokers[q.BrokerName] == nil })
	if known < 0 {
		known = len(queues)
	} else if t.topics[name] == nil {
		return
	}
	for _, q := range queues[:known] {
		t.putQueuesLocked(name, q)
		g := t.brokers[q.BrokerName]
		g.awaitsList = g.prunesTopics
	}
}
