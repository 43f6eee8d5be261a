// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package conformance

import (
	"context"
	"os"
	"slices"
	"testing"
	"time"

	"github.com/goddard-mq/goddard/client"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/message"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
	"github.com/goddard-mq/goddard/test/interop/rig"
)

// A store with messages in flight is taken over by the other server. No unacknowledged message may be lost.
func TestPoppedMessagesMoveBetweenServers(t *testing.T) {
	rig.Long(t)
	for name, want := range map[string]string{
		"from Java": "bdfg",
		"to Java":   "bcdefg", // from the first unacknowledged message on
	} {
		t.Run(name, func(t *testing.T) {
			const set = "mappedFileSizeCommitLog=16777216"
			from, to := rig.StartJava(t, set), rig.StartGoddard(t, set)
			if name == "to Java" {
				from, to = to, from
			}
			to.KillBroker()
			leaveInFlight(t, from)
			if err := from.StopBroker(); err != nil {
				t.Fatal(err)
			}
			if err := os.RemoveAll(to.Store()); err != nil {
				t.Fatal(err)
			}
			if err := os.Rename(from.Store(), to.Store()); err != nil {
				t.Fatal(err)
			}
			if err := to.StartBroker(); err != nil {
				t.Fatal(err)
			}
			var got []byte
			for began := time.Now(); len(got) < len(want) && time.Since(began) < 3*time.Minute; {
				_, records := popFrom(t, to, 32, time.Hour)
				for _, r := range records {
					got = append(got, r.Body...)
				}
			}
			if slices.Sort(got); string(got) != want {
				t.Errorf("messages %s are delivered, want %s", got, want)
			}
		})
	}
}

// leaveInFlight sends the messages a to g, and pops all but g. It acknowledges a, c and e, and changes the invisible time of d.
func leaveInFlight(t *testing.T, s rig.Server) {
	t.Helper()
	rig.Goddard(t, "topic", "create", "Popped", "-n", s.NameServer(), "--queues", "1")
	p, err := client.NewProducer(client.NameServers(s.NameServer()))
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = p.Close() }()
	for _, body := range []byte("abcdefg") {
		if _, err := p.Send(t.Context(), &client.Message{Topic: "Popped", Body: []byte{body}}); err != nil {
			t.Fatal(err)
		}
	}
	const invisible = 40 * time.Second
	for popped := 0; popped < 6; {
		resp, records := popFrom(t, s, int32(6-popped), invisible)
		for _, r := range records {
			m, err := resp.Handle("broker-a", protocol.NotRetried, r.QueueID, r.QueueOffset, "")
			if err != nil {
				t.Fatal(err)
			}
			ack := protocol.AckHeader{ConsumerGroup: "Poppers", Topic: "Popped", Offset: r.QueueOffset, ExtraInfo: m.Handle.String()}
			switch popped++; r.Body[0] {
			case 'a', 'c', 'e':
				callPop(t, s, protocol.AckMessage, &ack)
			case 'd':
				callPop(t, s, protocol.ChangeMessageInvisibleTime, &protocol.ChangeInvisibleHeader{AckHeader: ack, InvisibleTime: (invisible + 10*time.Second).Milliseconds()})
			}
		}
	}
}

func popFrom(t *testing.T, s rig.Server, n int32, invisible time.Duration) (resp protocol.PopResponse, records []message.Record) {
	t.Helper()
	answer := callPop(t, s, protocol.PopMessage, &protocol.PopHeader{
		ConsumerGroup: "Poppers", Topic: "Popped", QueueID: protocol.AnyQueue, MaxMessages: n, InvisibleTime: invisible.Milliseconds(), PollTime: 2000,
	})
	records, err := message.DecodeAll(answer.Body)
	if err == nil {
		err = header.Decode(answer.Fields, &resp)
	}
	if err != nil {
		t.Fatal(err)
	}
	return resp, records
}

// callPop sends a request that must succeed, or find no message.
func callPop(t *testing.T, s rig.Server, code int32, fields any) *remoting.Command {
	t.Helper()
	c := remoting.NewClient(nil, nil, remoting.DefaultConfig())
	defer func() { _ = c.Close() }()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	resp, err := c.Call(ctx, s.Broker(), &remoting.Command{Code: code, Header: header.Of(fields)})
	if err != nil {
		t.Fatal(err)
	}
	if resp.Code != protocol.Success && resp.Code != protocol.PollingTimeout {
		t.Fatalf("%s: code %d %s", protocol.CodeName(code), resp.Code, resp.Remark)
	}
	return resp
}
