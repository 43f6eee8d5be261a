// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package listener

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/goddard-mq/goddard/internal/sleep"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

const (
	// endPollsInterval is the time between two requests that end the long polls of a session. Clients that do not
	// understand GO_AWAY send new long polls until their connection is closed.
	endPollsInterval = 50 * time.Millisecond

	// relayShare is the part of its time for which Shutdown waits for relayed requests, in percent. The rest is for
	// answering them with an error. Java brokers do not end long polls when asked.
	relayShare = 60
)

// Shutdown closes the ports, asks the clients to move to another server, and answers the requests in progress until ctx
// ends. The brokers of the process must still be running.
func (s *Server) Shutdown(ctx context.Context) error {
	closeRelays := func() {
		s.stopRelaying()
		_ = s.relays.Close()
	}
	if deadline, ok := ctx.Deadline(); ok {
		defer time.AfterFunc(time.Until(deadline)*relayShare/100, closeRelays).Stop()
	}
	s.eachSession((*session).endLongPolls)
	var ending sync.WaitGroup
	defer ending.Wait()
	defer closeRelays()
	ending.Go(func() {
		for sleep.For(s.relaying, endPollsInterval) {
			s.eachSession((*session).endLongPolls)
		}
	})
	errs := make([]error, len(s.ports))
	var stopping sync.WaitGroup
	for i, p := range s.ports {
		stopping.Go(func() { errs[i] = p.conns.Shutdown(ctx) })
	}
	stopping.Wait()
	return errors.Join(errs...)
}

// endLongPolls makes the brokers answer the long polls of the session, and tells them that the client moves to another
// server. It does not block.
func (s *session) endLongPolls() {
	peers := []*peer{s.tunnel.Load()}
	for _, l := range s.allLinks() {
		if l.name != nameServerLink {
			peers = append(peers, l.peer.Load())
		}
	}
	for _, p := range peers {
		if p.usable() {
			p.endLongPolls()
		}
	}
}

// endLongPolls sends END_LONG_POLLS. If the request fails, the long polls fail when Shutdown closes the relays.
func (p *peer) endLongPolls() {
	if p.relay != nil {
		req := &remoting.Command{
			Code:   protocol.EndLongPolls,
			Header: header.Of(protocol.EndLongPollsHeader{ClientMoves: true}),
		}
		p.relay.Go(req, dialTimeout, func(*remoting.Command, error) {})
		return
	}
	// A local broker stops with this server, so it need not keep the client in its groups.
	p.local.ServeCommand(&remoting.Exchange{
		Conn:    p.session.conn,
		Request: remoting.Command{Code: protocol.EndLongPolls},
		Arrived: time.Now(),
		Divert:  func(*remoting.Command) {},
	})
}
