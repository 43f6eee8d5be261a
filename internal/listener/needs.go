// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package listener

// Without a listener, a client sends its heartbeats to the brokers in its routes. With one, it sends a single heartbeat.
// This file works out which broker groups must get that heartbeat. If the requests of a connection do not tell, all do.

import (
	"slices"
	"sync"

	"github.com/goddard-mq/goddard/internal/access/namespace"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/javajson"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

const (
	// fewGroups is the number of broker groups up to which a client is a member at all of them.
	fewGroups = 3
	// A client with more topics than maxTopics, or with a heartbeat of more bytes than maxHeartbeat, needs all groups.
	maxTopics    = 128
	maxHeartbeat = 64 << 10
	// topicBytes is the estimated memory of an entry in needs.used, without the names.
	topicBytes = 64
)

// groupSet is a set of names of broker groups. The nil set contains all groups.
type groupSet map[string]bool

func (set groupSet) has(name string) bool { return set == nil || set[name] }

// clientTopic is a topic as a request names it.
type clientTopic struct{ namespace, name string }

// roles is what a heartbeat says about its client. It is immutable.
type roles struct {
	// topics has the stored names of the subscribed topics, and of the retry topics of the groups that divide queues.
	topics []string
	// usesMore is true if the client may use topics that the heartbeat does not name, as a producer does.
	usesMore bool
}

// needs holds what the requests of a connection have shown about the topics of its client.
type needs struct {
	mu sync.Mutex
	// roles is nil unless the last heartbeat has been read.
	roles *roles
	// used has the stored name of each topic whose route the client has asked for, or to which it has sent.
	used map[clientTopic]string
	// bytes is the estimated memory of used. Its first freeBytes are not counted in the memory budget.
	bytes int
	// asksRoutes is true if this connection is also the client's way to a name server. Only then is used complete.
	asksRoutes bool
	// usesAll is true if the client has listed the brokers, or has too many topics.
	usesAll bool
}

// choosesGroups reports whether clients are members only at the groups that they need. That takes a name server in this
// process, which knows the groups of each topic. And a reply must reach its requester from any group.
func (s *Server) choosesGroups(now *snapshot) bool {
	return s.nameServer != nil && now.RelaysReplies && len(now.groups) > fewGroups
}

// storedName returns the name under which the brokers have a topic that a request names. The process must have a name
// server.
func (s *Server) storedName(req *remoting.Command, topic string) string {
	if topic == protocol.TopicDefault || topic == protocol.TopicOldDefault {
		return protocol.TopicDefault
	}
	if own := req.Fields.Text(namespace.Field); own != "" && s.nameServer.KeepsNamespaces() {
		return namespace.Full(own, topic)
	}
	return topic
}

// noteHeartbeat replaces the roles of the client.
func (s *session) noteHeartbeat(req *remoting.Command, now *snapshot) {
	var r *roles
	if s.server.choosesGroups(now) {
		r = s.server.rolesIn(req)
	}
	s.needs.mu.Lock()
	defer s.needs.mu.Unlock()
	s.needs.roles = r
}

// rolesIn reads a heartbeat. It returns nil if the heartbeat is malformed or beyond the limits.
func (s *Server) rolesIn(req *remoting.Command) *roles {
	var hb protocol.HeartbeatData
	if len(req.Body) > maxHeartbeat || javajson.UnmarshalUntrusted(req.Body, &hb) != nil {
		return nil
	}
	// Each Java client has the inner producer, which gets neither checks nor replies.
	isOwn := func(p protocol.ProducerData) bool { return p.GroupName != protocol.GroupInnerProducer }
	r := &roles{usesMore: slices.ContainsFunc(hb.ProducerDataSet, isOwn)}
	for _, c := range hb.ConsumerDataSet {
		// A pull consumer can read without a subscription, and a heartbeat of version 2 can leave them out.
		if len(c.SubscriptionDataSet) == 0 || c.ConsumeType == protocol.ConsumeActively {
			r.usesMore = true
		}
		for _, sub := range c.SubscriptionDataSet {
			if sub != nil {
				r.topics = append(r.topics, s.storedName(req, sub.Topic))
			}
		}
		// A broker creates the retry topic for each member that joins. So the members meet at the same brokers, and
		// get the same list, even if their subscriptions differ.
		if c.MessageModel != protocol.Broadcasting {
			r.topics = append(r.topics, s.storedName(req, protocol.RetryTopic(c.GroupName)))
		}
	}
	slices.Sort(r.topics)
	r.topics = slices.Compact(r.topics)
	if len(r.topics) > maxTopics {
		return nil
	}
	return r
}

// noteLookup examines a request for the name server.
func (s *session) noteLookup(req *remoting.Command) {
	if !s.server.choosesGroups(s.server.directory.now.Load()) {
		return
	}
	n := &s.needs
	n.mu.Lock()
	defer n.mu.Unlock()
	switch req.Code {
	case protocol.GetRouteInfoByTopic:
		n.asksRoutes = true
		s.noteTopicLocked(req, "topic")
	case protocol.GetBrokerClusterInfo: // Goddard's transactional producer does that to be asked by all masters
		n.usesAll = true
	}
}

// noteSend records the topic of a request if it is a send. Any group of that topic may ask the producer about a
// transaction.
func (s *session) noteSend(req *remoting.Command) {
	var topicField string
	switch req.Code {
	case protocol.SendMessageV2, protocol.SendBatchMessage:
		topicField = "b"
	case protocol.SendMessage, protocol.SendMessages:
		topicField = "topic"
	default:
		return
	}
	s.needs.mu.Lock()
	defer s.needs.mu.Unlock()
	s.noteTopicLocked(req, topicField)
}

// noteTopicLocked adds the topic in a field of a request to needs.used, if that topic exists.
func (s *session) noteTopicLocked(req *remoting.Command, field string) {
	n := &s.needs
	own, _ := req.Fields.Get(namespace.Field)
	name, _ := req.Fields.Get(field)
	if n.usesAll || n.used[clientTopic{string(own), string(name)}] != "" {
		return
	}
	stored := s.server.storedName(req, string(name))
	switch {
	case len(own) > namespace.MaxLength, len(s.server.nameServer.BrokersOf(stored)) == 0:
		return
	case len(n.used) == maxTopics:
		n.usesAll = true
		return
	case n.used == nil:
		n.used = map[clientTopic]string{}
	}
	n.used[clientTopic{string(own), string(name)}] = stored
	charged := max(n.bytes-freeBytes, 0)
	n.bytes += topicBytes + len(own) + len(name) + len(stored)
	s.conn.Account().Charge(max(n.bytes-freeBytes, 0) - charged)
}

// neededGroups returns the groups at which the client must be a member now.
func (s *session) neededGroups(now *snapshot) groupSet {
	n := &s.needs
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.roles == nil || !s.server.choosesGroups(now) {
		return nil
	}
	set := groupSet{}
	for _, topic := range n.roles.topics {
		// Any group may create a topic that is missing, and must then know its subscribers.
		if !s.server.addGroupsOf(set, topic) && !protocol.IsRetryTopic(topic) {
			return nil
		}
	}
	if n.roles.usesMore {
		if n.usesAll || !n.asksRoutes {
			return nil
		}
		for _, topic := range n.used {
			s.server.addGroupsOf(set, topic)
		}
	}
	if len(set) == 0 {
		return nil
	}
	return set
}

// addGroupsOf adds the groups of a topic to a set that is not nil, and reports whether the topic has any.
func (s *Server) addGroupsOf(set groupSet, topic string) bool {
	names := s.nameServer.BrokersOf(topic)
	for _, name := range names {
		set[name] = true
	}
	return len(names) > 0
}

// trimFutureRoute removes the groups that have none of the client's topics from the route of a retry topic that does
// not exist yet. The name server lists all masters in such a route. The client would pull from each of them, and so
// create the retry topic there.
func (s *session) trimFutureRoute(data *protocol.TopicRouteData) {
	set := groupSet{}
	s.needs.mu.Lock()
	for _, topic := range s.needs.used {
		if topic != protocol.TopicDefault {
			s.server.addGroupsOf(set, topic)
		}
	}
	s.needs.mu.Unlock()
	if !slices.ContainsFunc(data.BrokerDatas, func(b protocol.BrokerData) bool { return set[b.BrokerName] }) {
		return
	}
	data.BrokerDatas = slices.DeleteFunc(data.BrokerDatas, func(b protocol.BrokerData) bool { return !set[b.BrokerName] })
	data.QueueDatas = slices.DeleteFunc(data.QueueDatas, func(q protocol.QueueData) bool { return !set[q.BrokerName] })
}

// asksFutureRoute reports whether a request is for the route of a retry topic that does not exist yet.
func (s *Server) asksFutureRoute(req *remoting.Command) bool {
	if req.Code != protocol.GetRouteInfoByTopic || !s.choosesGroups(s.directory.now.Load()) {
		return false
	}
	topic := req.Fields.Text("topic")
	return protocol.IsRetryTopic(topic) && len(s.nameServer.BrokersOf(s.storedName(req, topic))) == 0
}
