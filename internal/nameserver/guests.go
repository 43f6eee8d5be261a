// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package nameserver

import (
	"maps"

	"github.com/goddard-mq/goddard/internal/access/namespace"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// The methods in this file are for the listeners of the same process.

// ServeCommand serves a request of a connection that a listener has accepted (remoting.Handler).
func (s *Server) ServeCommand(x *remoting.Exchange) { s.router.ServeCommand(x) }

// Disconnect is called when such a connection has ended.
func (s *Server) Disconnect(conn *remoting.Conn) { s.connClosed(conn, nil) }

// Redirects reports whether another site answers the queries with a code.
func (s *Server) Redirects(code int32) bool {
	to := s.redirector.now.Load()
	return !to.To.IsZero() && (to.Complete || code == protocol.GetRouteInfoByTopic)
}

// KeepsNamespaces reports whether a registered broker adds the namespace of a request to its names.
func (s *Server) KeepsNamespaces() bool { return s.table.namespaceMode() == namespace.On }

// BrokersOf returns the names of the groups that have registered queues of a topic.
func (s *Server) BrokersOf(topic string) []string {
	s.table.mu.RLock()
	defer s.table.mu.RUnlock()
	p := s.table.topics[topic]
	if p == nil {
		return nil
	}
	names := make([]string, len(p.queues))
	for i := range p.queues {
		names[i] = p.queues[i].BrokerName
	}
	return names
}

// Brokers returns the registered addresses of all groups by broker id.
func (s *Server) Brokers() map[string]map[int64]string {
	s.table.mu.RLock()
	defer s.table.mu.RUnlock()
	brokers := make(map[string]map[int64]string, len(s.table.brokers))
	for name, g := range s.table.brokers {
		brokers[name] = maps.Clone(g.data.BrokerAddrs)
	}
	return brokers
}
