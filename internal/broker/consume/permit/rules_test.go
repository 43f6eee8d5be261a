// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package permit

import (
	"log/slog"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/goddard-mq/goddard/internal/broker/consume/canary/split"
	"github.com/goddard-mq/goddard/internal/broker/consume/grouprate"
	"github.com/goddard-mq/goddard/internal/broker/consume/growth"
	"github.com/goddard-mq/goddard/internal/broker/table/group"
	"github.com/goddard-mq/goddard/internal/disk/faultfs"
	"github.com/goddard-mq/goddard/internal/store"
	_ "github.com/goddard-mq/goddard/internal/testcluster/testrun" // makes tests independent of how full the disk is
	"github.com/goddard-mq/goddard/internal/wire/filter"
	"github.com/goddard-mq/goddard/internal/wire/message"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// reader is a Reader that counts the calls with side effects or costs.
type reader struct {
	id, addr string
	resetTo  int64 // 0 if no reset is pending
	backlog  int64

	movedCalls, backlogCalls int
}

func (r *reader) Identity() (clientID, addr string) { return r.id, r.addr }

func (*reader) Subscription() (string, bool) { return "orders", false }

func (*reader) Progress() (string, growth.Mode) { return "audit", growth.Pulls }

func (r *reader) Moved() (int64, bool) {
	r.movedCalls++
	return r.resetTo, r.resetTo != 0
}

func (r *reader) Backlog() (grouprate.Queue, int64) {
	r.backlogCalls++
	return grouprate.Queue{Topic: "orders"}, r.backlog
}

// newRules returns the rules of a master at which each group has a rate, or none if rate is 0.
func newRules(source *lanes, rate int64) *Rules {
	divider := split.NewDivider(source)
	divider.SetOpen(true)
	return &Rules{Divider: divider, Rates: grouprate.New(grouprate.Deps{Rate: func(string) int64 { return rate }})}
}

// settings returns the settings of a group. The group "canary" is a lane of "billing".
func settings(name, paused string) *group.Config {
	g := protocol.NewSubscriptionGroupConfig(name)
	if name == "canary" {
		g.Attributes = map[string]string{protocol.AttrLaneOf: "billing"}
	}
	return g.WithPausedList(paused)
}

func TestFirstRuleThatAppliesDecides(t *testing.T) {
	t.Parallel()
	// With a rate of 1,000, a group that has just begun must wait for a batch.
	for name, row := range map[string]struct {
		group, paused string
		resetTo, rate int64
		changing      bool

		want  Verdict
		count int
	}{
		"an ordinary group":            {group: "audit", want: Allowed, count: 32},
		"a base":                       {group: "billing", want: Allowed, count: 32},
		"a lane":                       {group: "canary", want: Allowed, count: 32},
		"another member is paused":     {group: "audit", paused: "10.0.0.6", want: Allowed, count: 32},
		"paused by its id":             {group: "audit", paused: "app-1", want: Paused},
		"paused by its address":        {group: "audit", paused: "10.0.0.5", want: Paused},
		"a reset":                      {group: "audit", resetTo: 7, want: Moved},
		"a rate that is used up":       {group: "audit", rate: 1000, want: Limited},
		"a rate with one message left": {group: "audit", rate: 1, want: Allowed, count: 1},
		"a base during a change":       {group: "billing", changing: true, want: LanesChanging, count: 32},
		"a lane during a change":       {group: "canary", changing: true, want: LanesChanging, count: 32},
		"a change in another family":   {group: "audit", changing: true, want: Allowed, count: 32},
		"a pause before all others":    {group: "billing", paused: "app-1", resetTo: 7, rate: 1000, changing: true, want: Paused},
		"a reset before the rate":      {group: "billing", resetTo: 7, rate: 1000, changing: true, want: Moved},
		"the rate before a change":     {group: "billing", rate: 1000, changing: true, want: Limited},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				rules := newRules(newLanes(), row.rate)
				if row.changing {
					rules.Divider.Pause("billing")
				}
				r := &reader{id: "app-1", addr: "10.0.0.5:4000", resetTo: row.resetTo, backlog: 100}
				got := rules.Decide(settings(row.group, row.paused), r, 32)
				if got.Verdict != row.want || got.Count != row.count {
					t.Fatalf("verdict %d with %d messages, want %d with %d", got.Verdict, got.Count, row.want, row.count)
				}
				if waits := row.want != Allowed && row.want != Moved; waits != (got.RetryAfter > 0) {
					t.Errorf("RetryAfter is %v", got.RetryAfter)
				}
				if row.want == Moved && got.Offset != row.resetTo {
					t.Errorf("the reader is moved to %d, want %d", got.Offset, row.resetTo)
				}
				if row.want == Paused && r.movedCalls > 0 {
					t.Error("a paused member has used up a reset that it is not told about")
				}
				if (row.rate == 0 || row.want == Paused || row.want == Moved) && r.backlogCalls > 0 {
					t.Error("the backlog was counted without need")
				}
			})
		})
	}
}

func TestDeliveredMessagesUseUpTheRate(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		rules := newRules(newLanes(), 1)
		decide := func(backlog int64) Grant { return rules.Decide(settings("audit", ""), &reader{backlog: backlog}, 32) }
		first := decide(100)
		first.Delivered(first.Count)
		if got := decide(100); got.Verdict != Limited {
			t.Errorf("after a delivery, the grant is %+v", got)
		}
		if got := decide(0); got.Verdict != Allowed || !got.HasRate || got.Backlog != 0 {
			t.Errorf("without a backlog, the grant is %+v", got)
		}
		time.Sleep(time.Second)
		if got := decide(100); got.Verdict != Allowed || got.Count != 1 || got.Backlog != 100 {
			t.Errorf("a second later, the grant is %+v", got)
		}
	})
}

func TestPausedMemberDoesNotKeepItsLaneActive(t *testing.T) {
	t.Parallel()
	source := newLanes()
	rules := newRules(source, 0)
	rules.Asked(settings("canary", "app-1"), &reader{id: "app-1"}, "orders")
	rules.Asked(settings("canary", "app-1"), &reader{id: "app-2"}, "refunds")
	if want := []string{"canary refunds"}; !slices.Equal(source.asked, want) {
		t.Errorf("the lanes have seen %q, want %q", source.asked, want)
	}
}

func TestGrantReadsTheMessagesOfItsGroup(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		rules := newRules(newLanes(), 0)
		rules.Store = openStore(t)
		for _, env := range []string{"stable", "canary", "test"} {
			must(t, send(rules.Store, env))
		}
		read := func(grant *Grant) (bodies []string, retryAfter time.Duration) {
			data, _, retryAfter := grant.Read(nil, &store.ReadRequest{Topic: "orders", MaxCount: grant.Count})
			records, err := message.DecodeAll(data)
			must(t, err)
			for _, r := range records {
				bodies = append(bodies, string(r.Body))
			}
			return bodies, retryAfter
		}
		for name, want := range map[string][]string{
			"audit":   {"stable", "canary", "test"},
			"billing": {"stable", "test"},
			"canary":  {"canary"},
		} {
			grant := rules.Decide(settings(name, ""), &reader{}, 32)
			if got, wait := read(&grant); !slices.Equal(got, want) || wait != 0 || grant.Recheck() != 0 {
				t.Errorf("%s gets %q and waits for %v, want %q", name, got, wait, want)
			}
		}

		grant := rules.Decide(settings("billing", ""), &reader{}, 32)
		rules.Divider.Pause("billing")
		if got, wait := read(&grant); got != nil || wait == 0 || grant.Recheck() == 0 {
			t.Errorf("after a change of the lanes has begun, an earlier grant gets %q and waits for %v", got, wait)
		}
	})
}

// lanes is a split.Source in which the lane "canary" takes the messages of "billing" that have env='canary'.
type lanes struct {
	families split.Families
	asked    []string
}

func newLanes() *lanes {
	lane := &split.Lane{Name: "canary", Periods: []split.Period{{Rule: split.Rule{Filter: "env = 'canary'"}, Open: true}}}
	cache := filter.NewCache(filter.DefaultCacheEntries, filter.DefaultCacheBytes)
	family := split.NewFamily("billing", []*split.Lane{lane}, cache.Compile)
	return &lanes{families: split.Families{
		ByBase: map[string]*split.Family{"billing": family},
		ByLane: map[string]*split.Family{"canary": family},
	}}
}

func (l *lanes) Families() *split.Families                           { return &l.families }
func (l *lanes) Asked(group, topic string)                           { l.asked = append(l.asked, group+" "+topic) }
func (*lanes) Skipped(string, store.QueueName, int64)                {}
func (*lanes) StartOffset(*split.Lane, string, int32) (int64, error) { return 0, nil }

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// openStore opens an empty store on a simulated disk. The test must run in virtual time.
func openStore(t *testing.T) *store.Store {
	cfg := store.DefaultConfig()
	cfg.Root = "/data"
	cfg.LogFileBytes, cfg.QueueFileBytes = 1<<20, 20*1000
	cfg.Files.TailBytes, cfg.Files.AheadBytes = 1<<20, 64<<10
	cfg.Index.Enable = false
	deps := store.Deps{FS: faultfs.NewDisk(), Logger: slog.New(slog.DiscardHandler), State: store.NoState{}}
	st, err := store.Open(t.Context(), cfg, deps)
	must(t, err)
	t.Cleanup(func() { must(t, st.Close()) })
	return st
}

// appended is a store.Waiter that passes on the error of an append.
type appended struct {
	store.Patient
	done chan error
}

func (a appended) Appended(r *store.Appended) { a.done <- r.Err }
func (appended) Flush()                       {}

// send stores a message with the property env in queue 0 of the topic orders, and waits until it is readable.
func send(st *store.Store, env string) error {
	a := appended{done: make(chan error, 1)}
	m := &store.Message{Topic: "orders", Body: []byte(env), Properties: message.AppendProperty(nil, "env", env)}
	st.Append(m, a)
	st.Commit()
	err := <-a.done
	synctest.Wait()
	return err
}
