// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package messageadmin

import (
	"context"
	"net"
	"sync/atomic"
	"testing"
	"time"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/admin/topicadmin"
	"github.com/goddard-mq/goddard/internal/budget"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/message"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// shortBroker has no memory for its first two requests. It refuses later requests for another reason.
type shortBroker struct{ requests atomic.Int32 }

func (b *shortBroker) ServeCommand(x *remoting.Exchange) {
	resp := &remoting.Command{Code: protocol.SystemBusy, Remark: budget.Refusal}
	if b.requests.Add(1) > 2 {
		resp.Remark = "another reason"
	}
	x.ReplyTo().Send(resp)
}

func TestJobsRepeatRequestsWhileTheBrokerLacksMemory(t *testing.T) {
	t.Parallel()
	for name, request := range map[string]func(*admin.Conn, admin.Broker) error{
		"a pull": func(a *admin.Conn, b admin.Broker) error {
			_, _, err := pull(t.Context(), a, &topicadmin.QueueSpan{Broker: b, Topic: "T"}, 0)
			return err
		},
		"a view": func(a *admin.Conn, b admin.Broker) error {
			_, err := view(t.Context(), a, b, "T", 0)
			return err
		},
		"a resend": func(a *admin.Conn, b admin.Broker) error {
			m := &Stored{Properties: message.AppendProperty(nil, "RETRY_TOPIC", "T")}
			m.Topic = []byte("%DLQ%G")
			r := newResending(a, &ResendJob{Group: "G"})
			for {
				if results, err := r.step(t.Context(), b, []*Stored{m}); len(results) > 0 || err != nil {
					return err
				}
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			l, err := net.Listen("tcp", "127.0.0.1:0")
			if err != nil {
				t.Fatal(err)
			}
			broker := new(shortBroker)
			server := remoting.NewServer(broker, remoting.DefaultConfig())
			go func() { _ = server.Serve(l) }()
			defer func() { _ = server.Shutdown(context.Background()) }()
			a, err := admin.New(admin.Config{NameServers: []string{l.Addr().String()}, Timeout: time.Minute})
			if err != nil {
				t.Fatal(err)
			}
			defer func() { _ = a.Close() }()
			err = request(a, admin.Broker{Name: "b", Addr: l.Addr().String()})
			if n := broker.requests.Load(); n != 3 || err == nil || lacksMemory(err) {
				t.Errorf("after %d requests: %v", n, err)
			}
		})
	}
}
