// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package lite

import (
	"maps"
	"slices"
	"time"

	"github.com/goddard-mq/goddard/internal/broker/table/group"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Subscribe changes the lite topics of a client. unsubscribed tells this client later that another one has taken over a lite
// topic, and must not block. Subscribe may read the disk.
func (s *Service) Subscribe(sub *protocol.LiteSubscription, unsubscribed func(liteTopic string)) error {
	defer s.recordChanges()
	who := protocol.LiteSubscriber{ClientID: sub.ClientID, Group: sub.Group}
	queues := map[string]struct{}{}
	for _, name := range sub.LiteTopics {
		if err := protocol.CheckLiteTopic(name); err != nil {
			return err
		}
		queues[protocol.LiteQueue(sub.Topic, name)] = struct{}{}
	}
	switch sub.Action {
	case protocol.LiteRemove, protocol.LiteRemoveAll:
		s.remove(who, queues, sub.Action == protocol.LiteRemoveAll)
		return nil
	case protocol.LiteAdd, protocol.LiteReplace:
	default:
		return protocol.Errorf(protocol.InvalidParameter, "action %.64q is unknown", sub.Action)
	}
	g, err := s.admit(who, sub.Topic)
	if err != nil {
		return err
	}
	if isSet(g, attrWildcard) {
		if sub.Action == protocol.LiteAdd {
			return protocol.Errorf(protocol.IllegalOperation, "group %s has %s=true, so its clients have all lite topics", who.Group, attrWildcard)
		}
		queues = map[string]struct{}{sub.Topic: {}}
	}
	if err := checkStart(sub.Start); err != nil {
		return err
	}
	taken, err := s.add(who, g, sub, queues, unsubscribed)
	if err != nil {
		return err
	}
	for _, t := range taken {
		t.tell()
		if sub.Action == protocol.LiteAdd && isSet(g, attrResetOnTakeover) {
			s.reset(who.Group, t.queue, fromFirst)
		}
	}
	if sub.Action == protocol.LiteAdd && sub.Start != nil {
		for queue := range queues {
			s.reset(who.Group, queue, *sub.Start)
		}
	}
	s.markBacklog(who, sub.Topic, slices.Collect(maps.Keys(queues)))
	return nil
}

// takeover is a lite topic that a client has lost to another one.
type takeover struct {
	queue        string
	unsubscribed func(liteTopic string)
}

func (t takeover) tell() {
	if _, liteTopic, _ := protocol.SplitLiteQueue(t.queue); t.unsubscribed != nil {
		t.unsubscribed(liteTopic)
	}
}

// add adds subscriptions, or replaces them. In an exclusive group, only an added one ends those of other clients: the repetition of a
// client that has not heard of a takeover yet must not undo it.
func (s *Service) add(who protocol.LiteSubscriber, g *group.Config, sub *protocol.LiteSubscription, names map[string]struct{}, unsubscribed func(string)) (taken []takeover, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	c, err := s.clientLocked(who, sub.Topic)
	if err != nil {
		return nil, err
	}
	c.subscribed, c.unsubscribed = time.Now(), unsubscribed
	replace, total := sub.Action == protocol.LiteReplace, len(names)
	for name := range c.names {
		if _, named := names[name]; !named && !replace {
			total++
		}
	}
	if quota := int(g.LiteQuota()); total > quota {
		return nil, protocol.Errorf(protocol.LiteSubscriptionQuotaExceeded, "the client would have %d lite topics; the attribute lite.sub.client.quota of its group allows %d", total, quota)
	}
	if limit := s.d.Limit(maxSubscriptions); total > len(c.names) && s.subscriptions-len(c.names)+total > limit {
		return nil, protocol.Errorf(protocol.LiteSubscriptionQuotaExceeded, "the broker has reached its limit of %d subscriptions to lite topics, which depends on --memory", limit)
	}
	for name := range c.names {
		if _, named := names[name]; !named && replace {
			s.unsubscribeLocked(c, name)
		}
	}
	exclusive := g.Attributes[attrModel] == "Exclusive" && !isSet(g, attrWildcard)
	for name := range names {
		s.subscribeLocked(c, name)
		if !exclusive {
			continue
		}
		for _, other := range slices.Clone(s.subscribers[name]) {
			if loser := other; other != c && other.Group == c.Group && c.has(name) {
				if replace {
					loser = c
				}
				s.unsubscribeLocked(loser, name)
				taken = append(taken, takeover{name, loser.unsubscribed})
			}
		}
	}
	return taken, nil
}

func (s *Service) remove(who protocol.LiteSubscriber, queues map[string]struct{}, all bool) {
	var removed []string
	s.mu.Lock()
	if c := s.clients[who]; c != nil && all {
		s.removeLocked(c)
	} else if c != nil {
		for queue := range queues {
			if c.has(queue) {
				s.unsubscribeLocked(c, queue)
				removed = append(removed, queue)
			}
		}
	}
	s.mu.Unlock()
	if g := s.d.Groups.Get(who.Group); g != nil && isSet(g, attrResetOnUnsubscribe) {
		for _, queue := range removed {
			s.reset(who.Group, queue, fromFirst)
		}
	}
}

// markBacklog makes those queues ready for a client in which its group has messages left. The name of the parent topic stands for all.
func (s *Service) markBacklog(who protocol.LiteSubscriber, parent string, queues []string) {
	if slices.Contains(queues, parent) {
		if s.isBusy(who) {
			return
		}
		queues = s.Behind(who.Group, parent)
	} else {
		queues = slices.DeleteFunc(queues, func(queue string) bool {
			next, end := s.backlog(who.Group, queue)
			return next == end
		})
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if c := s.clients[who]; c != nil {
		for _, queue := range queues {
			s.markReadyLocked(c.inbox, queue)
		}
	}
}

// busyQueues is the number of ready queues from which on a wildcard group does not search its backlog again. Each of its clients repeats the
// subscription every 30 s.
const busyQueues = 1024

// isBusy reports whether the inbox of a client has received the backlog before, and still has many ready queues.
func (s *Service) isBusy(who protocol.LiteSubscriber) (busy bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if c := s.clients[who]; c != nil {
		busy, c.inbox.searched = c.inbox.searched && len(c.inbox.ready) >= busyQueues, true
	}
	return busy
}

var fromFirst = protocol.LiteStart{Type: protocol.LiteByPolicy, Value: protocol.LiteFirst}

func checkStart(start *protocol.LiteStart) error {
	if start == nil {
		return nil
	}
	known := start.Type == protocol.LiteByPolicy && start.Value <= protocol.LiteEnd ||
		start.Type == protocol.LiteAtOffset || start.Type == protocol.LiteAtTail || start.Type == protocol.LiteAtTime
	if !known || start.Value < 0 {
		return protocol.Errorf(protocol.InvalidParameter, "offset option %.64q with the value %d is not valid", start.Type, start.Value)
	}
	return nil
}

// reset sets the offset of a group in a queue. Its messages in flight are forgotten.
func (s *Service) reset(group, queue string, start protocol.LiteStart) {
	first, end := s.d.Store.QueueRange(queue, 0)
	var to int64
	switch {
	case end == 0, start == protocol.LiteStart{Type: protocol.LiteByPolicy}:
		return
	case start == fromFirst:
		to = first
	case start.Type == protocol.LiteByPolicy:
		to = end
	case start.Type == protocol.LiteAtOffset:
		to = start.Value
	case start.Type == protocol.LiteAtTail:
		to = end - start.Value
	default:
		to = s.d.Store.OffsetByTime(queue, 0, start.Value, false)
	}
	s.d.Offsets.Reset(queue, group, 0, min(max(to, first), end))
	s.Available(group, queue)
}
