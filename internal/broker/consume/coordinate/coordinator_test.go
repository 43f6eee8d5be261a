// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package coordinate

import (
	"context"
	"errors"
	"log/slog"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/goddard-mq/goddard/internal/broker/background"
	"github.com/goddard-mq/goddard/internal/disk/faultfs"
	"github.com/goddard-mq/goddard/internal/routing/coordinator"
	"github.com/goddard-mq/goddard/internal/testcluster/virtual"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

const (
	session   = 10 * time.Second
	rebalance = time.Minute
)

// fixture is a coordinator of the group "g" at the broker group "a", and the masters that get its rosters.
type fixture struct {
	*Coordinator
	t     *testing.T
	disk  *faultfs.Disk
	log   *testLog
	tasks *background.Group

	mu        sync.Mutex
	masters   coordinator.Masters
	refusal   error // of the masters
	rosters   []*protocol.Roster
	elsewhere *protocol.SavedGroup // is what the other masters have saved
}

func run(t *testing.T, test func(*testing.T, *fixture)) {
	virtual.Test(t, func(t *testing.T) {
		f := &fixture{t: t, disk: faultfs.NewDisk(), log: newLog(t, nil), masters: coordinator.Masters{"a": "a0"}}
		f.open()
		defer func() { f.tasks.Stop() }()
		test(t, f)
	})
}

// open starts the coordinator with what the disk has.
func (f *fixture) open() {
	f.tasks = background.NewGroup()
	f.Coordinator = New(Deps{
		Logger:     slog.New(slog.DiscardHandler),
		Background: f.tasks,
		Broker:     "a",
		Refusal:    func() error { return nil },
		Listed:     func(string) bool { return false },
		Masters: func(context.Context) (coordinator.Masters, error) {
			f.mu.Lock()
			defer f.mu.Unlock()
			return f.masters, nil
		},
		Peers: testPeers{f},
		Saved: OpenSaved(storageOn(f.disk, f.log)),
	})
}

type testPeers struct{ *fixture }

func (f testPeers) Publish(_ context.Context, _, _ string, r *protocol.Roster) (*protocol.RosterReceipt, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.rosters = append(f.rosters, r)
	if f.refusal != nil {
		return nil, f.refusal
	}
	lacks, err := f.d.Saved.Keep(r)
	return &protocol.RosterReceipt{Lacks: lacks}, err
}

func (f testPeers) Saved(context.Context, string, string) (*protocol.SavedGroup, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.elsewhere, f.refusal
}

func (f *fixture) change(do func()) {
	f.mu.Lock()
	defer f.mu.Unlock()
	do()
}

func (f *fixture) listed() (n int) {
	synctest.Wait()
	f.change(func() { n = len(f.rosters[len(f.rosters)-1].Members) })
	return n
}

func request(id, instance string, protocols ...string) *protocol.JoinGroupBody {
	req := &protocol.JoinGroupBody{
		Group: "g", ID: id, Instance: instance,
		SessionMillis:   int32(session.Milliseconds()),
		RebalanceMillis: int32(rebalance.Milliseconds()),
		ProtocolType:    "consumer",
	}
	if protocols == nil {
		protocols = []string{"range"}
	}
	for _, name := range protocols {
		req.Protocols = append(req.Protocols, protocol.GroupProtocol{Name: name, Metadata: []byte(name)})
	}
	return req
}

// start makes a call that may block, and returns when it does.
func start[B, R any](call func(*B) (*R, error), req *B) waiter[R] {
	w := newWaiter[R]()
	go func() {
		value, err := call(req)
		w <- outcome[R]{value, err}
	}()
	synctest.Wait()
	return w
}

func must[T any](t *testing.T, w waiter[T]) *T {
	t.Helper()
	value, err := w.wait()
	if err != nil {
		t.Fatal(err)
	}
	return value
}

func (f *fixture) want(cause, err error) {
	f.t.Helper()
	if !errors.Is(err, cause) {
		f.t.Fatalf("got %v, want %v", err, cause)
	}
}

func errOf[T any](_ T, err error) error { return err }

func as(j *protocol.JoinedGroup) *protocol.GroupMember {
	return &protocol.GroupMember{Group: "g", ID: j.ID, Generation: j.Generation}
}

func (f *fixture) commit(j *protocol.JoinedGroup) error {
	from := as(j)
	from.Commits = true
	return f.Heartbeat(from)
}

// settle lets members join together, and assigns each its own id. The first one is the leader.
func (f *fixture) settle(requests ...*protocol.JoinGroupBody) (members []*protocol.JoinedGroup) {
	f.t.Helper()
	var joins []waiter[protocol.JoinedGroup]
	for _, req := range requests {
		joins = append(joins, start(f.Join, req))
	}
	var assignments []protocol.CoordinatedMember
	for _, w := range joins {
		j := must(f.t, w)
		members = append(members, j)
		assignments = append(assignments, protocol.CoordinatedMember{ID: j.ID, Assignment: []byte(j.ID)})
	}
	syncs := make([]waiter[protocol.CoordinatedGroup], len(members))
	for i := len(members) - 1; i >= 0; i-- {
		syncs[i] = start(f.Sync, &protocol.SyncGroupBody{GroupMember: *as(members[i]), Assignments: assignments})
	}
	for i, w := range syncs {
		if got := string(must(f.t, w).Members[0].Assignment); got != members[i].ID {
			f.t.Fatalf("%s gets the assignment %q", members[i].ID, got)
		}
	}
	return members
}

// beat sends the heartbeats of a member for some time, and returns the last result.
func (f *fixture) beat(j *protocol.JoinedGroup, d time.Duration) (err error) {
	for range d / time.Second {
		synctest.Sleep(time.Second)
		err = f.Heartbeat(as(j))
	}
	return err
}

func TestMembersThatStartTogetherShareAGeneration(t *testing.T) {
	run(t, func(t *testing.T, f *fixture) {
		m := f.settle(request("", "", "own", "range", "sticky"), request("", "", "sticky", "range"), request("", "", "sticky", "range"))
		if m[0].Generation != 1 || m[2].Generation != 1 || m[2].Leader != m[0].ID || m[0].Protocol != "sticky" {
			t.Errorf("got %+v and %+v", m[0], m[2])
		}
		if len(m[0].Members) != 3 || string(m[0].Members[1].Metadata) != "sticky" || m[1].Members != nil {
			t.Errorf("the leader gets %+v, another member %+v", m[0].Members, m[1].Members)
		}
		if g, err := f.Describe("g"); err != nil || g.Phase != protocol.PhaseStable || len(g.Members) != 3 || f.listed() != 3 {
			t.Errorf("described as %+v, %v", g, err)
		}
	})
}

func TestCommitsFollowTheGeneration(t *testing.T) {
	run(t, func(t *testing.T, f *fixture) {
		old := f.settle(request("", ""))[0]
		second := start(f.Join, request("", ""))
		f.want(protocol.ErrRebalancing, f.Heartbeat(as(old)))
		f.want(nil, f.commit(old))
		now := must(t, start(f.Join, request(old.ID, "")))
		must(t, second)
		f.want(protocol.ErrOldGeneration, f.commit(old))
		f.want(protocol.ErrRebalancing, f.commit(now))
		must(t, start(f.Sync, &protocol.SyncGroupBody{GroupMember: *as(now)}))
		f.want(nil, f.commit(now))
		f.want(protocol.ErrOldGeneration, f.commit(old))
	})
}

func TestStaleMemberIsRemovedByItsHeartbeat(t *testing.T) {
	run(t, func(t *testing.T, f *fixture) {
		j := f.settle(request("", ""))[0]
		from := as(j)
		from.Commits = true
		f.want(nil, f.Leave(from))
		j = f.settle(request(j.ID, ""))[0]
		f.want(nil, f.commit(j)) // The master of the queue refuses it.
		f.want(protocol.ErrUnknownMember, f.Heartbeat(as(j)))
		f.want(protocol.ErrUnknownMember, f.commit(j))
	})
}

func TestSilentMemberExpires(t *testing.T) {
	run(t, func(t *testing.T, f *fixture) {
		m := f.settle(request("", ""), request("", ""))
		f.want(nil, f.beat(m[1], session-time.Second))
		f.want(protocol.ErrRebalancing, f.beat(m[1], time.Second))
		f.want(protocol.ErrUnknownMember, f.commit(m[0]))
		f.want(protocol.ErrUnknownMember, errOf(f.Join(request(m[0].ID, ""))))
		f.settle(request(m[1].ID, ""))
		time.Sleep(session)
		if f.listed() != 0 || f.Has("g") || f.bytes != 0 {
			t.Errorf("the empty group is kept, with %d bytes", f.bytes)
		}
	})
}

func TestMemberThatOnlySendsHeartbeatsCannotBlockTheGroup(t *testing.T) {
	run(t, func(t *testing.T, f *fixture) {
		stuck := f.settle(request("", ""))[0]
		w := start(f.Join, request("", ""))
		f.want(protocol.ErrRebalancing, f.beat(stuck, rebalance-time.Second))
		f.want(protocol.ErrUnknownMember, f.beat(stuck, time.Second))
		leader := must(t, w) // It has waited for longer than its session.
		f.want(nil, f.beat(leader, rebalance-time.Second))
		f.want(protocol.ErrUnknownMember, f.beat(leader, time.Second))
	})
}

func TestLeaderThatLeavesReleasesTheWaitingMembers(t *testing.T) {
	run(t, func(t *testing.T, f *fixture) {
		first, second := start(f.Join, request("", "")), start(f.Join, request("", ""))
		leader, other := must(t, first), must(t, second)
		w := start(f.Sync, &protocol.SyncGroupBody{GroupMember: *as(other)})
		f.want(nil, f.Leave(as(leader)))
		f.want(protocol.ErrRebalancing, errOf(w.wait()))
		if j := f.settle(request(other.ID, ""))[0]; j.Leader != other.ID || f.listed() != 1 {
			t.Errorf("got %+v", j)
		}
	})
}

func TestRepeatedJoinKeepsTheGeneration(t *testing.T) {
	run(t, func(t *testing.T, f *fixture) {
		m := f.settle(request("", ""), request("", ""))
		if j := must(t, start(f.Join, request(m[1].ID, ""))); j.Generation != 1 {
			t.Errorf("got %+v", j)
		}
		f.want(nil, f.Heartbeat(as(m[0])))
		start(f.Join, request(m[1].ID, "", "range", "new"))
		f.want(protocol.ErrRebalancing, f.Heartbeat(as(m[0])))
	})
}

func TestStaticMemberReturnsWithoutARebalance(t *testing.T) {
	run(t, func(t *testing.T, f *fixture) {
		m := f.settle(request("", "one"), request("", "two"))
		back := must(t, start(f.Join, request("", "one")))
		own := must(t, start(f.Sync, &protocol.SyncGroupBody{GroupMember: *as(back)}))
		if back.Generation != 1 || !back.Assigned || back.ID == m[0].ID || string(own.Members[0].Assignment) != m[0].ID {
			t.Errorf("got %+v with %+v", back, own)
		}
		f.want(nil, f.Heartbeat(as(m[1])))
		former := as(m[0])
		former.Instance = "one"
		f.want(protocol.ErrFencedInstance, f.Heartbeat(former))
		f.want(protocol.ErrFencedInstance, f.Leave(former))
		f.want(nil, f.Leave(&protocol.GroupMember{Group: "g", Instance: "one"}))
		f.want(protocol.ErrRebalancing, f.Heartbeat(as(m[1])))
	})
}

func TestStaticMemberKeepsItsShareDuringItsSession(t *testing.T) {
	run(t, func(t *testing.T, f *fixture) {
		patient := request("", "one")
		patient.SessionMillis = int32(MaxSession.Milliseconds())
		f.settle(patient)
		if j := must(t, start(f.Join, request("", ""))); j.Leader != j.ID || len(j.Members) != 2 {
			t.Errorf("got %+v", j)
		}
	})
}

func TestPromisedID(t *testing.T) {
	run(t, func(t *testing.T, f *fixture) {
		ask := request("", "")
		ask.AsksForID = true
		early, late := must(t, start(f.Join, ask)), must(t, start(f.Join, ask))
		if early.Generation != protocol.NoGeneration || f.Has("g") {
			t.Fatalf("got %+v", early)
		}
		f.settle(request(early.ID, ""))
		time.Sleep(promiseTime + time.Second)
		f.want(protocol.ErrUnknownMember, errOf(f.Join(request(late.ID, ""))))
	})
}

func TestRefusedJoinsLeaveTheGroupAlone(t *testing.T) {
	run(t, func(t *testing.T, f *fixture) {
		j := f.settle(request("", ""))[0]
		refused := func(cause error, change func(*protocol.JoinGroupBody)) {
			t.Helper()
			req := request("", "")
			change(req)
			f.want(cause, errOf(f.Join(req)))
		}
		refused(protocol.ErrSessionTimeout, func(r *protocol.JoinGroupBody) { r.SessionMillis = 1 })
		refused(protocol.ErrNoCommonProtocol, func(r *protocol.JoinGroupBody) { r.Protocols = nil })
		refused(protocol.ErrNoCommonProtocol, func(r *protocol.JoinGroupBody) { r.Protocols[0].Name = "other" })
		refused(protocol.ErrNoCommonProtocol, func(r *protocol.JoinGroupBody) { r.ProtocolType = "connect" })
		refused(protocol.ErrGroupFull, func(r *protocol.JoinGroupBody) { r.Protocols[0].Metadata = make([]byte, MaxGroupBytes) })
		f.want(nil, f.Heartbeat(as(j)))
	})
}

func TestGroupMovesToAnotherCoordinator(t *testing.T) {
	run(t, func(t *testing.T, f *fixture) {
		j := f.settle(request("", ""))[0]
		w := start(f.Join, request("", ""))
		f.change(func() { f.masters = coordinator.Masters{"b": "b0"} })
		f.want(protocol.ErrNotCoordinator, errOf(w.wait()))
		f.want(protocol.ErrNotCoordinator, f.commit(j))
		if f.listed() != 2 {
			t.Error("the members are not listed until they have moved")
		}
		f.change(func() { f.masters = coordinator.Masters{"a": "a0"} })
		f.want(nil, f.commit(j))
	})
}

func TestRefusalOfAMasterEndsTheGroup(t *testing.T) {
	run(t, func(t *testing.T, f *fixture) {
		f.change(func() { f.refusal = errors.New("no response") })
		j := f.settle(request("", ""))[0]
		f.change(func() { f.refusal = errOtherProtocol("g") })
		f.want(protocol.ErrUnknownMember, f.beat(j, renewal+time.Second))
		f.want(protocol.ErrOtherProtocol, errOf(f.Join(request("", ""))))
		if f.listed() != 0 {
			t.Error("the refused member stays listed")
		}
		f.change(func() { f.refusal = protocol.ErrNotCoordinator.Refuse("another one does") })
		f.want(protocol.ErrNotCoordinator, errOf(f.Join(request("", ""))))
	})
}
