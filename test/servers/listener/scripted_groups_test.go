// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package listener_test

import (
	"context"
	"errors"
	"log/slog"
	"maps"
	"net"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/goddard-mq/goddard/internal/listener"
	"github.com/goddard-mq/goddard/internal/testcluster/testrun"
	"github.com/goddard-mq/goddard/internal/testcluster/testsite"
	"github.com/goddard-mq/goddard/internal/testcluster/virtual"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// scriptedBroker is the master of a broker group. The test decides how it behaves before a client connects.
type scriptedBroker struct {
	code     int32         // of its responses
	body     string        // of its responses
	delay    time.Duration // before each response
	dialTime time.Duration // that the listener needs to connect
	downFor  time.Duration // from the start of the test; the broker refuses connections for so long

	mu       sync.Mutex
	received []string // names of the requests, and for a send its body
	dials    int
}

// forever is longer than any test.
const forever = 24 * time.Hour

func (b *scriptedBroker) ServeCommand(x *remoting.Exchange) {
	reply := x.ReplyTo()
	isClientLeft := x.Request.Fields.Text("clientLeft") != ""
	if x.Request.Code == protocol.DeclareOrigin || x.Request.Code == protocol.OpenTunnel || isClientLeft {
		reply.Send(&remoting.Command{})
		return
	}
	name := protocol.CodeName(x.Request.Code)
	if x.Request.Code == protocol.SendMessageV2 {
		name = string(x.Request.Body)
	}
	b.mu.Lock()
	b.received = append(b.received, name)
	b.mu.Unlock()
	time.AfterFunc(b.delay, func() { reply.Send(&remoting.Command{Code: b.code, Body: []byte(b.body)}) })
}

// requests returns what the broker has received so far, separated by blanks.
func (b *scriptedBroker) requests() string {
	b.mu.Lock()
	defer b.mu.Unlock()
	return strings.Join(b.received, " ")
}

// scriptedSite is a listener in virtual time that relays to scripted brokers.
type scriptedSite struct {
	*site
	began time.Time

	mu      sync.Mutex
	masters map[string]map[int64]string // as in listener.View
	brokers map[string]*scriptedBroker  // by address
}

// startScripted starts a listener. The brokers are the masters of the groups in groupNames, in that order.
func startScripted(t *testing.T, brokers ...*scriptedBroker) *scriptedSite {
	s := &scriptedSite{
		site:    &site{Site: testsite.New(t), t: t},
		began:   time.Now(),
		masters: map[string]map[int64]string{},
		brokers: map[string]*scriptedBroker{},
	}
	s.client = s.Process(clientHost)
	s.behind.Store(&server{Machine: s.NewMachine("10.7.0.1")})
	for i, b := range brokers {
		s.setMaster(groupNames[i], b)
	}

	process := s.Process("10.7.0.1")
	l, err := listener.Open(listener.Config{Name: "outside", Bind: "10.7.0.1:9880"}, func(addr string) (net.Listener, error) {
		return process.Listen(t.Context(), "tcp", addr)
	})
	check(t, err)
	relay := listener.New([]*listener.Listener{l}, listener.Deps{
		Logger:  slog.New(slog.DiscardHandler),
		Metrics: prometheus.NewRegistry(),
		View:    s.view,
		Local:   func(string) listener.Broker { return nil },
		Sign:    func(req *remoting.Command) *remoting.Command { return req },
		Dial: func(ctx context.Context, addr string) (net.Conn, error) {
			if err := s.beforeDial(ctx, addr); err != nil {
				return nil, err
			}
			return process.Dial(ctx, addr)
		},
	})
	check(t, relay.Start(nil))
	go func() { _ = relay.Run(t.Context()) }()
	t.Cleanup(func() {
		ctx, cancel := context.WithTimeout(context.Background(), time.Second)
		defer cancel()
		_ = relay.Shutdown(ctx)
		time.Sleep(time.Minute) // for the timers of the brokers
	})
	return s
}

// setMaster starts a broker at a new address, and makes it the master of a group.
func (s *scriptedSite) setMaster(group string, b *scriptedBroker) {
	s.setMasterOn("10.7.0.2", group, b)
}

func (s *scriptedSite) setMasterOn(host, group string, b *scriptedBroker) {
	l, err := s.Process(host).Listen(s.t.Context(), "tcp", host+":0")
	check(s.t, err)
	conns := remoting.NewServer(b, remoting.DefaultConfig())
	go func() { _ = conns.Serve(l) }()
	s.t.Cleanup(func() { _ = conns.Close() })
	s.mu.Lock()
	defer s.mu.Unlock()
	s.brokers[l.Addr().String()] = b
	s.masters[group] = map[int64]string{protocol.MasterID: l.Addr().String()}
}

func (s *scriptedSite) view(context.Context) (listener.View, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return listener.View{Brokers: maps.Clone(s.masters)}, nil
}

// beforeDial delays or refuses a connection, as the script of the broker says.
func (s *scriptedSite) beforeDial(ctx context.Context, addr string) error {
	s.mu.Lock()
	b := s.brokers[addr]
	s.mu.Unlock()
	b.mu.Lock()
	b.dials++
	b.mu.Unlock()
	if time.Since(s.began) < b.downFor {
		return errors.New("connection refused")
	}
	select {
	case <-time.After(b.dialTime):
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

func TestAnswersOfSeveralGroups(t *testing.T) {
	t.Parallel()
	type brokers = []*scriptedBroker
	accepts := func() *scriptedBroker { return &scriptedBroker{} }
	down := func() *scriptedBroker { return &scriptedBroker{downFor: forever} }
	refuses := func() *scriptedBroker { return &scriptedBroker{code: protocol.NoPermission} }
	says := func(body string) *scriptedBroker { return &scriptedBroker{body: body} }
	after := func(delay time.Duration, b *scriptedBroker) *scriptedBroker {
		b.delay = delay
		return b
	}
	const (
		unavailable = protocol.ServiceNotAvailable
		refusal     = protocol.NoPermission
		deletion    = protocol.DeleteTopicInBroker
		listing     = protocol.GetConsumerListByGroup
		assignment  = `{"messageQueueAssignments":[]}`
	)
	for _, row := range []struct {
		situation string
		request   int32
		brokers   brokers
		code      int32
		text      string
	}{
		{"all groups delete", deletion, brokers{accepts(), accepts(), accepts()}, ok, ""},
		{"a deletion waits for a slow group", deletion, brokers{accepts(), after(5*time.Second, refuses())}, refusal, "broker-b"},
		{"one group is down", deletion, brokers{accepts(), down(), accepts()}, unavailable, "only 2 of 3"},
		{"one group stops", deletion, brokers{accepts(), {code: protocol.GoAway}}, unavailable, "only 1 of 2"},
		{"one group refuses", deletion, brokers{accepts(), accepts(), refuses()}, refusal, "only 2 of 3"},
		{"the first failed group is named", deletion, brokers{accepts(), down(), refuses()}, unavailable, "broker-b"},
		{"a list of topics", protocol.DeleteTopicInBrokerList, brokers{accepts(), refuses()}, refusal, "only 1 of 2"},
		{"a list of groups", protocol.DeleteSubscriptionGroupList, brokers{accepts(), refuses()}, refusal, "only 1 of 2"},
		{"no group deletes", deletion, brokers{down(), refuses()}, refusal, ""},
		{"all groups are down", deletion, brokers{down(), down()}, unavailable, "cannot reach broker-a"},

		{"a heartbeat while a group is down", protocol.HeartBeat, brokers{down(), after(2*time.Second, accepts())}, ok, ""},
		{"a heartbeat that a group refuses", protocol.HeartBeat, brokers{accepts(), refuses()}, refusal, ""},
		{"a heartbeat leaves out a slow group", protocol.HeartBeat, brokers{after(time.Second, refuses()), accepts()}, ok, ""},
		{"a heartbeat waits for the first success", protocol.HeartBeat, brokers{down(), after(4*time.Second, accepts())}, ok, ""},
		{"a heartbeat that reaches no group", protocol.HeartBeat, brokers{down(), down()}, unavailable, ""},
		{"leaving that a group refuses", protocol.UnregisterClient, brokers{down(), accepts(), refuses()}, refusal, ""},

		{"the members of all groups", listing,
			brokers{says(`{"consumerIdList":["c","b"]}`), says(`{"consumerIdList":["a","c"]}`)}, ok, `["a","b","c"]`},
		{"members in a refusal do not count", listing,
			brokers{{code: refusal, body: `{"consumerIdList":["x"]}`}, says(`{"consumerIdList":["a"]}`)}, ok, `["a"]`},
		{"no group knows members", listing, brokers{down(), refuses()}, refusal, ""},
		{"the assignment of the group that knows the consumer", protocol.QueryAssignment,
			brokers{{code: refusal, body: assignment}, says(`{}`), says(assignment)}, ok, assignment},
	} {
		virtual.Run(t, row.situation, func(t *testing.T) {
			s := startScripted(t, row.brokers...)
			s.connect(balancer).want(row.code, request(row.request, "", "{}"), row.text)
		})
	}
}

// A client that has given up may have sent later messages on another connection, which the old request would overtake.
func TestRequestThatTheClientHasGivenUpIsNotRelayed(t *testing.T) {
	t.Parallel()
	oneway := func(w *wire, body string) { check(w.t, w.Oneway(send("broker-a", body))) }

	virtual.Run(t, "the client has closed its connection", func(t *testing.T) {
		b := &scriptedBroker{dialTime: time.Second}
		w := startScripted(t, b).connect(balancer)
		w.Go(send("broker-a", "abandoned"), time.Minute, func(*remoting.Command, error) {})
		oneway(w, "oneway")
		time.Sleep(100 * time.Millisecond)
		check(t, w.Close())
		time.Sleep(10 * time.Second)
		if got := b.requests(); got != "oneway" {
			t.Errorf("the broker has received %q, want only the request for which nobody waits", got)
		}
	})

	virtual.Run(t, "the request has waited too long", func(t *testing.T) {
		s := startScripted(t, &scriptedBroker{dialTime: forever})
		next := &scriptedBroker{dialTime: 2 * time.Second}
		w := s.connect(balancer)
		time.AfterFunc(2*time.Second, func() {
			s.setMaster("broker-a", next)
			w.Go(send("broker-a", "recent"), time.Minute, func(*remoting.Command, error) {})
		})
		oneway(w, "oneway")
		w.want(protocol.ServiceNotAvailable, send("broker-a", "old"), "waited too long")
		w.want(ok, send("broker-a", "new"))
		if got := next.requests(); got != "oneway recent new" {
			t.Errorf("the broker has received %q", got)
		}
	})
}

func TestRequestsWaitForOneConnectionInTheirOrder(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		b := &scriptedBroker{dialTime: time.Second}
		w := startScripted(t, b).connect(balancer)
		bodies := []string{"first", "second", "third"}
		for _, body := range bodies {
			w.Go(send("broker-a", body), time.Minute, func(*remoting.Command, error) {})
			time.Sleep(100 * time.Millisecond)
		}
		w.want(ok, send("broker-a", "waits"))
		w.want(ok, send("broker-a", "direct"))
		want := strings.Join(slices.Concat(bodies, []string{"waits", "direct"}), " ")
		got := b.requests()
		b.mu.Lock()
		defer b.mu.Unlock()
		if got != want || b.dials != 1 {
			t.Errorf("the broker has received %q on %d connections, want %q on one", got, b.dials, want)
		}
	})
}

func TestRequestWaitsForAnElectionButNotForAnOutage(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		returns := &scriptedBroker{downFor: time.Second}
		s := startScripted(t, returns, &scriptedBroker{downFor: forever})
		w := s.connect(balancer)
		w.want(ok, send("broker-a", "after a second"))

		time.Sleep(10 * time.Second) // the earlier failure must not shorten the next wait
		s.setMaster("broker-a", &scriptedBroker{downFor: time.Since(s.began) + 2*time.Second})
		time.Sleep(time.Second)
		w.want(ok, send("broker-a", "after another second"))

		w.want(protocol.ServiceNotAvailable, send("broker-b", "waits"), "cannot reach broker-b")
		began := time.Now()
		w.want(protocol.ServiceNotAvailable, send("broker-b", "does not wait"), "cannot reach broker-b")
		if waited := time.Since(began); waited > 100*time.Millisecond {
			t.Errorf("a request for a group that is known to be down has waited %s", waited)
		}
	})
}

func TestNewMasterGetsOnlyAnAcceptedHeartbeat(t *testing.T) {
	t.Parallel()
	beat := protocol.CodeName(protocol.HeartBeat)
	for situation, row := range map[string]struct {
		code int32
		want string
	}{
		"accepted": {ok, beat},
		"refused":  {protocol.NoPermission, ""},
	} {
		virtual.Run(t, situation, func(t *testing.T) {
			old := &scriptedBroker{code: row.code}
			s := startScripted(t, old)
			resp := s.connect(balancer).want(row.code, heartbeat("member"))
			if (len(resp.Fields) > 0) != (row.code == ok) {
				t.Errorf("the response has the fields %q; only a success asks for the subscriptions", resp.Fields)
			}
			next := &scriptedBroker{}
			s.setMaster("broker-a", next)
			time.Sleep(5 * time.Second)
			if old.requests() != beat+" END_LONG_POLLS" || next.requests() != row.want {
				t.Errorf("the old master has received %q, and the new master %q", old.requests(), next.requests())
			}
		})
	}
}

func TestLateAnswerOfAGroupIsDropped(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		late := &scriptedBroker{code: protocol.NoPermission, delay: 2 * time.Second}
		s := startScripted(t, &scriptedBroker{}, late)
		w := s.connect(balancer)
		w.want(ok, heartbeat("member"))
		time.Sleep(5 * time.Second)
		w.want(protocol.NoPermission, send("broker-b", "refused"))

		next := &scriptedBroker{}
		s.setMaster("broker-a", next)
		time.Sleep(5 * time.Second)
		if next.requests() == "" {
			t.Error("the late refusal has ended the membership of the client")
		}
	})
}

func TestListenerFollowsAMasterThatItCannotReach(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		old, next := &scriptedBroker{}, &scriptedBroker{}
		s := startScripted(t, old)
		w := s.connect(balancer)
		w.want(ok, heartbeat("member"))

		heal := s.Cut(virtual.Between("10.7.0.1", "10.7.0.2"))
		stuck := make(chan int32, 2)
		for _, req := range []*remoting.Command{pull("broker-a", 0), send("broker-a", "held-back")} {
			w.Go(req, time.Minute, func(resp *remoting.Command, err error) {
				if err == nil {
					stuck <- resp.Code
				}
			})
		}
		connecting := s.connect(balancer)
		waited := make(chan bool, 1)
		connecting.Go(send("broker-a", "waits"), time.Minute, func(resp *remoting.Command, err error) {
			waited <- err == nil && resp.Code == ok
		})
		time.Sleep(time.Second)

		s.setMasterOn("10.7.0.3", "broker-a", next)
		testrun.Within(t, 1200*time.Millisecond, "the requests on the dead connection fail", func() bool { return len(stuck) == 2 })
		if code := <-stuck; code != protocol.ServiceNotAvailable {
			t.Errorf("a request on the dead connection gets the code %d", code)
		}
		if !<-waited {
			t.Error("a send that has waited for a connection does not go to the new master")
		}
		w.want(ok, send("broker-a", "later"))
		if got := next.requests(); !strings.Contains(got, "HEART_BEAT") || !strings.HasSuffix(got, "later") {
			t.Errorf("the new master has received %q", got)
		}
		heal()
		time.Sleep(5 * time.Second)
		if got := old.requests(); strings.Contains(got, "held-back") {
			t.Errorf("a send has reached the former master after a later one has reached the new master: %q", got)
		}
	})
}
