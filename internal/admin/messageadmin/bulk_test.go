// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package messageadmin

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/testcluster/testport"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/message"
	"github.com/goddard-mq/goddard/internal/wire/multisend"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// seriesBroker stores messages whose bodies are numbers. It refuses the body "bad", and leaves "lost" and all later ones in doubt.
type seriesBroker struct {
	refusal int32 // is the response code for a series, or 0

	mu       sync.Mutex
	requests []string
	stored   int64
}

func (b *seriesBroker) store(body []byte, earlier multisend.Result) multisend.Result {
	switch {
	case earlier.Header.MaybeStored || string(body) == "lost":
		return multisend.Result{Code: protocol.ServiceNotAvailable, Header: protocol.SendResponse{Refused: true, MaybeStored: true}}
	case earlier.Header.Refused || string(body) == "bad":
		return multisend.Result{Code: protocol.MessageIllegal, Header: protocol.SendResponse{Refused: true}}
	}
	b.stored++
	id := message.OffsetID(netip.MustParseAddrPort("127.0.0.1:1"), b.stored)
	return multisend.Result{Header: protocol.SendResponse{MessageID: []byte(id), QueueOffset: b.stored - 1}}
}

func (b *seriesBroker) ServeCommand(x *remoting.Exchange) {
	b.mu.Lock()
	defer b.mu.Unlock()
	var result multisend.Result
	if x.Request.Code == protocol.SendMessageV2 {
		b.requests = append(b.requests, "1")
		result = b.store(x.Request.Body, result)
		x.ReplyTo().Send(&remoting.Command{Code: result.Code, Header: &result.Header})
		return
	}
	messages, _ := multisend.DecodeMessages(nil, x.Request.Body)
	b.requests = append(b.requests, strconv.Itoa(len(messages)))
	if b.refusal != 0 {
		x.ReplyTo().Send(&remoting.Command{Code: b.refusal})
		return
	}
	var response multisend.Response
	for _, m := range messages {
		result = b.store(m.Body, result)
		response.Add(&result)
	}
	x.ReplyTo().Send(&remoting.Command{Header: &response.Header, Body: response.Body})
}

func TestBulkSenderStoresABeginning(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		situation, bodies string
		refusal           int32
		want              string
	}{
		{"series grow", "0 1 2 3 4 5 6 7 8 9", 0, "requests [1 1 2 4 2], 10 stored"},
		{"a Java broker", "0 1 2 3 4 5", multisend.Declined, "requests [1 1 2 1 1 1 1], 6 stored"},
		{"a broker without series", "0 1 2 3 4 5", protocol.InvalidParameter, "requests [1 1 2 1 1 1 1], 6 stored"},
		{"a bad message", "0 1 2 3 4 5 bad 7", 0, "requests [1 1 2 4 2 1], 6 stored, refused"},
		{"an unknown outcome", "0 1 2 3 4 lost 6 7 8", 0, "requests [1 1 2 4], 5 stored, 3 in doubt"},
	} {
		broker := &seriesBroker{refusal: c.refusal}
		l := testport.Listen(t)
		server := remoting.NewServer(broker, remoting.DefaultConfig())
		go func() { _ = server.Serve(l) }()
		t.Cleanup(func() { _ = server.Shutdown(context.Background()) })
		a, err := admin.New(admin.Config{NameServers: []string{l.Addr().String()}, Timeout: time.Minute})
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = a.Close() })
		var msgs []*outgoing
		for body := range strings.FieldsSeq(c.bodies) {
			msgs = append(msgs, &outgoing{body: []byte(body), queues: []protocol.MessageQueue{{Topic: "T", BrokerName: "b"}}})
		}
		s := newBulkSender(a)
		s.masters["b"] = admin.Broker{Name: "b", Addr: l.Addr().String()}
		stored := 0
		for n := 0; stored < len(msgs) && err == nil; stored += n {
			n, err = s.send(t.Context(), msgs[stored:])
		}
		for i, m := range msgs[:stored] {
			if m.at.Offset != int64(i) {
				t.Errorf("%s: message %d is at %s", c.situation, i, m.at)
			}
		}
		broker.mu.Lock()
		got := fmt.Sprintf("requests %v, %d stored", broker.requests, stored)
		broker.mu.Unlock()
		if open, ok := errors.AsType[unanswered](err); ok {
			got += fmt.Sprintf(", %d in doubt", 1+open.later)
		} else if admin.IsCode(err, protocol.MessageIllegal) {
			got += ", refused"
		}
		if got != c.want {
			t.Errorf("%s: %s, want %s: %v", c.situation, got, c.want, err)
		}
	}
}
