// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package nameserver

import (
	"maps"
	"slices"
	"time"

	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Time without a heartbeat or registration after which a registration expires.
const (
	defaultTimeout = 120 * time.Second
	maxTimeout     = 10 * 365 * 24 * time.Hour // limit for the timeout that a broker requests, to avoid an overflow
)

// registration contains the data of a broker's registration request.
type registration struct {
	cluster string
	name    string
	addr    string
	id      int64
	haAddr  string
	mapped  string // address for clients; "": addr
	zone    string
	acting  *bool         // whether a slave may become acting master; nil: the broker does not support it
	timeout time.Duration // 0: defaultTimeout
	body    *protocol.RegisterBrokerBody
	conn    uint64 // id of the connection
	after   *int64 // see protocol.RegisterBrokerRequest

	namespaces bool // the broker has the setting enableNamespaces
}

// registerResult describes the effect of a registration.
type registerResult struct {
	stale         bool   // ignored: another broker with a newer state has the id; the response is SUCCESS all the same
	continued     bool   // see protocol.RegisterBrokerResponse
	isNew         bool   // the address had no registration before
	masterAddr    string // for a slave whose master is live
	haAddr        string
	minID         *minIDChange // nil if the smallest id of the broker name is the same as before
	topicsChanged bool         // since the last registration
	replaced      []replacement
	report        int // number of replacements to log now, including earlier ones that were not logged
}

// replacement is a live registration that another one replaced. A broker that moves to another address causes one replacement.
// Two brokers with the same name and id, or with the same address, cause one at each registration.
type replacement struct {
	name string
	id   int64
	addr string
}

// differs returns which property differs between the two registrations: name, address or id.
func (old *replacement) differs(r *registration) string {
	switch {
	case old.name != r.name:
		return "name"
	case old.addr != r.addr:
		return "address"
	default:
		return "id"
	}
}

// replacementLog limits how often replacements under one broker name are logged.
type replacementLog struct {
	count    int       // since the last log line
	reported time.Time // time of the last log line
}

const reportEvery = time.Minute

// maxIDs is the maximum number of brokers with one name: a master and its slaves. Routes list all of them.
const maxIDs = 1000

// maxBrokersPerConn is the maximum number of brokers that can register through one connection. Several brokers share a
// connection if they run in one JVM (BrokerContainer). Without a limit one client could fill the table with fake brokers.
const maxBrokersPerConn = 100

// maxWithoutAddress is the maximum number of broker names without an address that remain after refused registrations.
const maxWithoutAddress = 100

// withoutAddressLocked returns the number of broker names without an address.
func (t *routeTable) withoutAddressLocked() int {
	n := 0
	for _, g := range t.brokers {
		if len(g.data.BrokerAddrs) == 0 {
			n++
		}
	}
	return n
}

// note counts n replacements and returns how many to log now.
func (l *replacementLog) note(n int, now time.Time) int {
	l.count += n
	if n == 0 || now.Sub(l.reported) < reportEvery {
		return 0
	}
	report := l.count
	*l = replacementLog{reported: now}
	return report
}

// errSingleTopic is RocketMQ's response to a registration with a single topic from an unregistered broker.
var errSingleTopic = &protocol.Error{Code: protocol.SystemError, Remark: "register broker failed"}

// register adds or updates the registration of a broker. If complete is true, it removes the topics of the broker that are not
// in the registration (deleteTopicWithBrokerRegistration). Errors are or wrap a *protocol.Error.
//
// The order of the steps is the same as in RocketMQ: if a step refuses the registration, the changes of the previous steps
// remain.
func (t *routeTable) register(r *registration, complete bool, now time.Time) (registerResult, error) {
	t.lock()
	defer t.unlock()
	key := brokerKey{r.cluster, r.addr}
	if held := t.conns[r.conn]; len(held) >= maxBrokersPerConn {
		if _, known := held[key]; !known {
			return registerResult{}, protocol.Errorf(protocol.SystemError, "%d brokers are registered through this connection, more are not allowed", len(held))
		}
	}
	if err := t.claimNameLocked(r, now); err != nil {
		return registerResult{}, err
	}
	g, created := t.groupLocked(r, now)
	var result registerResult
	addrs := g.data.BrokerAddrs
	// If there are no other brokers with the name, only an id below 0 is a new smallest id.
	var smallest int64
	if len(addrs) > 0 {
		smallest = minID(addrs)
	}
	isNewMin := r.id < smallest

	if old := t.live[key]; old != nil && old.name != r.name {
		result.replaced = append(result.replaced, replacement{old.name, old.id, r.addr})
		t.unregisterLocked(t.unregistrationLocked(key), map[string]*minIDChange{}) // the broker at this address has another name now
	}
	for _, id := range t.dropOtherIDsLocked(g, r) {
		result.replaced = append(result.replaced, replacement{r.name, id, r.addr})
	}
	held, known := addrs[r.id]
	if known && held != r.addr {
		if old := t.live[brokerKey{r.cluster, held}]; old != nil && old.version.StateVersion > r.body.Topics.DataVersion.StateVersion {
			t.dropLiveLocked(key)
			return registerResult{stale: true}, nil
		}
	}
	if !known && len(r.body.Topics.TopicConfigTable) == 1 {
		// Brokers send a registration with a single topic when only that topic changed. This name server does not have the other
		// topics of the broker, so it refuses and the broker sends all of them. As in RocketMQ the name of the broker remains in
		// the table without an address until it expires.
		if created && t.withoutAddressLocked() > maxWithoutAddress {
			t.removeGroupLocked(r.name, g)
		}
		return registerResult{}, errSingleTopic
	}
	if !known && len(addrs) >= maxIDs {
		return registerResult{}, protocol.Errorf(protocol.SystemError, "%d brokers are registered under the name %s, more are not allowed", len(addrs), r.name)
	}
	if held != r.addr {
		if known {
			result.replaced = append(result.replaced, replacement{r.name, r.id, held})
		}
		addrs[r.id] = r.addr
		t.brokerChangedLocked(g)
	}
	t.setZoneLocked(g, r)
	if r.body.Topics.DataVersion.StateVersion == 0 { // otherwise a controller has elected another master
		result.report = g.replaced.note(len(result.replaced), now)
	}
	if r.id == protocol.MasterID || r.acting != nil && r.id == minID(addrs) {
		result.topicsChanged = t.setTopicsLocked(g, r, created || !known, complete)
	}
	before := t.live[key]
	result.isNew = before == nil
	t.putLiveLocked(key, g, r, now)
	if result.continued = !complete && held == r.addr && r.continues(before); result.continued {
		t.continueLocked(r, before, t.live[key])
	}
	result.masterAddr, result.haAddr = t.masterForLocked(g, r.cluster, r.id)
	if isNewMin {
		result.minID = minIDAfterRegister(addrs, r.haAddr)
	}
	return result, nil
}

// masterForLocked returns the addresses of the live master of a slave. They are empty for a master.
func (t *routeTable) masterForLocked(g *brokerGroup, cluster string, id int64) (addr, haAddr string) {
	master := t.live[brokerKey{cluster, g.data.Master()}]
	if id == protocol.MasterID || master == nil {
		return "", ""
	}
	return g.data.Master(), master.haAddr
}

// continues reports whether a registration has the changes since another, which may be nil.
func (r *registration) continues(before *liveBroker) bool {
	return before != nil && r.after != nil && *r.after == before.version.Counter && r.conn == before.conn
}

// continueLocked removes the topics that a master has deleted since its last registration, and carries over which topics the routes lack.
func (t *routeTable) continueLocked(r *registration, before, next *liveBroker) {
	if r.id != protocol.MasterID {
		return
	}
	next.deletedRoutes = before.deletedRoutes
	for name := range r.body.Topics.TopicConfigTable {
		delete(next.deletedRoutes, name)
	}
	for _, name := range r.body.Deleted {
		delete(next.deletedRoutes, name)
		t.removeQueuesLocked(name, r.name)
		t.pauseLocked()
	}
}

// groupLocked returns the entry for the broker's name and creates it if necessary.
func (t *routeTable) groupLocked(r *registration, now time.Time) (g *brokerGroup, created bool) {
	if t.clusters[r.cluster] == nil {
		t.clusters[r.cluster] = map[string]struct{}{}
	}
	t.clusters[r.cluster][r.name] = struct{}{}
	g = t.brokers[r.name]
	if g == nil {
		created = true
		g = &brokerGroup{
			data:    protocol.BrokerData{BrokerAddrs: map[int64]string{}, BrokerName: r.name, Cluster: r.cluster},
			topics:  map[string]*topic{},
			ordered: map[string]int32{},
			since:   now,
		}
		t.brokers[r.name] = g
	}
	acting := r.acting != nil && *r.acting
	if g.data.EnableActingMaster != acting {
		g.data.EnableActingMaster = acting
		t.brokerChangedLocked(g)
	}
	g.touched = now
	return g, created
}

// dropOtherIDsLocked removes the other ids under which the broker's address is registered and returns them. A broker has such
// an id if it was a slave and became master, or the reverse.
func (t *routeTable) dropOtherIDsLocked(g *brokerGroup, r *registration) (ids []int64) {
	for id, addr := range g.data.BrokerAddrs {
		if addr == r.addr && id != r.id {
			delete(g.data.BrokerAddrs, id)
			t.brokerChangedLocked(g)
			ids = append(ids, id)
		}
	}
	return ids
}

// setTopicsLocked stores the topics of a master or acting master and reports whether they changed since its last registration.
func (t *routeTable) setTopicsLocked(g *brokerGroup, r *registration, first, complete bool) (changed bool) {
	topics := &r.body.Topics
	// If the registration is a full list of the group's topics, remove the topics that it lacks. An elected Goddard
	// master marks its full lists. With the setting deleteTopicWithBrokerRegistration, no mark is needed. As in
	// RocketMQ, a registration that contains a static topic never counts as a full list.
	if complete && len(topics.TopicQueueMappingInfoMap) == 0 {
		g.prunesTopics = true
		g.awaitsList = false
		defer t.forgetLostLocked(r.name) // not before its topics are back
		for name := range g.topics {
			if topics.TopicConfigTable[name] == nil {
				t.removeQueuesLocked(name, r.name)
			}
			t.pauseLocked()
		}
	}
	live := t.live[brokerKey{r.cluster, r.addr}]
	changed = first || live == nil || !live.version.Equal(topics.DataVersion)
	if c := topics.TopicConfigTable[protocol.TopicSelfTest]; c != nil { // Only brokerPermission limits this topic.
		g.drained = !protocol.CanWrite(c.Perm)
	}
	var mask int32 = -1
	if r.id != protocol.MasterID && g.data.EnableActingMaster {
		mask = ^protocol.PermWrite
	}
	for _, c := range topics.TopicConfigTable {
		t.pauseLocked()
		if _, has := g.topics[c.TopicName]; has && !changed {
			t.setKeysStayLocked(g, c) // A new orderly group does not change the version.
			continue
		}
		t.putQueuesLocked(c.TopicName, protocol.QueueData{
			BrokerName:     r.name,
			Perm:           c.Perm & mask,
			ReadQueueNums:  c.ReadQueueNums,
			WriteQueueNums: c.WriteQueueNums,
			TopicSysFlag:   c.TopicSysFlag,
		})
		t.setOrderLocked(g, c)
		t.setKeysStayLocked(g, c)
		t.setRetryGroupsLocked(g, c)
	}
	for name, m := range topics.TopicQueueMappingInfoMap {
		// A broker can only map its own queues. Clients iterate over TotalQueues, so a huge number would block them.
		if m.BrokerName == r.name && m.TotalQueues <= protocol.MaxQueues {
			t.putMappingLocked(name, m, changed)
		}
		t.pauseLocked()
	}
	return changed
}

// putMappingLocked stores the queue mapping of a static topic if the broker has queues of it. If the registration is
// unchanged, it stores only a mapping that is missing because deleteTopic removed it.
func (t *routeTable) putMappingLocked(name string, m *protocol.TopicQueueMappingInfo, changed bool) {
	p := t.topics[name]
	if p == nil || !changed && p.mappings[m.BrokerName] != nil {
		return
	}
	if _, found := p.find(m.BrokerName); !found {
		return
	}
	if p.mappings == nil {
		p.mappings = map[string]*protocol.TopicQueueMappingInfo{}
	}
	p.mappings[m.BrokerName] = m
	p.clearEncodedLocked()
}

// putLiveLocked stores the registration of an address and replaces the previous one.
func (t *routeTable) putLiveLocked(key brokerKey, g *brokerGroup, r *registration, now time.Time) {
	old := t.live[key]
	if old != nil && old.conn != r.conn && t.conns[old.conn] != nil {
		t.conns[old.conn][key] = false
	}
	t.seq++
	l := &liveBroker{
		name: r.name, id: r.id, lastUpdate: now, timeout: min(r.timeout, maxTimeout),
		version: r.body.Topics.DataVersion, conn: r.conn, haAddr: r.haAddr, seq: t.seq,
		filterServers: r.body.FilterServerList, deletedRoutes: map[string]bool{}, namespaces: r.namespaces,
	}
	if l.timeout <= 0 {
		l.timeout = defaultTimeout
	}
	var before []string
	if old != nil {
		before = old.filterServers
		if l.filterServers == nil {
			l.filterServers = before
		}
	}
	if !slices.Equal(before, l.filterServers) {
		t.brokerChangedLocked(g)
	}
	t.live[key] = l
	t.setMappedLocked(key, g, r.mapped)
	if t.conns[r.conn] == nil {
		t.conns[r.conn] = map[brokerKey]bool{}
	}
	t.conns[r.conn][key] = true
}

// dropLiveLocked removes the registration of an address, if there is one.
func (t *routeTable) dropLiveLocked(key brokerKey) {
	l := t.live[key]
	if l == nil {
		return
	}
	delete(t.live, key)
	delete(t.mapped, key)
	if held := t.conns[l.conn]; held != nil {
		delete(held, key)
		if len(held) == 0 {
			delete(t.conns, l.conn)
		}
	}
}

// touch records a heartbeat of a broker. It ignores brokers that are not registered.
func (t *routeTable) touch(cluster, addr string, now time.Time) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if l := t.live[brokerKey{cluster, addr}]; l != nil {
		l.lastUpdate = now
	}
}

// dataVersion returns the data version of a broker's last registration and counts as a heartbeat. It returns false if the
// broker is not registered, or if routes lack its address or topics of that registration.
func (t *routeTable) dataVersion(cluster, addr string, now time.Time) (protocol.DataVersion, bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	l := t.live[brokerKey{cluster, addr}]
	if l == nil {
		return protocol.DataVersion{}, false
	}
	l.lastUpdate = now
	g := t.brokers[l.name]
	return l.version, len(l.deletedRoutes) == 0 && g != nil && g.data.BrokerAddrs[l.id] == addr
}

// renew reports whether a repetition of a broker's last registration through a connection would have no effect, given
// that dataVersion has confirmed that registration. The addresses are those that the repetition would return.
func (t *routeTable) renew(key brokerKey, conn uint64) (masterAddr, haAddr string, ok bool) {
	t.mu.RLock()
	defer t.mu.RUnlock()
	l := t.live[key]
	if l == nil || l.conn != conn || t.brokers[l.name] == nil {
		return "", "", false
	}
	g := t.brokers[l.name]
	if l.id == protocol.MasterID {
		return "", "", !g.awaitsList
	}
	// Without a master, the topics of a slave count, which were ignored so far.
	masterAddr, haAddr = t.masterForLocked(g, key.cluster, l.id)
	return masterAddr, haAddr, masterAddr != ""
}

// minID returns the smallest broker id. addrs must not be empty.
func minID(addrs map[int64]string) int64 { return slices.Min(slices.Collect(maps.Keys(addrs))) }
