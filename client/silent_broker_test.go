// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package client

import (
	"context"
	"errors"
	"net"
	"sync/atomic"
	"testing"
	"time"

	"github.com/goddard-mq/goddard/internal/testcluster/testport"
	"github.com/goddard-mq/goddard/internal/testcluster/virtual"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// A former master forwards the sends of a producer with an old route. The client checks twice a second for silent
// connections, and some of these sends begin just before a check.
func TestIdleConnectionToAFormerMasterStaysOpen(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		s := newScripted(t, "a")
		former := newScriptedServer(t, "former")
		former.on(protocol.SendMessageV2, after(suspectAfter/2, code(protocol.Success)))
		p, err := NewProducer(NameServers(s.ns.addr), Dialer(testport.Dialer(t)))
		if err != nil {
			t.Fatal(err)
		}
		defer func() { _ = p.Close() }()
		for i := range 30 {
			time.Sleep(2*time.Second - suspectAfter/4)
			send := &remoting.Command{Code: protocol.SendMessageV2}
			if _, err := p.s.callWithTimeout(t.Context(), "send", former.addr, send); err != nil {
				t.Fatalf("send %d: %v", i, err)
			}
		}
	})
}

// lingerConn records whether its unsent data is to be dropped when it is closed.
type lingerConn struct {
	net.Conn
	discards *atomic.Bool
}

func (c lingerConn) SetLinger(seconds int) error {
	c.discards.Store(seconds == 0)
	return nil
}

// A send that the network holds back must not reach the broker after the producer has given it up.
func TestUnsentRequestsOfASilentConnectionAreDiscarded(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		s := newScripted(t, "a")
		var discards atomic.Bool
		dial := func(ctx context.Context, addr string) (net.Conn, error) {
			conn, err := testport.Dialer(t)(ctx, addr)
			if err != nil {
				return nil, err
			}
			return lingerConn{conn, &discards}, nil
		}
		p, err := NewProducer(NameServers(s.ns.addr), Dialer(dial))
		if err != nil {
			t.Fatal(err)
		}
		defer func() { _ = p.Close() }()
		if _, err := p.Send(t.Context(), hello()); err != nil || discards.Load() {
			t.Fatalf("healthy connection: error %v, discards %t", err, discards.Load())
		}
		time.Sleep(time.Second) // until the first heartbeat is answered
		s.all(protocol.SendMessageV2, silence)
		if _, err := p.Send(t.Context(), hello()); !errors.Is(err, CodeTimeout) || !discards.Load() {
			t.Errorf("silent connection: error %v, discards %t", err, discards.Load())
		}
	})
}
