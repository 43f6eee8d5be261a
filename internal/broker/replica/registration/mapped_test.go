// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package registration

import (
	"log/slog"
	"path/filepath"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/goddard-mq/goddard/internal/broker/table/topic"
	"github.com/goddard-mq/goddard/internal/testcluster/testport"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
)

// lastAddress is a name server that knows nothing of mapped addresses.
type lastAddress struct{ atomic.Value }

func (n *lastAddress) ServeCommand(x *remoting.Exchange) {
	n.Store(x.Request.Fields.Text("brokerAddr"))
	x.ReplyTo().Queue(&remoting.Command{})
}

func TestMappedAddressAtAJavaNameServer(t *testing.T) {
	t.Parallel()
	log := slog.New(slog.DiscardHandler)
	topics, err := topic.Open(topic.Options{
		Path: filepath.Join(t.TempDir(), "topics.json"), Logger: log, Cluster: "c", Broker: "b",
		AutoCreate: func() bool { return false }, AllowMixed: func() bool { return false },
	})
	if err != nil {
		t.Fatal(err)
	}
	defer topics.Close()
	var running sync.WaitGroup
	defer running.Wait()
	got, l := new(lastAddress), testport.Listen(t)
	server, client := remoting.NewServer(got, remoting.DefaultConfig()), remoting.NewClient(nil, nil, remoting.DefaultConfig())
	defer server.Close()
	defer client.Close()
	running.Go(func() { _ = server.Serve(l) })
	r := New(Options{
		Logger: log, Client: client, Topics: topics,
		Config: func() *Config {
			return &Config{Addrs: []string{l.Addr().String()}, Period: maxPeriod, Timeout: maxPeriod, ForceRegister: true}
		},
		Broker: func() Broker {
			return Broker{Cluster: "c", Name: "b", Addr: "127.0.0.1:10911", ClientAddr: "localhost:30911"}
		},
	})
	running.Go(func() { _ = r.Run(t.Context()) })
	defer r.Stop()
	if r.Wait(t.Context()); got.Load() != "localhost:30911" {
		t.Errorf("clients get the address %v", got.Load())
	}
}
