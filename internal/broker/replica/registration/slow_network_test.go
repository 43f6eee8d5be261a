// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package registration

import (
	"context"
	"fmt"
	"log/slog"
	"net"
	"path/filepath"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/goddard-mq/goddard/internal/broker/table/topic"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// slowNameServer needs some time for each registration. It is also its own listener, for connections in memory.
type slowNameServer struct {
	delay         time.Duration
	registrations atomic.Int32
	changed       atomic.Bool // it has other topics than the broker
	conns         chan net.Conn
	closing       sync.Once
}

func (s *slowNameServer) ServeCommand(x *remoting.Exchange) {
	if x.Request.Code == protocol.RegisterBroker {
		time.Sleep(s.delay) // on the clock of synctest
		s.registrations.Add(1)
		s.changed.Store(false)
	}
	x.ReplyTo().Send(&remoting.Command{Header: header.Of(&protocol.QueryDataVersionResponse{Changed: s.changed.Load()})})
}

func (s *slowNameServer) Accept() (net.Conn, error) {
	if c, ok := <-s.conns; ok {
		return c, nil
	}
	return nil, net.ErrClosed
}

func (s *slowNameServer) Close() error {
	s.closing.Do(func() { close(s.conns) })
	return nil
}

func (s *slowNameServer) Addr() net.Addr { return &net.TCPAddr{} }

func (s *slowNameServer) dial(context.Context, string) (net.Conn, error) {
	near, far := net.Pipe()
	s.conns <- far
	return near, nil
}

// Unchanged topics are sent again less often if that takes long, or if they are many. Otherwise registrations would use a slow network
// completely, or keep an idle server busy.
func TestSlowRegistrations(t *testing.T) {
	t.Parallel()
	for _, tt := range []struct {
		name        string
		delay       time.Duration
		topics      int
		least, most int32 // registrations in an hour
	}{
		{"fast", time.Millisecond, 0, 119, 121},
		{"many topics", time.Millisecond, 4000, 23, 25},
		{"slow", 10 * time.Second, 0, 10, 18},
		{"slower than the timeout", 40 * time.Second, 0, 3, 8},
	} {
		t.Run(tt.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				logger := slog.New(slog.DiscardHandler)
				topics, err := topic.Open(topic.Options{
					Path: filepath.Join(t.TempDir(), "topics.json"), Logger: logger, Cluster: "DefaultCluster", Broker: "broker-a",
					AutoCreate: func() bool { return true }, AllowMixed: func() bool { return false },
				})
				if err != nil {
					t.Fatal(err)
				}
				defer topics.Close()
				var many []topic.Replacement
				for i := range tt.topics {
					many = append(many, topic.Replacement{New: &protocol.TopicConfig{TopicName: fmt.Sprint("t", i), ReadQueueNums: 1, WriteQueueNums: 1, Perm: protocol.PermReadWrite}})
				}
				if err := topics.Swap(many); err != nil {
					t.Fatal(err)
				}
				var running sync.WaitGroup
				defer running.Wait()
				s := &slowNameServer{delay: tt.delay, conns: make(chan net.Conn, 1)}
				server := remoting.NewServer(s, remoting.DefaultConfig())
				running.Go(func() { _ = server.Serve(s) })
				defer server.Close()
				client := remoting.NewClient(nil, s.dial, remoting.DefaultConfig())
				defer client.Close()
				r := New(Options{
					Logger: logger, Client: client, Topics: topics,
					Config: func() *Config {
						return &Config{Addrs: []string{"name server"}, Period: 30 * time.Second, Timeout: 24 * time.Second, ForceRegister: true}
					},
					Broker: func() Broker { return Broker{Cluster: "DefaultCluster", Name: "broker-a", Addr: "127.0.0.1:10911"} },
				})
				running.Go(func() { _ = r.Run(t.Context()) })
				defer r.Stop()

				time.Sleep(time.Hour) // on the clock of synctest, like the next one
				if n := s.registrations.Load(); n < tt.least || n > tt.most {
					t.Errorf("%d registrations in an hour, want %d to %d", n, tt.least, tt.most)
				}
				s.changed.Store(true)
				time.Sleep(30*time.Second + tt.delay + time.Second)
				if s.changed.Load() {
					t.Error("a name server with other topics does not get those of the broker after one period")
				}
			})
		})
	}
}
