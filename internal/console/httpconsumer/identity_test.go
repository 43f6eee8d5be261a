// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package httpconsumer

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/admin/groupadmin"
	"github.com/goddard-mq/goddard/internal/budget/metered"
	"github.com/goddard-mq/goddard/internal/testcluster/virtual"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// programGets expects a message as BODY#ATTEMPT, or with "" none, and returns its receipt.
func (r *rig) programGets(s *Service, from Program, want string) []string {
	r.Helper()
	memory := metered.FromContext(r.Context()).Reservation()
	messages, err := s.Receive(r.Context(), Subscription{Group: "G", Topic: "T"}, from, Request{Max: 1, Wait: 10 * time.Second}, &memory)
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
		first, second := Program{Name: "cache-1", Addr: "10.0.0.1:1"}, Program{Name: "cache-2", Addr: "10.0.0.1:2"}
		r.programGets(r.a, first, "")
		r.programGets(r.a, second, "")
		r.send(0, "m")
		r.answer(r.a, r.programGets(r.b, second, "m#1"), nil, 0)
		r.answer(r.a, nil, r.programGets(r.b, first, "m#1"), 0)
		r.programGets(r.a, second, "")
		r.programGets(r.a, first, "m#2")
	})
}

func TestProgramOfALaneGetsItsShare(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		r := start(t, false)
		setShare := func(percent int) {
			r.ask(&remoting.Command{
				Code: protocol.UpdateAndCreateSubscriptionGroup,
				Body: fmt.Appendf(nil, `{"groupName":"L","attributes":{"+lane.of":"G","+lane.percent":"%d"}}`, percent),
			})
		}
		r.getsNothing(r.a)
		setShare(100)
		r.send(0, "new")
		setShare(0)
		r.send(0, "old")
		r.answer(r.a, r.gets(r.a, "old#1"), nil, 0)
		r.getsNothing(r.a)
		memory := metered.FromContext(r.Context()).Reservation()
		got, err := r.b.Receive(r.Context(), Subscription{Group: "L", Topic: "T"}, Program{}, Request{Max: 32, Wait: time.Second}, &memory)
		if err != nil || len(got) != 1 || string(got[0].Body) != "new" {
			t.Errorf("the lane received %+v: %v", got, err)
		}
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

func TestNamedProgramsNeedTheSameSubscription(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		r := start(t, false)
		r.programGets(r.a, Program{Name: "worker-1"}, "")
		for _, other := range []Program{{Name: "worker-2"}, {}} {
			memory := metered.FromContext(r.Context()).Reservation()
			_, err := r.a.Receive(r.Context(), Subscription{Group: "G", Topic: "T", Tag: "x"}, other, Request{Max: 1}, &memory)
			if _, conflict := errors.AsType[*ConflictError](err); !conflict {
				t.Errorf("%+v receives with another tag: %v", other, err)
			}
			r.programGets(r.a, other, "")
		}
	})
}

func TestProgramNeedsANameAfterTheSwitchAndKeepsTheBacklog(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		r := start(t, false)
		unnamed := Program{Addr: "10.0.0.2:1"}
		r.send(0, "done backlog")
		r.answer(r.a, r.programGets(r.a, unnamed, "done#1"), nil, 0)
		r.ask(&remoting.Command{
			Code: protocol.UpdateAndCreateSubscriptionGroup,
			Body: []byte(`{"groupName":"G","attributes":{"+deliver.to":"all"}}`),
		})
		time.Sleep(time.Second)
		memory := metered.FromContext(r.Context()).Reservation()
		_, err := r.a.Receive(r.Context(), Subscription{Group: "G", Topic: "T"}, unnamed, Request{Max: 1, Wait: time.Minute}, &memory)
		if !errors.Is(err, admin.ErrInvalid) {
			t.Errorf("without a name: %v", err)
		}
		r.programGets(r.a, Program{Name: "cache-1", Addr: unnamed.Addr}, "backlog#1")
	})
}

func TestPausedProgramInAGroupThatPulls(t *testing.T) {
	t.Parallel()
	for _, name := range []string{"worker-1", "worker@east"} {
		virtual.Run(t, name, func(t *testing.T) {
			r := start(t, false)
			worker := Program{Name: name, Addr: "10.0.0.1:1"}
			r.send(0, "forgotten")
			r.programGets(r.a, worker, "forgotten#1")
			time.Sleep(ackTime + time.Second) // now it is in the retry topic of POP
			handled := make(chan string, 1)
			other := r.pull(func(body string) error {
				handled <- body
				return nil
			})
			r.programGets(r.a, worker, "forgotten#2")
			r.programGets(r.a, worker, "")

			byName, err := groupadmin.PauseMember(r.Context(), r.a.admin, admin.Target{}, "G", worker.Name)
			r.must(err)
			if len(byName.Clients) != 1 || !strings.Contains(byName.Clients[0], protocol.PullerInstance) {
				t.Fatalf("the name matches the members %q", byName.Clients)
			}
			listed := byName.Clients[0]
			r.ask(request(protocol.PauseMember, &protocol.PauseMemberHeader{Group: "G", Member: listed}))
			r.ask(request(protocol.PauseMember, &protocol.PauseMemberHeader{Group: "G", Member: worker.Name, Resume: true}))
			time.Sleep(idleTime + ackTime) // the puller stops, and the retry is due again
			if len(handled) == 0 || <-handled != "forgotten" {
				t.Fatal("the member that is not paused has not got the retry")
			}
			r.must(other.Close())
			r.send(0, "later")
			r.programGets(r.a, worker, "")
			r.programGets(r.b, worker, "")
			r.ask(request(protocol.PauseMember, &protocol.PauseMemberHeader{Group: "G", Member: listed, Resume: true}))
			r.programGets(r.a, worker, "later#1")
		})
	}
}
