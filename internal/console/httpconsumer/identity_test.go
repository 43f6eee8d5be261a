// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package httpconsumer

import (
	"fmt"
	"testing"
	"time"

	"github.com/goddard-mq/goddard/internal/budget/metered"
	"github.com/goddard-mq/goddard/internal/testcluster/virtual"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// programGets expects a message as BODY#ATTEMPT, or with "" none, and returns its receipt.
func (r *rig) programGets(s *Service, from Program, want string) []string {
	r.Helper()
	memory := metered.FromContext(r.Context()).Reservation()
	messages, err := s.Receive(r.Context(), Subscription{Group: "G", Topic: "T"}, from, 1, 10*time.Second, &memory)
	r.must(err)
	got := ""
	var receipts []string
	for _, m := range messages {
		got = fmt.Sprintf("%s#%d", m.Body, m.Attempt)
		receipts = append(receipts, m.Receipt)
	}
	if got != want {
		r.Fatalf("%+v received %q, want %q", from, got, want)
	}
	return receipts
}

func TestEachProgramGetsEveryMessage(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		r := start(t, false)
		r.ask(&remoting.Command{
			Code: protocol.UpdateAndCreateSubscriptionGroup,
			Body: []byte(`{"groupName":"G","attributes":{"+deliver.to":"all"}}`),
		})
		named, unnamed := Program{Name: "cache-1", Addr: "10.0.0.1:1"}, Program{Addr: "10.0.0.2:1"}
		r.programGets(r.a, named, "")
		r.programGets(r.a, unnamed, "")
		r.send(0, "m")
		r.answer(r.a, r.programGets(r.b, unnamed, "m#1"), nil, 0)
		r.answer(r.a, nil, r.programGets(r.b, named, "m#1"), 0)
		r.programGets(r.a, unnamed, "")
		r.programGets(r.a, named, "m#2")
	})
}

func TestPausedProgramGetsNothing(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		r := start(t, false)
		for _, member := range []string{"worker-1", "10.0.0.2"} {
			r.ask(request(protocol.PauseMember, &protocol.PauseMemberHeader{Group: "G", Member: member}))
		}
		r.send(0, "first second")
		r.programGets(r.a, Program{Name: "worker-1", Addr: "10.0.0.1:1"}, "")
		r.programGets(r.a, Program{Addr: "10.0.0.2:1"}, "")
		r.programGets(r.a, Program{Addr: "10.0.0.3:1"}, "first#1")
		r.ask(request(protocol.PauseMember, &protocol.PauseMemberHeader{Group: "G", Member: "worker-1", Resume: true}))
		r.programGets(r.a, Program{Name: "worker-1", Addr: "10.0.0.1:1"}, "second#1")
	})
}
