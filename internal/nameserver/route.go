// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package nameserver

import (
	"maps"
	"slices"
	"strings"

	"github.com/goddard-mq/goddard/internal/wire/javajson"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// routeOptions are the settings that change the content of a route.
type routeOptions struct {
	actingMaster bool   // show the slave with the smallest id as master if there is no master
	mapped       bool   // show the addresses for clients, see mapped.go
	order        string // orderTopicConf of the route; "": none
	defined      string // the result of definedQueues
}

// encodedRoute is a cached response. It is valid until the topic, one of its brokers or the options change.
type encodedRoute struct {
	options routeOptions
	changes uint64 // routeTable.changes when it was encoded
	body    []byte
}

// route returns the encoded TopicRouteData of a topic. The caller must not modify body. ok is false if no live broker has the
// topic. fresh reports whether the route was encoded by this call: clients ask every 30 s and changes are rare, so the
// encoded route is cached until the topic or one of its brokers changes.
func (t *routeTable) route(name string, d javajson.Dialect, o routeOptions) (body []byte, fresh, ok bool) {
	t.mu.RLock()
	defer t.mu.RUnlock()
	p := t.topics[name]
	if p == nil {
		return nil, false, false
	}
	cache := &p.encoded[d]
	if e := cache.Load(); e != nil && e.options == o && e.changes >= p.brokersChanged() {
		return e.body, false, true
	}
	r := t.assembleLocked(name, p, o)
	if r == nil {
		return nil, false, false
	}
	t.keepOrderLocked(name, r, o)
	body = t.encodeRouteLocked(r, d)
	cache.Store(&encodedRoute{options: o, changes: t.changes, body: body})
	return body, true, true
}

// resolveAlias returns the topic whose route answers a request for a name. The old name of the template topic stands for
// TBW102, unless an operator has created a topic with that name.
func (t *routeTable) resolveAlias(name string) string {
	if name != protocol.TopicOldDefault {
		return name
	}
	t.mu.RLock()
	defer t.mu.RUnlock()
	if t.topics[name] != nil {
		return name
	}
	return protocol.TopicDefault
}

// brokersChanged returns routeTable.changes at the last change of any broker of the topic.
func (p *topic) brokersChanged() uint64 {
	var last uint64
	for i := range p.queues {
		last = max(last, p.queues[i].group.changed)
	}
	return last
}

// assembleLocked returns the route of a topic, sorted by broker name. It returns nil if none of the topic's brokers has an
// address.
func (t *routeTable) assembleLocked(name string, p *topic, o routeOptions) *protocol.TopicRouteData {
	r := &protocol.TopicRouteData{
		BrokerDatas:               []protocol.BrokerData{},
		FilterServerTable:         map[string][]string{},
		OrderTopicConf:            o.order,
		QueueDatas:                []protocol.QueueData{},
		TopicQueueMappingByBroker: p.mappings,
	}
	acting := o.actingMaster && !strings.HasPrefix(name, protocol.TopicSyncMembersPrefix)
	for i := range p.queues {
		q, g := p.queues[i].QueueData, p.queues[i].group
		if len(g.data.BrokerAddrs) == 0 {
			continue // clients cannot use an entry without addresses, and some fail on it
		}
		b := g.data
		b.BrokerAddrs = maps.Clone(b.BrokerAddrs)
		if o.mapped {
			t.showMappedLocked(&b)
		}
		if acting && b.EnableActingMaster && !protocol.CanWrite(q.Perm) {
			showActingMaster(b.BrokerAddrs)
		}
		r.BrokerDatas = append(r.BrokerDatas, b)
		r.QueueDatas = append(r.QueueDatas, q)
		for _, addr := range g.data.BrokerAddrs {
			if l := t.live[brokerKey{b.Cluster, addr}]; l != nil && len(l.filterServers) > 0 {
				r.FilterServerTable[addr] = l.filterServers
			}
		}
	}
	if len(r.BrokerDatas) == 0 {
		return nil
	}
	r.LimitQueues()
	return r
}

// encodeRouteLocked returns r as JSON. If that exceeds protocol.MaxBody, it removes the brokers that registered last from r.
func (t *routeTable) encodeRouteLocked(r *protocol.TopicRouteData, d javajson.Dialect) []byte {
	for {
		body := javajson.Marshal(r, d)
		if len(body) <= protocol.MaxBody || len(r.BrokerDatas) < 2 {
			return body
		}
		names := make([]string, len(r.BrokerDatas))
		for i := range r.BrokerDatas {
			names[i] = r.BrokerDatas[i].BrokerName
		}
		dropped := t.newerHalfLocked(names)
		dropBrokers(r, dropped)
		r.TopicQueueMappingByBroker = maps.Clone(r.TopicQueueMappingByBroker) // the map belongs to the table
		maps.DeleteFunc(r.TopicQueueMappingByBroker, func(name string, _ *protocol.TopicQueueMappingInfo) bool { return dropped[name] })
	}
}

// showActingMaster shows the broker with the smallest id under id 0, that of the master, if there is no master.
func showActingMaster(addrs map[int64]string) {
	if _, master := addrs[protocol.MasterID]; master {
		return
	}
	id := minID(addrs)
	addrs[protocol.MasterID] = addrs[id]
	delete(addrs, id)
}

// dropBrokers removes brokers and their queues and filter servers from a route.
func dropBrokers(r *protocol.TopicRouteData, dropped map[string]bool) {
	r.BrokerDatas = slices.DeleteFunc(r.BrokerDatas, func(b protocol.BrokerData) bool {
		if !dropped[b.BrokerName] {
			return false
		}
		for _, addr := range b.BrokerAddrs {
			delete(r.FilterServerTable, addr)
		}
		return true
	})
	r.QueueDatas = slices.DeleteFunc(r.QueueDatas, func(q protocol.QueueData) bool { return dropped[q.BrokerName] })
}
