// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package groupcheck

import (
	"context"
	"log/slog"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"go.uber.org/goleak"

	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

type text struct {
	mu sync.Mutex
	b  strings.Builder
}

func (t *text) Write(p []byte) (int, error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.b.Write(p)
}

func (t *text) take() string {
	t.mu.Lock()
	defer t.mu.Unlock()
	defer t.b.Reset()
	return t.b.String()
}

// fixture is a checker of groups that the test changes, with limits of 2 and 5 minutes.
type fixture struct {
	*Checker
	log    text
	groups []*Group
	now    time.Time
	every  time.Duration
}

func newFixture(groups ...*Group) *fixture {
	f := &fixture{groups: groups, now: time.Unix(1_000_000, 0), every: time.Second}
	f.Checker = New(Config{
		Logger: slog.New(slog.NewTextHandler(&f.log, nil)),
		Groups: func(show func(*Group)) {
			for _, g := range f.groups {
				show(g)
			}
		},
		Limits: func() Limits { return Limits{Every: f.every, Unconsumed: 2 * time.Minute, Stuck: 5 * time.Minute} },
	})
	return f
}

// check advances the clock by d, checks, and returns the faults with their clients and queues.
func (f *fixture) check(d time.Duration) string {
	f.now = f.now.Add(d)
	f.Check(f.now)
	var all []string
	for _, x := range f.Faults("").Faults {
		line := x.Kind + " " + x.Topic
		if len(x.Queues) > 0 {
			line += " " + queueList(x.Queues)
		}
		if len(x.Clients) > 0 {
			line += " of " + strings.Join(x.Clients, "+")
		}
		all = append(all, line)
	}
	return strings.Join(all, "; ")
}

const conn1, conn2 = 11, 12

// aGroup has the members c1 and c2 and a topic of two queues with ten messages each, in
// which it has committed 4 and 10.
func aGroup() *Group {
	return &Group{
		Name: "G", Members: []Member{{"c1", conn1}, {"c2", conn2}}, CheckProgress: true,
		Topics:    []Topic{{"T", []Queue{{0, 10, 4, true, 0, 0, 10, nil}, {0, 10, 10, true, 0, 0, 10, nil}}}},
		LockOwner: func(_, _ string, _ int32) string { return "" },
	}
}

func TestProgress(t *testing.T) {
	t.Parallel()
	const minute = time.Minute
	type step struct {
		after  time.Duration
		change func(g *Group, q *Queue, now int64) // q is queue 0
		want   string
	}
	pulledBy := func(conn uint64) func(*Group, *Queue, int64) {
		return func(_ *Group, q *Queue, now int64) { q.PulledAt, q.PulledBy = now, conn }
	}
	for _, c := range []struct {
		situation string
		steps     []step
	}{
		{"nobody pulls a queue in which messages wait", []step{
			{0, nil, ""}, {2*minute - 1, nil, ""}, {1, nil, "unconsumed_queue T queue 0"}, {minute, nil, "unconsumed_queue T queue 0"},
			{1, func(_ *Group, q *Queue, _ int64) { q.Committed = 5 }, ""},
		}},
		{"a member pulls and does not commit", []step{
			{0, pulledBy(conn2), ""}, {4 * minute, pulledBy(conn2), ""}, {minute, pulledBy(conn2), "stuck_member T queue 0 of c2"},
			{1, func(_ *Group, q *Queue, _ int64) { q.Committed = 5 }, ""}, {4 * minute, nil, ""},
		}},
		{"a member pulled once and only sends heartbeats since: its buffer is full", []step{
			{0, pulledBy(conn2), ""}, {4 * minute, nil, ""}, {minute, nil, "stuck_member T queue 0 of c2"},
		}},
		{"who pulled last is gone", []step{
			{0, pulledBy(99), ""}, {2*minute - 1, nil, ""}, {1, nil, "unconsumed_queue T queue 0"},
		}},
		{"somebody pulls who is no member", []step{
			{0, pulledBy(99), ""}, {10 * minute, pulledBy(99), ""}, {minute, nil, ""}, {minute, nil, "unconsumed_queue T queue 0"},
		}},
		{"a slow member commits now and then", []step{
			{0, pulledBy(conn1), ""},
			{4 * minute, func(_ *Group, q *Queue, _ int64) { q.Committed++ }, ""},
			{4 * minute, func(_ *Group, q *Queue, _ int64) { q.Committed++ }, ""},
			{4 * minute, func(_ *Group, q *Queue, _ int64) { q.Committed-- }, ""},
		}},
		{"a queue at rest gets a message after an hour", []step{
			{0, func(_ *Group, q *Queue, now int64) { q.Committed, q.PulledAt, q.PulledBy = 10, now, conn1 }, ""},
			{60 * minute, func(_ *Group, q *Queue, _ int64) { q.End = 11 }, ""},
			{minute, nil, ""}, {5 * minute, nil, "stuck_member T queue 0 of c1"},
		}},
		{"nothing waits, nobody pulls", []step{
			{0, func(_ *Group, q *Queue, _ int64) { q.Committed = 10 }, ""}, {60 * minute, nil, ""},
		}},
		{"an empty queue", []step{
			{0, func(_ *Group, q *Queue, _ int64) { *q = Queue{} }, ""}, {60 * minute, nil, ""},
		}},
		{"the messages that waited expired", []step{
			{0, func(_ *Group, q *Queue, _ int64) { q.First = 10 }, ""}, {60 * minute, nil, ""},
		}},
		{"a commit beyond the end", []step{
			{0, func(_ *Group, q *Queue, _ int64) { q.Committed = 99 }, "offset_beyond_end T queue 0"},
			{60 * minute, nil, "offset_beyond_end T queue 0"},
			{1, func(_ *Group, q *Queue, _ int64) { q.End = 99 }, ""},
		}},
		{"never committed, nobody pulls", []step{
			{0, func(_ *Group, q *Queue, _ int64) { q.HasCommitted = false }, ""}, {2 * minute, nil, "unconsumed_queue T queue 0"},
		}},
		{"never committed, pulled", []step{
			{0, func(_ *Group, q *Queue, now int64) { q.HasCommitted, q.PulledAt, q.PulledBy = false, now, conn1 }, ""},
			{5 * minute, nil, "stuck_member T queue 0 of c1"},
		}},
		{"members that pull as they like and keep their progress elsewhere", []step{
			{0, func(g *Group, q *Queue, now int64) {
				g.PullMode, q.HasCommitted, q.PulledAt, q.PulledBy = true, false, now, conn1
			}, ""},
			{60 * minute, nil, ""},
		}},
		{"members that pull as they like and commit here", []step{
			{0, func(g *Group, q *Queue, now int64) { g.PullMode, q.PulledAt, q.PulledBy = true, now, conn1 }, ""},
			{5 * minute, nil, "stuck_member T queue 0 of c1"},
		}},
		{"an ordered member holds the queue that another pulled before", []step{
			{0, func(g *Group, q *Queue, now int64) {
				q.PulledAt, q.PulledBy, g.LockOwner = now, conn1, func(_, _ string, _ int32) string { return "c2" }
			}, ""},
			{5 * minute, nil, "stuck_member T queue 0 of c2"},
		}},
		{"a dead client holds the queue", []step{
			{0, func(g *Group, q *Queue, _ int64) { g.LockOwner = func(_, _ string, _ int32) string { return "dead" } }, ""},
			{2 * minute, nil, "unconsumed_queue T queue 0 of dead"},
		}},
		{"a group that is not judged: broadcasting, disabled", []step{
			{0, func(g *Group, _ *Queue, _ int64) { g.CheckProgress = false }, ""}, {60 * minute, nil, ""},
		}},
		{"two queues of one member", []step{
			{0, func(g *Group, q *Queue, now int64) {
				q.PulledAt, q.PulledBy = now, conn1
				g.Topics[0].Queues[1] = *q
			}, ""},
			{5 * minute, nil, "stuck_member T queues 0, 1 of c1"},
		}},
		{"one queue each of two members", []step{
			{0, func(g *Group, q *Queue, now int64) {
				q.PulledAt, q.PulledBy = now, conn1
				g.Topics[0].Queues[1] = *q
				g.Topics[0].Queues[1].PulledBy = conn2
			}, ""},
			{5 * minute, nil, "stuck_member T queue 0 of c1; stuck_member T queue 1 of c2"},
		}},
		{"the topic is no longer subscribed to", []step{
			{0, nil, ""}, {2 * minute, nil, "unconsumed_queue T queue 0"},
			{1, func(g *Group, _ *Queue, _ int64) { g.Topics = nil }, ""},
		}},
		{"the topic gets more queues, then fewer", []step{
			{0, nil, ""},
			{minute, func(g *Group, q *Queue, _ int64) { g.Topics[0].Queues = append(g.Topics[0].Queues, *q) }, ""},
			{minute, nil, "unconsumed_queue T queue 0"}, {minute, nil, "unconsumed_queue T queues 0, 2"},
			{1, func(g *Group, _ *Queue, _ int64) { g.Topics[0].Queues = g.Topics[0].Queues[:1] }, "unconsumed_queue T queue 0"},
		}},
	} {
		t.Run(c.situation, func(t *testing.T) {
			g := aGroup()
			f := newFixture(g)
			for i, s := range c.steps {
				if s.change != nil {
					s.change(g, &g.Topics[0].Queues[0], f.now.Add(s.after).UnixNano())
				}
				if got := f.check(s.after); got != s.want {
					t.Fatalf("step %d: %q, want %q", i, got, s.want)
				}
			}
		})
	}
}

func TestOnlyAReceivedMessageIsBlamed(t *testing.T) {
	t.Parallel()
	for situation, row := range map[string]struct {
		pulled int64
		by     uint64
		blamed int
	}{
		"the owner of the lock has the message": {10, conn1, 1},
		"the owner has stopped reading":         {4, conn1, 0},
		"only an earlier owner has had it":      {10, conn2, 0},
	} {
		g := aGroup()
		g.LockOwner = func(_, _ string, _ int32) string { return "c1" }
		f := newFixture(g)
		q := &g.Topics[0].Queues[0]
		q.Pulled, q.PulledAt, q.PulledBy = row.pulled, f.now.UnixNano(), row.by
		f.check(0)
		if got := f.check(time.Hour); got != "stuck_member T queue 0 of c1" || len(f.Faults("G").Faults[0].Blocking) != row.blamed {
			t.Errorf("%s: %+v", situation, f.Faults("G").Faults)
		}
	}
}

func TestGroupThatPops(t *testing.T) {
	t.Parallel()
	g, undelivered := aGroup(), false
	g.Popped, g.RateLimited, g.Undelivered = []string{"T"}, true, func(_, _ string, _ int32) bool { return undelivered }
	f := newFixture(g)
	suspected := func(after time.Duration) []protocol.GroupFault {
		if got := f.check(after); got != "" {
			t.Errorf("one broker has found the fault %s", got)
		}
		return f.Faults("G").Suspected
	}
	if got := append(suspected(0), suspected(time.Hour)...); len(got) > 0 {
		t.Errorf("all messages are in flight: %+v", got)
	}
	undelivered, g.Topics[0].Queues[1].PulledAt = true, f.now.UnixNano()
	if got := suspected(time.Second); len(got) > 0 {
		t.Errorf("the group takes messages of another queue: %+v", got)
	}
	got := suspected(time.Hour)
	if len(got) != 1 || got[0].Kind != protocol.FaultUnconsumedQueue || queueList(got[0].Queues) != "queue 0" || !strings.Contains(got[0].Text, "quota") {
		t.Errorf("the group takes no messages: %+v", got)
	}
}

func TestMismatchedMembers(t *testing.T) {
	t.Parallel()
	g := aGroup()
	g.CheckProgress = false
	f := newFixture(g)
	g.Mismatches = []Mismatch{{Topic: "T", Subscriptions: []Subscription{{"", []string{"c1"}}, {"A", []string{"c2"}}}}}
	if got := f.check(0); got != "" {
		t.Fatalf("at the first look %q: a change is made member by member", got)
	}
	if got := f.check(time.Second); got != "unequal_subscriptions T of c1+c2" {
		t.Fatal(got)
	}
	g.Mismatches = nil
	g.SharedIDs = []SharedID{{"c1", []string{"1.2.3.4:1", "1.2.3.5:1"}}}
	if got := f.check(time.Second); got != "shared_client_id  of c1" {
		t.Fatal(got)
	}
	if x := f.Faults("").Faults[0]; !cmp.Equal(x.Addrs, g.SharedIDs[0].Addrs) {
		t.Fatalf("addresses %v", x.Addrs)
	}
	g.SharedIDs = nil
	if got := f.check(time.Second); got != "" {
		t.Fatal(got)
	}
}

func TestFaultsAreLoggedOnce(t *testing.T) {
	t.Parallel()
	g := aGroup()
	f := newFixture(g)
	f.check(0)
	for range 5 {
		f.check(2 * time.Minute)
	}
	const begun = `level=WARN msg="consumer group: no member consumes queue 0 of topic T, where 6 messages have waited for 2m0s; no pull since the broker started" kind=unconsumed_queue group=G topic=T queues=[0] client=[]`
	if got := f.log.take(); strings.Count(got, "\n") != 1 || !strings.Contains(got, begun) {
		t.Errorf("logged %s", got)
	}
	if n := f.Count(protocol.FaultUnconsumedQueue); n != 1 {
		t.Errorf("counted %d", n)
	}
	since := f.Faults("").Faults[0].Since
	if want := time.Unix(1_000_000, 0).UnixMilli(); since != want {
		t.Errorf("since %d, want %d", since, want)
	}
	g.Topics[0].Queues[0].Committed = 10
	f.check(time.Second)
	if got := f.log.take(); strings.Count(got, "\n") != 1 || !strings.Contains(got, "fault resolved") {
		t.Errorf("logged %s", got)
	}
	if n := f.Count(protocol.FaultUnconsumedQueue); n != 0 {
		t.Errorf("counted %d", n)
	}
	// A group that all members left is forgotten.
	g.Topics[0].Queues[0].Committed = 4
	f.check(time.Second)
	f.groups = nil
	f.check(time.Second)
	if len(f.Checker.groups) != 0 || len(f.Faults("").Groups) != 0 {
		t.Errorf("%d groups remembered", len(f.Checker.groups))
	}
}

func TestFaultTexts(t *testing.T) {
	t.Parallel()
	g := aGroup()
	q := &g.Topics[0].Queues[0]
	f := newFixture(g)
	text := func(after time.Duration) string {
		t.Helper()
		f.check(after)
		faults := f.Faults("G").Faults
		if len(faults) != 1 {
			t.Fatalf("faults %+v", faults)
		}
		return faults[0].Text
	}
	q.PulledAt, q.PulledBy = f.now.UnixNano(), conn1
	f.check(0)
	if got, want := text(6*time.Minute), "client c1 commits no progress in queue 0 of topic T, where 6 messages have waited for 6m0s; the last pull was 6m0s ago: it is paused, or its message handler does not return"; got != want {
		t.Errorf("got  %s\nwant %s", got, want)
	}
	q.PulledAt = f.now.UnixNano()
	if got, want := text(time.Second), "client c1 commits no progress in queue 0 of topic T, where 6 messages have waited for 6m1s; the last pull was 1s ago"; got != want {
		t.Errorf("got  %s\nwant %s", got, want)
	}
	g.LockOwner = func(_, _ string, _ int32) string { return "dead" }
	if got, want := text(5*time.Minute), "no member consumes queue 0 of topic T, where 6 messages have waited for 11m1s; the last pull was 5m1s ago; client dead, which is no longer a member, has locked it"; got != want {
		t.Errorf("got  %s\nwant %s", got, want)
	}
	long := make([]int32, 20)
	if got := queueList(long); !strings.HasSuffix(got, "0 and 4 more") || !strings.HasPrefix(got, "queues 0, ") {
		t.Error(got)
	}
	d := mismatchFault(g, &Mismatch{Topic: "T", Subscriptions: []Subscription{{"", []string{"a"}}, {"A", []string{"b", "c", "d", "e", "f", "g"}}}})
	if want := `members have different subscriptions to topic T: a want nothing; b, c, d, e, f and 1 more want "A"; messages wait in the queues that are assigned to members without the topic; give all members the same subscriptions`; d.Text != want {
		t.Errorf("got  %s\nwant %s", d.Text, want)
	}
}

// With thousands of faults the log and the answer are limited.
func TestManyFaults(t *testing.T) {
	t.Parallel()
	const n = MaxShown + 7
	f := newFixture()
	for i := range n {
		g := aGroup()
		g.Name += string(rune('a'+i%26)) + strings.Repeat("x", i/26)
		f.groups = append(f.groups, g)
	}
	f.check(0)
	f.check(2 * time.Minute)
	if c := f.Faults(""); len(c.Faults) != MaxShown || c.More != 7 || len(c.Groups) != n || c.CheckedAt != f.now.UnixMilli() {
		t.Errorf("%d shown, %d more, of %d groups at %d", len(c.Faults), c.More, len(c.Groups), c.CheckedAt)
	}
	if c := f.Faults(f.groups[3].Name); len(c.Faults) != 1 || c.More != 0 {
		t.Errorf("of one group %+v", c)
	}
	if got := f.log.take(); strings.Count(got, "\n") != maxLogged+1 || !strings.Contains(got, "more=987") {
		t.Errorf("logged %d lines", strings.Count(got, "\n"))
	}
	if f.Count(protocol.FaultUnconsumedQueue) != n {
		t.Errorf("counted %d", f.Count(protocol.FaultUnconsumedQueue))
	}
}

func TestDisabled(t *testing.T) {
	t.Parallel()
	g := aGroup()
	f := newFixture(g)
	f.check(0)
	f.check(2 * time.Minute)
	f.every = 0
	if got := f.check(time.Second); got != "" || f.Faults("").CheckedAt != 0 {
		t.Errorf("%q at %d", got, f.Faults("").CheckedAt)
	}
}

func TestRun(t *testing.T) {
	t.Parallel()
	looked := make(chan struct{}, 1)
	limits := make(chan Limits, 1) // the first ones; shorter ones take effect at once
	limits <- Limits{Every: time.Hour}
	w := New(Config{
		Logger: slog.New(slog.DiscardHandler), Limits: func() Limits {
			select {
			case l := <-limits:
				return l
			default:
				return Limits{Every: time.Millisecond}
			}
		},
		Groups: func(func(*Group)) {
			select {
			case looked <- struct{}{}:
			default:
			}
		},
	})
	ctx, stop := context.WithCancel(context.Background())
	done := make(chan error)
	go func() { done <- w.Run(ctx) }()
	<-looked
	<-looked
	stop()
	if err := <-done; err != nil {
		t.Fatal(err)
	}
}

// A check of healthy groups must not allocate for each group.
func TestHealthyGroupsDoNotAllocate(t *testing.T) {
	f := newFixture()
	for i := range 50 {
		g := aGroup()
		g.Name += strings.Repeat("x", i)
		g.Topics[0].Queues[0].Committed = 10
		f.groups = append(f.groups, g)
	}
	f.check(0)
	if n := testing.AllocsPerRun(20, func() { f.Check(f.now) }); n > 10 {
		t.Errorf("%v allocations a look", n)
	}
}

// With the default settings, a member that makes no progress is reported within 45 seconds, wherever its last message arrives between
// two checks.
func TestStuckMemberIsReportedInTime(t *testing.T) {
	t.Parallel()
	q := Queue{End: 1, HasCommitted: true, PulledAt: 1, PulledBy: 7}
	g := &Group{
		Name: "G", Members: []Member{{"client", 7}}, CheckProgress: true, LockOwner: func(string, string, int32) string { return "" },
		Topics: []Topic{{Name: "T", Queues: []Queue{q}}},
	}
	f := newFixture(g)
	f.cfg.Limits = func() Limits { return DefaultLimits }
	waited, fault := time.Duration(0), ""
	for fault == "" && waited < time.Minute { // the message arrived right after a check
		waited += DefaultLimits.Every
		fault = f.check(DefaultLimits.Every)
	}
	if fault != "stuck_member T queue 0 of client" || waited > 45*time.Second {
		t.Errorf("%q after %v", fault, waited)
	}
}

func TestCausesComeFirstWithTheirEffect(t *testing.T) {
	t.Parallel()
	g := aGroup()
	f := newFixture(g)
	q := &g.Topics[0].Queues[0]
	q.PulledAt, q.PulledBy = f.now.UnixNano(), conn1 // then the queue went to c2
	g.Mismatches = []Mismatch{{Topic: "T", Subscriptions: []Subscription{{"*", []string{"c1"}}, {"", []string{"c2"}}}}}
	g.SharedIDs = []SharedID{{"c2", []string{"a", "b"}}}
	f.check(0)
	if got := f.check(time.Hour); got != "unequal_subscriptions T of c1+c2; shared_client_id  of c2; unconsumed_queue T queue 0" {
		t.Fatal(got)
	}
	if text := f.Faults("G").Faults[1].Text; !strings.Contains(text, "each of them receives every message") {
		t.Error(text)
	}
	tags := Mismatch{Topic: "T", Subscriptions: []Subscription{{"A", nil}, {"B", nil}}}
	if text := tags.effect(g); !strings.Contains(text, "skips") {
		t.Errorf("other tags: %s", text)
	}
	if text := g.Mismatches[0].effect(&Group{NoOwners: true}); text != "no message is lost" {
		t.Errorf("other topics in a group that pops: %s", text)
	}
}

func TestStuckMemberHasItsMessage(t *testing.T) {
	t.Parallel()
	g := aGroup()
	f := newFixture(g)
	g.Topics[0].Queues[0].PulledAt, g.Topics[0].Queues[0].PulledBy = 1, conn1
	f.check(0)
	f.check(time.Hour)
	want := []protocol.BlockingMessage{{Offset: 4, Client: "c1", Waiting: 5}}
	if got := f.Faults("G").Faults[0].Blocking; !cmp.Equal(got, want) {
		t.Errorf("got %+v, want %+v", got, want)
	}
	g.OtherGroups = func(_, _ string, _ int32, _, _ int64) int64 { return 1 }
	f.check(time.Second)
	if got := f.Faults("G").Faults[0].Blocking; got != nil {
		t.Errorf("the message of a lane is blamed: %+v", got)
	}
}

// Queue 0 is stuck and grows, while the group consumes queue 1.
func TestLagBehindAStuckMemberIsNotBlamedOnTheRate(t *testing.T) {
	t.Parallel()
	for lagElsewhere, want := range map[int64]string{
		0:   "stuck_member T queue 0 of c1",
		500: "stuck_member T queue 0 of c1; falling_behind T",
	} {
		g := aGroup()
		g.Consumes = []string{"T"}
		q, other := &g.Topics[0].Queues[0], &g.Topics[0].Queues[1]
		q.PulledAt, q.PulledBy = 1, conn1
		f := newFixture(g)
		var round int64
		f.cfg.Limits = func() Limits { return DefaultLimits }
		f.cfg.Totals = func(_, _ string) (int64, int64) { return 100 * round, q.waiting() + other.waiting() }
		got := ""
		for ; round < 30; round++ {
			q.End += 100
			other.Committed += 100
			other.End += 100 + lagElsewhere
			got = f.check(DefaultLimits.Every)
		}
		if got != want {
			t.Errorf("with %d more unread messages elsewhere in each round: %s", lagElsewhere, got)
		}
	}
}

func TestWaitingForAParentIsNoFault(t *testing.T) {
	t.Parallel()
	g := aGroup()
	parent, child := &g.Topics[0].Queues[0], &g.Topics[0].Queues[1]
	child.Committed, child.Parents = 3, []int32{0}
	f := newFixture(g)
	for range 3 {
		parent.Committed++
		if got := f.check(10 * time.Minute); got != "" {
			t.Errorf("while the parent advances: %s", got)
		}
	}
	if waits := f.Faults("G").ParentWaits; len(waits) != 1 || waits[0].Waiting != 7 {
		t.Errorf("the waits are %+v", waits)
	}
	if got := f.check(10 * time.Minute); got != "unconsumed_queue T queue 0" {
		t.Fatalf("behind a parent that is stuck: %s", got)
	}
	if text := f.Faults("G").Faults[0].Text; !strings.Contains(text, "7 messages in queue 1 wait until the group has finished queue 0") {
		t.Errorf("the text is %q", text)
	}
	parent.Committed, child.Parents = 10, nil
	if got := f.check(time.Minute); got != "" {
		t.Errorf("just after the parent is finished: %s", got)
	}
}
