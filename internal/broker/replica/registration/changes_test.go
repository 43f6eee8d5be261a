// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package registration

import (
	"bytes"
	"log/slog"
	"net"
	"path/filepath"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/goddard-mq/goddard/internal/broker/table/topic"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/javajson"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// countingNameServer counts full registrations. If it continues, it confirms changes like a name server of this version.
type countingNameServer struct {
	continues bool

	mu      sync.Mutex
	version protocol.DataVersion
	full    int
	deleted []string
}

func (s *countingNameServer) ServeCommand(x *remoting.Exchange) {
	s.mu.Lock()
	defer s.mu.Unlock()
	resp := new(remoting.Command)
	var head protocol.RegisterBrokerRequest
	var body protocol.RegisterBrokerBody
	switch req := &x.Request; {
	case req.Code == protocol.QueryDataVersion:
		resp.Header = header.Of(&protocol.QueryDataVersionResponse{Changed: !bytes.Equal(req.Body, javajson.Marshal(s.version, javajson.Bare))})
	case req.Code == protocol.RegisterBroker && header.Decode(req.Fields, &head) == nil && javajson.Unmarshal(req.Body, &body) == nil:
		resp.Header = header.Of(&protocol.RegisterBrokerResponse{Continued: s.continues && head.After != nil && *head.After == s.version.Counter})
		if s.version, s.deleted = body.Topics.DataVersion, append(s.deleted, body.Deleted...); head.Complete {
			s.full++
		}
	}
	x.ReplyTo().Send(resp)
}

// A name server that confirms changes gets no full registration for a deletion, neither at once nor after the period. Others get one at once.
func TestDeletionIsRegisteredAlone(t *testing.T) {
	t.Parallel()
	for continues, want := range map[bool]int{true: 1, false: 2} {
		synctest.Test(t, func(t *testing.T) {
			logger := slog.New(slog.DiscardHandler)
			topics, err := topic.Open(topic.Options{Path: filepath.Join(t.TempDir(), "topics.json"), Logger: logger, Cluster: "C", Broker: "a", AllowMixed: func() bool { return false }})
			if err != nil {
				t.Fatal(err)
			}
			defer topics.Close()
			if _, err := topics.Update(protocol.NewTopicConfig("t"), nil); err != nil {
				t.Fatal(err)
			}
			var running sync.WaitGroup
			defer running.Wait()
			s, port := &countingNameServer{continues: continues}, &slowNameServer{conns: make(chan net.Conn, 1)}
			server, client := remoting.NewServer(s, remoting.DefaultConfig()), remoting.NewClient(nil, port.dial, remoting.DefaultConfig())
			defer server.Close()
			defer client.Close()
			r := New(Options{
				Logger: logger, Client: client, Topics: topics,
				Config: func() *Config { return &Config{Addrs: []string{"name server"}, Period: minPeriod, Timeout: minPeriod} },
				Broker: func() Broker { return Broker{Cluster: "C", Name: "a", Addr: "127.0.0.1:10911", StateVersion: 1} },
			})
			topics.SetHooks(topic.Hooks{Changed: r.TopicsChanged})
			running.Go(func() { _ = server.Serve(port) })
			running.Go(func() { _ = r.Run(t.Context()) })
			defer r.Stop()
			r.Wait(t.Context())
			if _, err := topics.Delete("t"); err != nil {
				t.Fatal(err)
			}
			for _, pause := range []time.Duration{time.Second, 3 * minPeriod} {
				time.Sleep(pause) // on the clock of synctest
				s.mu.Lock()
				if s.full != want || !slices.Equal(s.deleted, []string{"t"}) {
					t.Errorf("continues %v, after %v: %d full registrations, deleted %v", continues, pause, s.full, s.deleted)
				}
				s.mu.Unlock()
			}
		})
	}
}
