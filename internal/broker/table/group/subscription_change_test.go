// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package group

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// What the members of a group subscribe to, heartbeat by heartbeat, and what the group has then. Versions are seconds
// after a moment in 2023.
func TestSubscriptionsOfMembers(t *testing.T) {
	t.Parallel()
	const moment = 1_700_000_000_000
	type step struct {
		client string // which sends a heartbeat; "-a": a leaves
		subs   string // topic:expression@version, separated by blanks
		want   string
	}
	for situation, steps := range map[string][]step{
		"a clock that was set back": {
			{"a", "T:A@100", "T:A"}, {"a", "T:B@50", "T:B"}, {"a", "T:B@50", "T:B"}, {"a", "T:C@60", "T:C"}, {"a", "T:D@60", "T:D"},
		},
		"a clock that was set back, other members as before": {
			{"a", "T:A@100", "T:A"}, {"b", "T:A@90", "T:A"}, {"a", "T:B@50", "T:A"}, {"b", "T:B@60", "T:B"}, {"a", "T:B@50", "T:B"},
		},
		"different expressions do not take turns": {
			{"a", "T:A@100", "T:A"}, {"b", "T:B@90", "T:A"}, {"a", "T:A@100", "T:A"}, {"b", "T:B@90", "T:A"}, {"-a", "", "T:B"},
		},
		"different topics do not take turns": {
			{"a", "T:*@1", "T:*"}, {"b", "U:*@1", "T:* U:*"}, {"a", "T:*@1", "T:* U:*"}, {"b", "", "T:*"}, {"-a", "", ""},
		},
		"a topic is added by one member after another": {
			{"a", "T:*@1", "T:*"}, {"b", "T:*@1", "T:*"}, {"a", "T:*@1 U:*@5", "T:* U:*"}, {"b", "T:*@1", "T:* U:*"},
			{"b", "T:*@1 U:*@6", "T:* U:*"}, {"-b", "", "T:* U:*"},
		},
	} {
		t.Run(situation, func(t *testing.T) {
			f := newFixture(t)
			peers := map[string]*peer{"a": f.connect(), "b": f.connect()}
			for i, s := range steps {
				if leaves, ok := strings.CutPrefix(s.client, "-"); ok {
					f.Leave(peers[leaves].conn, "G")
				} else {
					var subs []*protocol.SubscriptionData
					for text := range strings.FieldsSeq(s.subs) {
						var seconds int64
						name, version, _ := strings.Cut(text, "@")
						_, _ = fmt.Sscan(version, &seconds)
						topic, expression, _ := strings.Cut(name, ":")
						subs = append(subs, sub(topic, expression, moment+seconds*1000))
					}
					f.Join(peers[s.client].as(s.client), membership("G", subs...), time.Now())
				}
				var got []string
				for _, topic := range []string{"T", "U"} {
					if s := f.Consumers("G").Subscription([]byte(topic)); s != nil {
						got = append(got, topic+":"+s.SubString)
					}
				}
				if d := cmp.Diff(s.want, strings.Join(got, " ")); d != "" {
					t.Fatalf("step %d: %s", i, d)
				}
			}
		})
	}
}

// Members that differ cause no notifications while they stay as they are.
func TestDifferentMembersAreNotNotifiedAgain(t *testing.T) {
	t.Parallel()
	f := newFixture(t)
	a, b := f.connect(), f.connect()
	other := membership("G", sub("U", "*", 1))
	other.Model, other.From = protocol.Broadcasting, protocol.ConsumeFromTimestamp
	f.Join(b.as("b"), other, time.Now())
	f.isNotNotified(b) // the group is one of broadcasting members; and a must not be notified of this change
	f.Join(a.as("a"), membership("G", sub("T", "*", 1)), time.Now())
	a.isNotified(t, "G")
	f.isNotNotified(a)
	view := f.Consumers("G")
	f.Join(b.as("b"), other, time.Now())
	f.Join(a.as("a"), membership("G", sub("T", "*", 1)), time.Now())
	f.isNotNotified(a)
	if f.Consumers("G") != view {
		t.Error("heartbeats that changed nothing changed the group")
	}
	if f.Leave(a.conn, "G"); f.Consumers("G").Model != protocol.Broadcasting {
		t.Error("the settings of a member that left are still those of the group")
	}
}

// Two heartbeats of one connection may be handled at the same time. The older one does not win.
func TestHeartbeatThatWasOvertaken(t *testing.T) {
	t.Parallel()
	f := newFixture(t)
	p, now := f.connect(), time.Now()
	f.Join(p.as("a"), membership("G", sub("T", "new", 1_700_000_000_000)), now)
	f.Join(p.as("a"), membership("G", sub("T", "old", 1_700_000_000_001)), now.Add(-time.Millisecond))
	if got := f.Consumers("G").Subscription([]byte("T")).SubString; got != "new" {
		t.Fatal(got)
	}
}

// A client that connects again leaves its subscriptions out if they have not changed: another member has the same.
func TestReconnectedClientWithoutSubscriptions(t *testing.T) {
	t.Parallel()
	f := newFixture(t)
	first, other, again := f.connect(), f.connect(), f.connect()
	m := membership("G", sub("T", "A", 5))
	m.Fingerprint = 7
	f.Join(first.as("a"), m, time.Now())
	f.Join(other.as("b"), m, time.Now())
	f.Leave(first.conn, "G")
	m.Subscriptions, m.Unchanged = nil, true
	if !f.Join(again.as("a"), m, time.Now()) {
		t.Error("asked for subscriptions that are known")
	}
	f.Leave(other.conn, "G")
	if s := f.Consumers("G").Subscription([]byte("T")); s == nil || s.SubString != "A" {
		t.Errorf("got %+v", s)
	}
}

// Clients that come and go are one line a minute, not two each.
func TestJoinsAndLeavesAreSummarized(t *testing.T) {
	t.Parallel()
	f := newFixture(t)
	start := time.Now()
	for range 3 {
		p := f.connect()
		f.Join(p.as("a"), membership("G"), start)
		f.JoinProducer(p.as("a"), "P", start)
		f.Leave(p.conn, "G")
	}
	f.Expire(start)
	f.Join(f.connect().as("b"), membership("G"), start)
	f.Expire(start.Add(time.Second))
	f.Expire(start.Add(summaryEvery))
	f.Expire(start.Add(2 * summaryEvery))
	var got []string
	for line := range strings.Lines(f.log.String()) {
		_, line, _ = strings.Cut(strings.TrimSpace(line), " level=")
		got = append(got, line)
	}
	want := []string{
		`INFO msg="clients joined or left producer and consumer groups" joined=6 left=3 connected_clients=3`,
		`INFO msg="clients joined or left producer and consumer groups" joined=1 left=0 connected_clients=4`,
	}
	if d := cmp.Diff(want, got[:min(2, len(got))]); d != "" {
		t.Error(d)
	}
}
