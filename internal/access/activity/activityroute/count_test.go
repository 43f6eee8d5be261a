// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package activityroute

import (
	"net"
	"testing"
	"time"

	"github.com/goddard-mq/goddard/internal/access/activity"
	"github.com/goddard-mq/goddard/internal/access/auth"
	"github.com/goddard-mq/goddard/internal/access/router"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/transport/signing"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// signedSend returns a function that passes a send through a router whose handler does nothing. log may be nil.
func signedSend(t testing.TB, log *activity.Log) func() {
	gate := router.Gate{Guard: auth.NewGuard(auth.Config{Activity: log})}
	gate.Guard.SetUsers([]auth.User{{Name: "shop", Role: auth.Operator, Keys: []auth.Key{{Secret: "secret"}}}})
	if log != nil {
		gate.Decorate = Count
	}
	r := router.New(router.Config{Gate: gate}, []router.Route{{
		Code:   protocol.SendMessageV2,
		Access: router.Pub.On(router.Topic),
		Handle: func(*remoting.Exchange) (*remoting.Command, error) { return nil, nil },
	}})
	req := &remoting.Command{Code: protocol.SendMessageV2}
	req.Fields.Add("b", "ignored")
	req.Fields.Add("b", "orders")
	keys := signing.Credentials{AccessKey: "shop", SecretKey: "secret"}
	socket, _ := net.Pipe()
	conn := remoting.NewConn(socket, nil, remoting.DefaultConfig())
	t.Cleanup(func() { _ = conn.Close() })
	x := &remoting.Exchange{Conn: conn, Request: *keys.Sign(req)}
	return func() { r.ServeCommand(x) }
}

func TestSendCountsForTheTopicThatTheHandlerReads(t *testing.T) {
	t.Parallel()
	log := activity.New(activity.Config{Now: time.Now})
	signedSend(t, log)()
	got := map[string]int64{}
	for _, r := range log.Answer(activity.Query{User: "shop"}).Rows {
		got[r.Topic] += r.Messages
	}
	if got["orders"] != 1 || got["ignored"] != 0 {
		t.Errorf("the messages are %v", got)
	}
}

// BenchmarkSend shows by the difference of its cases what the record costs a send.
func BenchmarkSend(b *testing.B) {
	for name, log := range map[string]*activity.Log{"off": nil, "on": activity.New(activity.Config{Now: time.Now})} {
		b.Run(name, func(b *testing.B) {
			send := signedSend(b, log)
			b.ReportAllocs()
			for b.Loop() {
				send()
			}
		})
	}
}
