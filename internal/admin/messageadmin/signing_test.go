// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package messageadmin

import (
	"net"
	"testing"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/admin/topicadmin"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/transport/signing"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// recorder is a server that keeps its requests and refuses them.
type recorder struct{ requests chan *remoting.Command }

func (r recorder) ServeCommand(x *remoting.Exchange) {
	r.requests <- x.Clone().Request.Clone()
	x.ReplyTo().Send(&remoting.Command{Code: protocol.TopicNotExist})
}

func TestRequestsAreSigned(t *testing.T) {
	t.Parallel()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	r := recorder{make(chan *remoting.Command, 10)}
	s := remoting.NewServer(r, remoting.DefaultConfig())
	go func() { _ = s.Serve(l) }()
	defer func() { _ = s.Close() }()
	addr := l.Addr().String()
	a, err := admin.New(admin.Config{NameServers: []string{addr}, Credentials: signing.Credentials{AccessKey: "ak", SecretKey: "secret key"}})
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = a.Close() }()
	for _, call := range []func() error{
		func() error { _, err := a.TopicRoute(t.Context(), "T"); return err },
		func() error { return a.SetKeyValue(t.Context(), "N", "k", "v") },
		func() error {
			_, err := store(t.Context(), a, admin.Broker{Addr: addr}, protocol.MessageQueue{Topic: "T"}, &outgoing{body: []byte("x")})
			return err
		},
		func() error {
			_, _, err := pull(t.Context(), a, &topicadmin.QueueSpan{Broker: admin.Broker{Addr: addr}, Topic: "T"}, 0)
			return err
		},
	} {
		if err := call(); err == nil {
			t.Error("a refused call succeeded")
		}
		req := <-r.requests
		if got := header.Fields(req.Fields).Text("Signature"); got != protocol.Signature("secret key", req.Fields, req.Body) {
			t.Errorf("request %d has the signature %q", req.Code, got)
		}
	}
}
