// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package messageadmin

import (
	"context"
	"errors"
	"net"
	"testing"
	"time"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/testcluster/testport"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/message"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// A broker that takes a send and goes away without an answer: nobody may be told that it was not stored.
func TestResendWithoutAnAnswerIsSaidToBeUnknown(t *testing.T) {
	t.Parallel()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = l.Close() }()
	go func() {
		for c, err := l.Accept(); err == nil; c, err = l.Accept() {
			_, _ = c.Read(make([]byte, 1))
			_ = c.Close()
		}
	}()
	open := func(addr string) *admin.Conn {
		a, err := admin.New(admin.Config{NameServers: []string{addr}, Timeout: time.Minute})
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = a.Close() })
		return a
	}
	r := newResending(open(l.Addr().String()), &ResendJob{Group: "G"})
	m := &Stored{Topic: []byte("%DLQ%G"), Body: []byte("x"), Properties: message.AppendProperty(nil, "RETRY_TOPIC", "T")}
	_, err = r.step(t.Context(), admin.Broker{Name: "b", Addr: l.Addr().String()}, []*Stored{m})
	if !errors.As(err, new(unanswered)) || aboutMessage(err) {
		t.Errorf("%v, want that it is not known", err)
	}
	nobody := l.Addr().String()
	_ = l.Close()
	r = newResending(open(nobody), r.job)
	if _, err = r.step(t.Context(), admin.Broker{Name: "b", Addr: nobody}, []*Stored{m}); err == nil || errors.As(err, new(unanswered)) {
		t.Errorf("%v, want that there was no connection", err)
	}
}

// refusingBroker refuses every send, as a master does that has lost its role.
type refusingBroker struct{ maybeStored bool }

func (b refusingBroker) ServeCommand(x *remoting.Exchange) {
	h := &protocol.SendResponse{Refused: true, MaybeStored: b.maybeStored}
	x.ReplyTo().Send(&remoting.Command{Code: protocol.ServiceNotAvailable, Header: h})
}

func TestRefusedSendThatMayBeStoredIsSaidToBeUnknown(t *testing.T) {
	t.Parallel()
	for _, maybeStored := range []bool{true, false} {
		l := testport.Listen(t)
		server := remoting.NewServer(refusingBroker{maybeStored}, remoting.DefaultConfig())
		go func() { _ = server.Serve(l) }()
		t.Cleanup(func() { _ = server.Shutdown(context.Background()) })
		a, err := admin.New(admin.Config{NameServers: []string{l.Addr().String()}, Timeout: time.Minute})
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = a.Close() })
		b := admin.Broker{Name: "b", Addr: l.Addr().String()}
		_, err = store(t.Context(), a, b, protocol.MessageQueue{Topic: "T"}, &outgoing{body: []byte("x")})
		if !admin.IsCode(err, protocol.ServiceNotAvailable) || errors.As(err, new(unanswered)) != maybeStored {
			t.Errorf("maybeStored=%t: got %#v", maybeStored, err)
		}
	}
}
