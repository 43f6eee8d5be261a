// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package registration

import (
	"context"
	"log/slog"
	"net"
	"path/filepath"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/goddard-mq/goddard/internal/broker/table/topic"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// selectiveServer is a name server that answers all requests except those with one code.
type selectiveServer struct {
	ignored      int32
	delay        time.Duration // of the answer to a registration
	unregistered atomic.Bool
}

func (s *selectiveServer) ServeCommand(x *remoting.Exchange) {
	if x.Request.Code != s.ignored {
		s.unregistered.Store(x.Request.Code == protocol.UnregisterBroker)
		to := x.ReplyTo()
		if x.Request.Code == protocol.RegisterBroker {
			time.AfterFunc(s.delay, func() { to.Send(&remoting.Command{}) })
			return
		}
		to.Send(&remoting.Command{})
	}
}

// Other brokers use the connection, too. It stays open only if the name server has surely removed the stopped broker.
func TestStoppedBrokerLeavesNoRegistrationBehind(t *testing.T) {
	t.Parallel()
	for name, server := range map[string]*selectiveServer{
		"all is answered":                {},
		"an answer comes after the stop": {delay: 1500 * time.Millisecond},
		"a registration is on its way":   {ignored: protocol.RegisterBroker},
		"the unregistration is too slow": {ignored: protocol.UnregisterBroker},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				log := slog.New(slog.DiscardHandler)
				topics, err := topic.Open(topic.Options{
					Path: filepath.Join(t.TempDir(), "topics.json"), Logger: log, Cluster: "c", Broker: "b",
					AutoCreate: func() bool { return true }, AllowMixed: func() bool { return false },
				})
				if err != nil {
					t.Fatal(err)
				}
				defer topics.Close()
				client := remoting.NewClient(nil, func(ctx context.Context, _ string) (net.Conn, error) {
					near, far := net.Pipe()
					peer := remoting.NewClient(server, func(context.Context, string) (net.Conn, error) { return far, nil }, remoting.DefaultConfig())
					t.Cleanup(func() { _ = peer.Close() })
					_, err := peer.Conn(ctx, "broker")
					return near, err
				}, remoting.DefaultConfig())
				defer client.Close()
				r := New(Options{
					Logger: log, Client: client, Topics: topics,
					Config: func() *Config { return &Config{Addrs: []string{"n"}, Timeout: time.Minute, ForceRegister: true} },
					Broker: func() Broker { return Broker{Cluster: "c", Name: "b", Addr: "b:10911"} },
				})
				time.AfterFunc(time.Second, r.Stop)
				if err := r.Run(t.Context()); err != nil {
					t.Fatal(err)
				}
				clean := server.ignored == 0
				if open := client.Current("n") != nil; open != clean || server.unregistered.Load() != clean {
					t.Errorf("the connection is open: %t, the broker has unregistered: %t", open, server.unregistered.Load())
				}
			})
		})
	}
}
