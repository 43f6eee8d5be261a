// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package admin_test

// The contract of a plan, for every kind of change: its answer confirms nothing else, and permits no more than it has shown.

import (
	"context"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/goddard-mq/goddard/client"
	"github.com/goddard-mq/goddard/internal/access/auth"
	"github.com/goddard-mq/goddard/internal/admin/change"
	"github.com/goddard-mq/goddard/internal/admin/clusteradmin"
	"github.com/goddard-mq/goddard/internal/admin/groupadmin"
	"github.com/goddard-mq/goddard/internal/admin/replay"
	"github.com/goddard-mq/goddard/internal/admin/topicadmin"
	"github.com/goddard-mq/goddard/internal/testcluster/testport"
	"github.com/goddard-mq/goddard/internal/testcluster/virtual"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// contractCase is one kind of change.
type contractCase struct {
	// of returns the change for n = 1, and one that differs in a detail for n = 2.
	of func(c *contractRig, n int32) change.Change
	// ofTopic and ofGroup are true if the token must not hold for a later topic T, or a later group G.
	ofTopic, ofGroup bool
	// grows is true if the change cannot keep to its figures under traffic, and so must ask again.
	grows bool
	// member is true if G has a running member. Otherwise the test commits its offsets.
	member bool
}

func pick[T any](n int32, first, second T) T { return []T{first, second}[n-1] }

// epoch is the time at which virtual time begins.
var epoch = time.Date(2000, 1, 1, 0, 0, 0, 0, time.UTC)

var contractCases = map[string]contractCase{
	"DeleteTopic": {ofTopic: true, grows: true, of: func(_ *contractRig, n int32) change.Change {
		return &change.DeleteTopic{Topic: pick(n, "T", "other")}
	}},
	"Purge": {ofTopic: true, of: func(_ *contractRig, n int32) change.Change {
		return &change.Purge{Topic: "T", Before: pick(n, nil, &epoch)}
	}},
	"DeleteGroup": {ofGroup: true, grows: true, of: func(_ *contractRig, n int32) change.Change {
		return &change.DeleteGroup{Group: "G", Offsets: n == 1}
	}},
	"DeleteNamespace": {of: func(c *contractRig, n int32) change.Change { // See also TestAnswerCoversOnlyTheShownNamespace.
		name := fmt.Sprint("team", n)
		c.ask(topicadmin.TopicRequest(protocol.NewTopicConfig(name + "%T")))
		return &change.DeleteNamespace{Namespace: name}
	}},
	"DeleteOffsets": {ofTopic: true, ofGroup: true, grows: true, of: func(_ *contractRig, n int32) change.Change {
		return &change.DeleteOffsets{Group: "G", Topic: pick(n, "T", "other")}
	}},
	"Move to a time": {ofTopic: true, ofGroup: true, grows: true, of: func(_ *contractRig, n int32) change.Change {
		return &change.Move{Group: "G", Topic: "T", To: &groupadmin.Position{At: epoch.Add(-time.Duration(n) * time.Minute)}}
	}},
	"Move to the end": {ofTopic: true, ofGroup: true, of: func(_ *contractRig, n int32) change.Change {
		return &change.Move{Group: "G", Topic: "T", SkipAll: true, Queue: pick(n, nil, &groupadmin.QueueRef{Broker: "broker-a", ID: 2})}
	}},
	"Replay": {ofGroup: true, member: true, of: func(c *contractRig, n int32) change.Change {
		return &replay.Replay{Group: "G", From: epoch.Add(-time.Duration(n) * time.Minute), Until: c.prepared}
	}},
	"EditTopic": {ofTopic: true, of: func(_ *contractRig, n int32) change.Change {
		return &change.EditTopic{Topic: "T", Edit: func(*protocol.TopicConfig) (*protocol.TopicConfig, error) {
			return ordered(topic(n, n)), nil
		}}
	}},
	"SetTopic": {ofTopic: true, of: func(_ *contractRig, n int32) change.Change { return &change.SetTopic{Config: ordered(topic(n, n))} }},
	"Expand":   {ofTopic: true, of: func(_ *contractRig, n int32) change.Change { return &change.Expand{Topic: "T", Queues: 4 + n} }},
	"Shrink":   {ofTopic: true, of: func(_ *contractRig, n int32) change.Change { return &change.Shrink{Topic: "T", Queues: n} }},
	"EditGroup": {ofGroup: true, of: func(_ *contractRig, n int32) change.Change {
		return &change.EditGroup{Group: "G", Edit: func(cfg *protocol.SubscriptionGroupConfig) (*protocol.SubscriptionGroupConfig, error) {
			cfg.RetryMaxTimes = n
			return cfg, nil
		}}
	}},
	"SetSettings": {of: func(_ *contractRig, n int32) change.Change {
		return &change.SetSettings{Values: map[string]string{"fileReservedTime": fmt.Sprint(24 * n)}}
	}},
	"UnsetSettings": {of: func(_ *contractRig, n int32) change.Change {
		return &change.UnsetSettings{Keys: []string{pick(n, "fileReservedTime", "maxMessageSize")}}
	}},
	"Define": {of: func(c *contractRig, n int32) change.Change {
		old, err := clusteradmin.ReadDefined(c.Context(), c.conn, whole)
		c.must(err)
		fewer := protocol.TopicDefinition{Config: ordered(topic(n, n)), Brokers: old.Brokers}
		return &change.Define{Old: old, New: &protocol.Definitions{Topics: []protocol.TopicDefinition{fewer}}}
	}},
	"RetireKeys": {of: func(_ *contractRig, n int32) change.Change {
		return &change.RetireKeys{User: &auth.User{Name: fmt.Sprint("user", n)}}
	}},
	"Known": {of: func(_ *contractRig, n int32) change.Change {
		return &change.Known{Survey: func(context.Context) (any, error) { return n, nil }}
	}},
}

// contractRig is a cluster whose topic T is ordered, and has unread messages for G.
type contractRig struct {
	*cluster
	contractCase
	prepared time.Time // is when the test began to plan
	consumed int64     // is the offset of G in queue 0
}

func startContract(t *testing.T, row contractCase) *contractRig {
	r := &contractRig{cluster: start(t), contractCase: row}
	r.ask(topicadmin.TopicRequest(protocol.NewTopicConfig("other")))
	if row.member {
		r.join()
	} else {
		r.ask(topicadmin.TopicRequest(ordered(topic(4, 4))))
		r.commit(0, 0)
		r.commit(2, 1)
		r.must(groupadmin.Commit(t.Context(), r.conn, r.master, "G", "other", 0, 0))
	}
	time.Sleep(time.Second)
	r.prepared = time.Now()
	return r
}

func (r *contractRig) join() {
	member, err := client.NewConsumer("G", client.NameServers(r.NameServerText()), client.Dialer(testport.Dialer(r.T)),
		client.StartAt(client.Beginning()), client.CommitInterval(100*time.Millisecond),
		client.Subscribe("T", client.Filter{}, func(context.Context, *client.Received) error { return nil }))
	r.must(err)
	r.Cleanup(func() { _ = member.Close() })
	r.must(member.Start(r.Context()))
}

// traffic sends three messages, and lets G consume.
func (r *contractRig) traffic() {
	for range 3 {
		r.arrive(0)
	}
	if !r.member {
		r.consumed += 2
		r.commit(0, r.consumed)
	}
	time.Sleep(time.Second)
}

// state returns how many messages of T are stored, and how many G will still get.
func (r *contractRig) state() (stored, unread int64) {
	stats, _ := topicadmin.TopicStats(r.Context(), r.conn, whole, "T") // The topic or the group may be gone.
	progress, _ := groupadmin.Progress(r.Context(), r.conn, whole, "G")
	for q, s := range stats {
		stored += s.MaxOffset - s.MinOffset
		if p, reads := progress[q]; reads {
			unread += s.MaxOffset - max(p.ConsumerOffset, s.MinOffset)
		}
	}
	return stored, unread
}

// answered returns the plan of a change that is answered with the token of another plan.
func (r *contractRig) answered(what change.Change, earlier *change.Plan) *change.Plan {
	r.Helper()
	answer, err := change.ParseAnswer(earlier.Token())
	r.must(err)
	p, err := change.Make(r.Context(), r.conn, whole, what, answer)
	r.must(err)
	return p
}

func TestChangesKeepToTheirPlans(t *testing.T) {
	t.Parallel()
	for name, row := range contractCases {
		virtual.Run(t, name, func(t *testing.T) {
			r := startContract(t, row)
			shown := r.plan(r.of(r, 1))
			if other := r.answered(r.of(r, 2), shown); other.Check() == nil {
				t.Error("the token confirms another change")
			}
			r.traffic()
			what := r.of(r, 1)
			p := r.answered(what, shown)
			if asks := p.Check() != nil; asks != row.grows || p.Sending != row.grows {
				t.Fatalf("asks again: %t, and says that figures grow: %t", asks, p.Sending)
			}
			if row.grows {
				shown = p
				r.traffic()
				p = r.answered(what, shown)
			}
			stored, unread := r.state()
			_, err := p.Apply(t.Context())
			r.must(err)
			time.Sleep(time.Second)
			storedAfter, unreadAfter := r.state()
			done := map[change.Kind]int64{
				change.Stored: stored - storedAfter, change.Unread: unread - unreadAfter, change.Again: unreadAfter - unread,
			}
			if job, ok := what.(*replay.Replay); ok {
				done[change.Again] = job.Total
			}
			for kind, count := range done {
				if limit, grows := announced(shown, kind); count > limit && !grows {
					t.Errorf("%s: the plan has announced %d, and the change has done %d", kind, limit, count)
				}
			}
		})
	}
}

func announced(p *change.Plan, kind change.Kind) (count int64, grows bool) {
	for _, item := range slices.Concat(p.Lost, p.Effects) {
		if item.Kind == kind {
			count += item.Count
			grows = grows || item.Grows
		}
	}
	return count, grows
}

func TestTokensDoNotOutliveTheirObjects(t *testing.T) {
	t.Parallel()
	for name, row := range contractCases {
		for object, bound := range map[string]bool{"topic": row.ofTopic, "group": row.ofGroup} {
			if !bound {
				continue
			}
			virtual.Run(t, name+" and a later "+object, func(t *testing.T) {
				r := startContract(t, row)
				first := r.plan(r.of(r, 1))
				var err error
				if object == "topic" {
					_, err = topicadmin.DeleteTopic(t.Context(), r.conn, whole, "T")
					r.ask(topicadmin.TopicRequest(ordered(topic(4, 4))))
				} else {
					_, err = groupadmin.DeleteGroup(t.Context(), r.conn, whole, "G", false)
				}
				r.must(err)
				r.commit(0, 0)
				r.traffic()
				if p := r.answered(r.of(r, 1), first); !p.Outdated || p.Check() == nil {
					t.Errorf("the plan is outdated: %t, and its check returns %v", p.Outdated, p.Check())
				}
			})
		}
	}
}

func TestContractHasEveryKindOfChange(t *testing.T) {
	t.Parallel()
	// The console has a private change. TestResendStopsAtThePlan in test/servers/console tests it.
	known := map[string]bool{"resending": true}
	for name := range contractCases {
		kind, _, _ := strings.Cut(name, " ")
		known[kind] = true
	}
	describe := regexp.MustCompile(`(?m)^func \(\w+ \*?(\w+)\) Describe\(\w+ context.Context, \w+ \*(change\.)?Plan\)`)
	source := os.DirFS("../../../internal")
	found := map[string]bool{}
	err := fs.WalkDir(source, ".", func(path string, _ fs.DirEntry, err error) error {
		if err != nil || !strings.HasSuffix(path, ".go") || strings.HasSuffix(path, "_test.go") {
			return err
		}
		text, err := fs.ReadFile(source, path)
		for _, match := range describe.FindAllSubmatch(text, -1) {
			found[string(match[1])] = true
		}
		return err
	})
	if err != nil || !maps.Equal(found, known) {
		t.Errorf("the source has the changes %v, and contractCases has %v: %v", found, known, err)
	}
}
