// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package heartbeat

import (
	"context"
	"net"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/goddard-mq/goddard/internal/transport/remoting"
)

// fakeController answers requests unless it is silent, and counts what it gets.
type fakeController struct {
	silent        atomic.Bool
	dials, writes atomic.Int32
}

func (c *fakeController) ServeCommand(x *remoting.Exchange) {
	if !c.silent.Load() {
		x.ReplyTo().Send(&remoting.Command{})
	}
}

type countedConn struct {
	net.Conn
	writes *atomic.Int32
}

func (c countedConn) Write(b []byte) (int, error) {
	c.writes.Add(1)
	return c.Conn.Write(b)
}

// fakeBroker counts the responses of the controller "a", and notes the longest silence that it has reported.
type fakeBroker struct {
	ask      chan struct{}
	hangs    atomic.Bool
	answered atomic.Int32
	silence  atomic.Int64
}

func (b *fakeBroker) Request(sinceResponse time.Duration) *remoting.Command {
	b.silence.Store(max(b.silence.Load(), int64(sinceResponse)))
	return &remoting.Command{Code: 904}
}

func (b *fakeBroker) Ended(addr string, _ *remoting.Command, err error) {
	if addr == "a" && err == nil {
		b.answered.Add(1)
	}
}

// server is three brokers that send heartbeats to the controllers "a" and "b".
type server struct {
	a, b    fakeController
	brokers [3]fakeBroker
	sender  *Sender
}

// runServer calls test in virtual time, 100 ms after a beat and after the first heartbeats.
func runServer(t *testing.T, test func(t *testing.T, s *server)) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := new(server)
		ctx, cancel := context.WithCancel(t.Context())
		var running sync.WaitGroup
		client := remoting.NewClient(nil, func(_ context.Context, addr string) (net.Conn, error) {
			c := map[string]*fakeController{"a": &s.a, "b": &s.b}[addr]
			c.dials.Add(1)
			near, far := net.Pipe()
			peer := remoting.NewClient(c, func(context.Context, string) (net.Conn, error) { return far, nil }, remoting.DefaultConfig())
			t.Cleanup(func() { _ = peer.Close() })
			_, err := peer.Conn(ctx, "server")
			return countedConn{near, &c.writes}, err
		}, remoting.DefaultConfig())
		sender := NewSender(client)
		s.sender = sender
		for i := range s.brokers {
			b := &s.brokers[i]
			b.ask = make(chan struct{}, 1)
			report := func() Report {
				if b.hangs.Load() {
					<-ctx.Done()
				}
				return b
			}
			running.Go(func() {
				sender.Run(ctx, Broker{Controllers: func() []string { return []string{"a", "b"} }, Report: report, Ask: b.ask})
			})
		}
		defer func() {
			cancel()
			running.Wait()
			_ = client.Close()
		}()
		time.Sleep(100 * time.Millisecond)
		s.a.writes.Store(0)
		for i := range s.brokers {
			s.brokers[i].answered.Store(0)
		}
		test(t, s)
	})
}

func (s *server) wantAnswers(t *testing.T, want [3]int32) {
	t.Helper()
	synctest.Wait()
	for i := range s.brokers {
		if got := s.brokers[i].answered.Load(); got != want[i] {
			t.Errorf("broker %d got %d responses, want %d", i, got, want[i])
		}
	}
}

func TestBrokersShareOneWrite(t *testing.T) {
	runServer(t, func(t *testing.T, s *server) {
		time.Sleep(8 * Interval)
		s.wantAnswers(t, [3]int32{8, 8, 8})
		if dials, writes := s.a.dials.Load(), s.a.writes.Load(); dials != 1 || writes != 8 {
			t.Errorf("%d connections and %d writes, want 1 and 8", dials, writes)
		}
	})
}

func TestHangingBrokerFallsSilentAlone(t *testing.T) {
	runServer(t, func(t *testing.T, s *server) {
		s.brokers[1].hangs.Store(true)
		time.Sleep(8*Interval - 100*time.Millisecond + gatherTime)
		s.wantAnswers(t, [3]int32{8, 0, 8})
	})
}

func TestAskedHeartbeatDoesNotWait(t *testing.T) {
	runServer(t, func(t *testing.T, s *server) {
		s.brokers[0].ask <- struct{}{}
		s.wantAnswers(t, [3]int32{1, 0, 0})
	})
}

func TestAskedHeartbeatFollowsThePendingOne(t *testing.T) {
	runServer(t, func(t *testing.T, s *server) {
		s.a.silent.Store(true)
		s.brokers[0].ask <- struct{}{}
		synctest.Wait()
		s.a.silent.Store(false)
		s.brokers[0].ask <- struct{}{}
		time.Sleep(Timeout + time.Millisecond)
		s.wantAnswers(t, [3]int32{1, 4, 4})
	})
}

func TestSilentControllerDelaysNoOtherAndGetsANewConnection(t *testing.T) {
	runServer(t, func(t *testing.T, s *server) {
		s.b.silent.Store(true)
		time.Sleep(32 * Interval)
		s.wantAnswers(t, [3]int32{32, 32, 32})
		if a, b := s.a.dials.Load(), s.b.dials.Load(); a != 1 || b != 2 {
			t.Errorf("%d and %d connections, want 1 and 2", a, b)
		}
		if silence := time.Duration(s.brokers[0].silence.Load()); silence < reconnectAfter {
			t.Errorf("the longest reported silence is %s", silence)
		}
	})
}

func TestControllerWithoutAVoteGetsNoHeartbeats(t *testing.T) {
	runServer(t, func(t *testing.T, s *server) {
		s.sender.Omit([]string{"a"})
		a, b := s.a.writes.Load(), s.b.writes.Load()
		time.Sleep(10 * Interval)
		if a, b = s.a.writes.Load()-a, s.b.writes.Load()-b; a != 0 || b != 10 {
			t.Errorf("%d and %d writes", a, b)
		}
		answered := s.brokers[0].answered.Load()
		s.sender.Omit(nil)
		time.Sleep(Interval)
		if s.brokers[0].answered.Load() != answered+1 || time.Duration(s.brokers[0].silence.Load()) > Interval {
			t.Error("the heartbeats must begin again, without a reported silence")
		}
	})
}
