// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package proxy

import (
	"context"
	"time"

	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

const (
	// endPollsInterval is the time between two requests that end the long polls at a broker.
	endPollsInterval = 50 * time.Millisecond

	// pollShare is the part of its time for which Shutdown waits until brokers answer long polls, in percent. Java
	// brokers do not end long polls when asked.
	pollShare = 60
)

// Shutdown moves the clients to other servers, in these steps:
//
//  1. It closes the port and sends GOAWAY, so that clients make further calls on a new connection.
//  2. It ends the telemetry streams, and makes the brokers answer the receives that wait for messages.
//  3. It answers the calls in progress. Messages that were leased and not delivered become visible again.
//  4. It renews the messages that were delivered but not acknowledged. They stay invisible, so that their clients can
//     acknowledge them at another server.
//
// If ctx ends first, Shutdown returns although some calls may still be waiting for a broker in this process. A second
// call of Shutdown waits for them.
func (s *Server) Shutdown(ctx context.Context) error {
	tasks := s.service.tasks
	if deadline, ok := ctx.Deadline(); ok {
		defer time.AfterFunc(time.Until(deadline)*pollShare/100, tasks.abandonPolls).Stop()
	}
	stopped := make(chan error, 1)
	go func() {
		s.health.Shutdown()
		s.finishCalls()
		tasks.stop()
		s.handOver.Do(func() { s.service.handOver(ctx) })
		_ = s.adopted.Close() // GracefulStop has closed it only if Run was called
		stopped <- s.service.cluster.close()
	}()
	select {
	case err := <-stopped:
		return err
	case <-ctx.Done():
		tasks.cancel()
		go s.grpc.Stop() // on its own goroutine, because Stop may also wait for calls
		return ctx.Err()
	}
}

// finishCalls sends GOAWAY, and blocks until all calls have ended and their undelivered messages are released.
func (s *Server) finishCalls() {
	finished := make(chan struct{})
	go func() {
		defer close(finished)
		s.grpc.GracefulStop()
		s.service.tasks.waitForLeases()
	}()
	s.service.tasks.leave()
	ticker := time.NewTicker(endPollsInterval)
	defer ticker.Stop()
	for {
		select {
		case <-finished:
			return
		case <-ticker.C:
			s.service.cluster.endLongPolls()
		}
	}
}

// endLongPolls asks all connected brokers to answer the long polls of this endpoint.
func (c *cluster) endLongPolls() {
	for _, conn := range c.client.All() {
		// Name servers and Java brokers refuse the request. Shutdown abandons the long polls at such brokers.
		conn.Go(&remoting.Command{Code: protocol.EndLongPolls}, lookupTimeout, func(*remoting.Command, error) {})
	}
}
