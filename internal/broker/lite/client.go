// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package lite

import (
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

	ready   []string // queues, in the order in which they became ready
	isReady map[string]struct{}
	wake    chan struct{} // closed when a queue becomes ready; nil while no pop waits
	polls   int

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
		if len(s.clients) >= maxClients {
			return nil, protocol.Errorf(protocol.SystemBusy, "the broker has %d clients of lite topics: use fewer clients, or more brokers", maxClients)
		}
		c = &client{LiteSubscriber: who, parent: parent, names: map[string]struct{}{}, isReady: map[string]struct{}{}}
		s.clients[who] = c
	}
	return c, nil
}

func (s *Service) removeLocked(c *client) {
	for name := range c.names {
		s.unsubscribeLocked(c, name)
	}
	delete(s.clients, c.LiteSubscriber)
	c.wakeAll() // a notification must not keep waiting for this client while another one has its id
}

func (s *Service) subscribeLocked(c *client, name string) {
	if c.has(name) {
		return
	}
	if s.subscribers[name] == nil {
		s.subscribers[name] = map[*client]struct{}{}
	}
	s.subscribers[name][c], c.names[name] = struct{}{}, struct{}{}
	s.subscriptions++
}

func (s *Service) unsubscribeLocked(c *client, name string) {
	if !c.has(name) {
		return
	}
	delete(c.names, name)
	if delete(s.subscribers[name], c); len(s.subscribers[name]) == 0 {
		delete(s.subscribers, name)
	}
	s.subscriptions--
}

func (c *client) has(name string) bool {
	_, ok := c.names[name]
	return ok
}

func (c *client) markReady(queue string) {
	if _, ok := c.isReady[queue]; !ok {
		c.ready, c.isReady[queue] = append(c.ready, queue), struct{}{}
	}
	c.wakeAll()
}

func (c *client) wakeAll() {
	if c.wake != nil {
		close(c.wake)
		c.wake = nil
	}
}

// nextReady removes the first ready queue to which the client still subscribes and returns it. If there is none, it returns a channel
// that is closed when there may be one.
func (c *client) nextReady() (queue string, wake <-chan struct{}) {
	for len(c.ready) > 0 {
		queue, c.ready = c.ready[0], c.ready[1:]
		if delete(c.isReady, queue); c.has(queue) || c.has(c.parent) {
			return queue, nil
		}
	}
	if c.ready = nil; c.wake == nil {
		c.wake = make(chan struct{})
	}
	return "", c.wake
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
	for _, name := range [...]string{topic, parent} {
		for c := range s.subscribers[name] {
			if group == "" || c.Group == group {
				c.markReady(topic)
			}
		}
	}
}
