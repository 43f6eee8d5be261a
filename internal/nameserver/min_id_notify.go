// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package nameserver

import (
	"context"
	"time"

	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

const (
	pushTimeout  = 300 * time.Millisecond // for connecting to and writing to one broker
	pushCapacity = 1024                   // maximum number of waiting changes; brokers also query the smallest id every second
)

// notify queues the notification of brokers about a change of the smallest id. It does not block: if the queue is full, it
// drops the notification.
func (s *Server) notify(c *minIDChange) {
	select {
	case s.changes <- c:
	default:
		s.metrics.pushes.WithLabelValues("dropped").Inc()
		s.log.Warn("notification of the smallest broker id dropped: the queue is full", "addr", c.addr, "id", c.id)
	}
}

// push sends queued notifications to brokers until ctx is canceled.
func (s *Server) push(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case c := <-s.changes:
			for _, addr := range c.notify {
				s.pushTo(ctx, addr, c)
			}
		}
	}
}

// pushTo notifies one broker. Errors are logged and not retried.
func (s *Server) pushTo(ctx context.Context, addr string, c *minIDChange) {
	ctx, cancel := context.WithTimeout(ctx, pushTimeout)
	defer cancel()
	err := s.client.Oneway(ctx, addr, &remoting.Command{
		Code: protocol.NotifyMinBrokerIDChange,
		Header: header.Of(&protocol.MinBrokerIDChange{
			MinBrokerID: &c.id, MinBrokerAddr: c.addr, OfflineBrokerAddr: c.offline, HABrokerAddr: c.haAddr,
		}),
	})
	if err != nil {
		s.metrics.pushes.WithLabelValues("failed").Inc()
		s.log.Info("cannot notify broker of the smallest broker id", "addr", addr, "err", err)
		return
	}
	s.metrics.pushes.WithLabelValues("sent").Inc()
}
