// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package lite

// The answers to tools. They may read the disk.

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/goddard-mq/goddard/internal/broker/table/topic"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// boundGroups returns the sorted names of the groups by parent topic.
func (s *Service) boundGroups() map[string][]string {
	bound := map[string][]string{}
	_, groups := s.d.Groups.All()
	for _, g := range groups {
		if parent := g.LiteParent(); parent != "" {
			bound[parent] = append(bound[parent], g.GroupName)
		}
	}
	for _, names := range bound {
		slices.Sort(names)
	}
	return bound
}

// storedTopics returns the numbers of topics in the store, and of the LMQs among them.
func (s *Service) storedTopics() (all, lmqs int32) {
	names := map[string]struct{}{}
	for _, q := range s.d.Store.Queues() {
		if protocol.IsLMQ(q.Topic) {
			lmqs++
		} else {
			names[q.Topic] = struct{}{}
		}
	}
	return int32(len(names)) + lmqs, lmqs
}

// BrokerInfo serves GET_BROKER_LITE_INFO.
func (s *Service) BrokerInfo(*protocol.LiteInfoHeader) (*protocol.BrokerLiteInfo, error) {
	info := &protocol.BrokerLiteInfo{StoreType: "default", MaxLMQs: -1, Groups: s.boundGroups(), Expirations: map[string]int32{}}
	info.StoredTopics, info.LMQs = s.storedTopics()
	_, topics := s.d.Topics.All()
	for _, t := range topics {
		if t.MessageType == topic.Lite {
			info.Expirations[t.TopicName] = expiration(t)
		}
	}
	for _, name := range s.d.Offsets.Topics() {
		groups := int32(len(s.d.Offsets.GroupsOf(name)))
		if _, _, isLite := protocol.SplitLiteQueue(name); isLite {
			info.Ordered += groups
		}
		info.Offsets += groups
	}
	s.change(func() { info.Clients, info.Subscriptions = int32(len(s.clients)), int32(s.subscriptions) })
	return info, nil
}

// ParentInfo serves GET_PARENT_TOPIC_INFO.
func (s *Service) ParentInfo(h *protocol.LiteInfoHeader) (*protocol.ParentTopicInfo, error) {
	t, err := s.parent(h.Topic)
	if err != nil {
		return nil, err
	}
	_, lmqs := s.storedTopics()
	return &protocol.ParentTopicInfo{Topic: h.Topic, Groups: s.boundGroups()[h.Topic], LiteTopics: int32(len(s.Queues(h.Topic))), LMQs: lmqs, Expiration: expiration(t)}, nil
}

// TopicInfo serves GET_LITE_TOPIC_INFO, except for the field Responsible.
func (s *Service) TopicInfo(h *protocol.LiteInfoHeader) (*protocol.LiteTopicInfo, error) {
	_, err := s.parent(h.Parent)
	if err = cmp.Or(err, protocol.CheckLiteTopic(h.LiteTopic)); err != nil {
		return nil, err
	}
	info, queue := &protocol.LiteTopicInfo{Parent: h.Parent, LiteTopic: h.LiteTopic, Subscribers: []protocol.LiteSubscriber{}}, protocol.LiteQueue(h.Parent, h.LiteTopic)
	first, end := s.d.Store.QueueRange(queue, 0)
	if info.Offsets.MinOffset, info.Offsets.MaxOffset = first, end; first < end {
		info.Offsets.LastUpdateTimestamp = s.d.Store.TimeOf(queue, 0, end-1)
	}
	s.change(func() {
		for _, c := range s.subscribers[queue] {
			info.Subscribers = append(info.Subscribers, c.LiteSubscriber)
		}
		for _, c := range s.subscribers[h.Parent] {
			info.Subscribers = append(info.Subscribers, protocol.LiteSubscriber{ClientID: "*", Group: c.Group})
		}
	})
	slices.SortFunc(info.Subscribers, func(a, b protocol.LiteSubscriber) int {
		return cmp.Or(cmp.Compare(a.Group, b.Group), cmp.Compare(a.ClientID, b.ClientID))
	})
	info.Subscribers = slices.Compact(info.Subscribers)
	return info, nil
}

// ClientInfo serves GET_LITE_CLIENT_INFO.
func (s *Service) ClientInfo(h *protocol.LiteInfoHeader) (*protocol.LiteClientInfo, error) {
	if _, err := s.parent(h.Parent); err != nil {
		return nil, err
	}
	if _, err := s.group(h.Group, h.Parent); err != nil {
		return nil, err
	}
	info := &protocol.LiteClientInfo{ClientID: h.ClientID, Group: h.Group, Parent: h.Parent, Count: -1}
	s.change(func() {
		if c := s.clients[protocol.LiteSubscriber{ClientID: h.ClientID, Group: h.Group}]; c != nil {
			info.Count, info.Queues = int32(len(c.names)), slices.Collect(maps.Keys(c.names))
			info.LastAccess, info.LastConsume = millisOf(c.polled), millisOf(c.consumed)
		}
	})
	slices.Sort(info.Queues)
	info.Queues = firstOf(info.Queues, h.MaxCount)
	return info, nil
}

func millisOf(t time.Time) int64 { return max(t.UnixMilli(), 0) }

func firstOf[T any](list []T, n int32) []T {
	return list[:min(len(list), int(max(n, 0)), protocol.MaxLiteTopicsListed)]
}

// GroupInfo serves GET_LITE_GROUP_INFO.
func (s *Service) GroupInfo(h *protocol.LiteInfoHeader) (*protocol.LiteGroupInfo, error) {
	g, err := s.group(h.Group, "")
	if err != nil {
		return nil, err
	}
	info := &protocol.LiteGroupInfo{Group: h.Group, Parent: g.LiteParent(), LiteTopic: h.LiteTopic, Oldest: -1}
	queues := []string{protocol.LiteQueue(info.Parent, h.LiteTopic)}
	if h.LiteTopic == "" {
		queues = s.Behind(h.Group, info.Parent)
	} else if next, end := s.backlog(h.Group, queues[0]); end == 0 {
		info.Lag = -1
	} else {
		info.Offsets = &protocol.OffsetWrapper{BrokerOffset: end, ConsumerOffset: next, LastTimestamp: max(s.d.Store.TimeOf(queues[0], 0, next-1), 0)}
	}
	var lags []protocol.LiteLag
	for _, queue := range queues {
		if next, end := s.backlog(h.Group, queue); next < end {
			_, name, _ := protocol.SplitLiteQueue(queue)
			lag := s.d.Progress(h.Group, queue).Unread()
			lags = append(lags, protocol.LiteLag{LiteTopic: name, Lag: lag, Oldest: s.d.Store.TimeOf(queue, 0, next)})
			info.Lag += lag
		}
	}
	slices.SortFunc(lags, func(a, b protocol.LiteLag) int {
		return cmp.Or(cmp.Compare(a.Oldest, b.Oldest), cmp.Compare(a.LiteTopic, b.LiteTopic))
	})
	if len(lags) > 0 {
		info.Oldest = lags[0].Oldest
	}
	if h.LiteTopic == "" {
		info.ByTime = slices.Clone(firstOf(lags, h.TopK))
		slices.SortStableFunc(lags, func(a, b protocol.LiteLag) int { return cmp.Compare(b.Lag, a.Lag) })
		info.ByCount = firstOf(lags, h.TopK)
	}
	return info, nil
}

// Dispatch serves TRIGGER_LITE_DISPATCH: it looks for messages in all lite topics of a group's clients, or of one client.
func (s *Service) Dispatch(h *protocol.LiteInfoHeader) error {
	g, err := s.group(h.Group, "")
	if err != nil {
		return err
	}
	names := map[protocol.LiteSubscriber][]string{}
	s.change(func() {
		for who, c := range s.clients {
			if who.Group == h.Group && (h.ClientID == "" || who.ClientID == h.ClientID) {
				names[who] = slices.Collect(maps.Keys(c.names))
			}
		}
	})
	for who, queues := range names {
		s.markBacklog(who, g.LiteParent(), queues)
	}
	return nil
}

// Groups returns the groups that are bound to a parent topic, sorted.
func (s *Service) Groups(parent string) []string { return s.boundGroups()[parent] }

// Check returns an error unless a topic is a parent topic, and group is bound to it or "".
func (s *Service) Check(parent, group string) error {
	_, err := s.parent(parent)
	if err == nil && group != "" {
		_, err = s.group(group, parent)
	}
	return err
}

// Subscribers returns the number of clients that read a lite topic, in one group or, if group is "", in all.
func (s *Service) Subscribers(parent, liteTopic, group string) (n int32) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, name := range [...]string{protocol.LiteQueue(parent, liteTopic), parent} {
		for _, c := range s.subscribers[name] {
			if group == "" || c.Group == group {
				n++
			}
		}
	}
	return n
}
