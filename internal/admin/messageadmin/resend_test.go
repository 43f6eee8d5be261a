// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package messageadmin

import (
	"errors"
	"net"
	"testing"
	"time"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/wire/message"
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
	r := &resending{a: open(l.Addr().String()), job: &ResendJob{Group: "G"}}
	m := &Stored{Record: message.Record{Topic: []byte("%DLQ%G"), Body: []byte("x"), Properties: message.AppendProperty(nil, "RETRY_TOPIC", "T")}}
	_, _, err = r.send(t.Context(), admin.Broker{Name: "b", Addr: l.Addr().String()}, m)
	if !errors.As(err, new(unanswered)) || aboutMessage(err) {
		t.Errorf("%v, want that it is not known", err)
	}
	nobody := l.Addr().String()
	_ = l.Close()
	r.a = open(nobody)
	if _, _, err = r.send(t.Context(), admin.Broker{Name: "b", Addr: nobody}, m); err == nil || errors.As(err, new(unanswered)) {
		t.Errorf("%v, want that there was no connection", err)
	}
}
