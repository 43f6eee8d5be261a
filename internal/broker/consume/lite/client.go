// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package lite

import (
	"cmp"
	"slices"
	"time"

	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// client is one consumer of a group.
type client struct {
	protocol.LiteSubscriber
	parent string
	names  map[string]struct{} // its keys in Service.subscribers
	// unsubscribed tells the client that another one has taken over a lite topic. It does not block. It may be nil.
	unsubscribed func(liteTopic string)

	inbox *inbox
	polls int

	subscribed, polled, consumed time.Time
}

// clientLocked returns a client, which it creates if necessary.
func (s *Service) clientLocked(who protocol.LiteSubscriber, parent string) (*client, error) {
	c := s.clients[who]
	if c != nil && c.parent != parent { // the group was bound to another topic
		s.removeLocked(c)
		c = nil
	}
	if c == nil {
		if len(s.clients) >= s.d.Limit(maxClients) {
			return nil, protocol.Errorf(protocol.SystemBusy, "the broker has %d clients of lite topics: use fewer clients, more brokers, or more --memory", len(s.clients))
		}
		c = &client{LiteSubscriber: who, parent: parent, names: map[string]struct{}{}, inbox: new(inbox)}
		s.clients[who] = c
	}
	return c, nil
}

func (s *Service) removeLocked(c *client) {
	for name := range c.names {
		s.unsubscribeLocked(c, name)
	}
	delete(s.clients, c.LiteSubscriber)
	c.inbox.wakeAll() // a notification must not keep waiting for this client while another one has its id
}

func (s *Service) subscribeLocked(c *client, name string) {
	if c.has(name) {
		return
	}
	s.subscribers[name], c.names[name] = append(s.subscribers[name], c), struct{}{}
	s.subscriptions++
	s.noteLocked(c, name, false)
	s.subscriptionChangedLocked(c, name)
	if name != c.parent {
		return
	}
	if s.wildcards[name] == nil {
		s.wildcards[name] = map[string]*inbox{}
	}
	c.inbox.wakeAll() // its requests move to the inbox of the group
	c.inbox = cmp.Or(s.wildcards[name][c.Group], new(inbox))
	c.inbox.clients++
	s.wildcards[name][c.Group] = c.inbox
}

func (s *Service) unsubscribeLocked(c *client, name string) {
	if !c.has(name) {
		return
	}
	delete(c.names, name)
	s.subscribers[name] = slices.DeleteFunc(s.subscribers[name], func(other *client) bool { return other == c })
	if len(s.subscribers[name]) == 0 {
		delete(s.subscribers, name)
	}
	s.subscriptions--
	s.noteLocked(c, name, true)
	s.subscriptionChangedLocked(c, name)
	if name != c.parent {
		return
	}
	if c.inbox.clients--; c.inbox.clients == 0 {
		if delete(s.wildcards[name], c.Group); len(s.wildcards[name]) == 0 {
			delete(s.wildcards, name)
		}
	}
	c.inbox.wakeAll()
	c.inbox = new(inbox)
}

func (c *client) has(name string) bool {
	_, ok := c.names[name]
	return ok
}

// nextReady removes the first ready queue to which the client still subscribes and returns it, or "".
func (c *client) nextReady() string {
	for {
		if queue := c.inbox.take(); queue == "" || c.has(queue) || c.has(c.parent) {
			return queue
		}
	}
}

// Available is called when a topic has a new message, with the group "", and when a group may take messages from it again. It
// does not block.
func (s *Service) Available(group, topic string) {
	parent, _, ok := protocol.SplitLiteQueue(topic)
	if !ok {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, c := range s.subscribers[topic] {
		if group == "" || c.Group == group {
			s.markReadyLocked(c.inbox, topic)
		}
	}
	for of, in := range s.wildcards[parent] {
		if group == "" || of == group {
			s.markReadyLocked(in, topic)
		}
	}
}
