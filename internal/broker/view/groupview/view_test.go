// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package groupview

import (
	"slices"
	"testing"
	"time"

	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

func TestProgressInAQueue(t *testing.T) {
	t.Parallel()
	for name, row := range map[string]struct {
		committed, pulled, compactedBelow int64

		inFlight, ready int64
	}{
		"nothing is read":                   {ready: 10},
		"some messages are in flight":       {committed: 2, pulled: 6, inFlight: 4, ready: 4},
		"a commit is ahead of the pulls":    {committed: 7, pulled: 3, ready: 3},
		"the offsets are beyond the end":    {committed: 15, pulled: 20},
		"compaction has removed some of it": {committed: 2, pulled: 6, compactedBelow: 5, inFlight: 1, ready: 4},
	} {
		t.Run(name, func(t *testing.T) {
			run(t, func(t *testing.T, v *View) {
				v.SkipRemoved = func(_ string, _ int32, offset int64) int64 { return max(offset, row.compactedBelow) }
				progress(v, "audit", row.committed, row.pulled)
				q := v.Queue("audit", "orders", 0)
				if q.InFlight != row.inFlight || q.Ready() != row.ready {
					t.Errorf("%d in flight and %d ready, want %d and %d", q.InFlight, q.Ready(), row.inFlight, row.ready)
				}
				unread := row.inFlight + row.ready
				if wire := q.Wire(); q.Unread() != unread || wire.Lag() != unread {
					t.Errorf("%d are unread and tools see a lag of %d, want %d", q.Unread(), wire.Lag(), unread)
				}
				if consumed, lag := v.Totals("audit", "orders"); consumed != 10-unread || lag != unread {
					t.Errorf("the totals are %d and %d, want a lag of %d", consumed, lag, unread)
				}
			})
		})
	}
}

func TestEachMessageIsLagOfOneGroupOfAFamily(t *testing.T) {
	t.Parallel()
	run(t, func(t *testing.T, v *View) {
		for group, want := range map[string]int64{"audit": 8, "billing": 6, "canary": 2} {
			progress(v, group, 2, 6)
			q := v.OwnProgress(group, v.Queue(group, "orders", 0), new(time.Second))
			if wire := q.Wire(); q.Unread() != want || wire.Lag() != want {
				t.Errorf("%s has %d unread messages and tools see %d, want %d", group, q.Unread(), wire.Lag(), want)
			}
			if q := v.OwnProgress(group, v.Queue(group, "orders", 0), new(time.Duration)); q.Unread() != 8 {
				t.Errorf("without time to read, %s has %d unread messages, want all 8", group, q.Unread())
			}
		}
	})
}

func TestConsumerThatChoosesItsQueuesHasNoLagInOthers(t *testing.T) {
	t.Parallel()
	run(t, func(t *testing.T, v *View) {
		join(v.Members, "audit", "orders", protocol.ConsumeActively, protocol.Clustering)
		if _, lag := v.Totals("audit", "orders"); lag != 0 {
			t.Errorf("the lag without an offset is %d", lag)
		}
		progress(v, "audit", 4, 4)
		if _, lag := v.Totals("audit", "orders"); lag != 6 {
			t.Errorf("the lag at offset 4 is %d", lag)
		}
	})
}

func TestWhoReadsATopic(t *testing.T) {
	t.Parallel()
	run(t, func(t *testing.T, v *View) {
		progress(v, "billing", 1, 1)
		if got := v.GroupsOf("orders"); !slices.Equal(got, []string{"billing", "canary"}) {
			t.Errorf("the groups are %q, want the base and its lane", got)
		}
		join(v.Members, "billing", "orders", protocol.ConsumePassively, protocol.Clustering)
		for group, want := range map[string]bool{"audit": false, "canary": true} {
			if !v.Subscribes(group, "orders") {
				t.Errorf("%s has no members, but the topic is ruled out", group)
			}
			join(v.Members, group, "refunds", protocol.ConsumePassively, protocol.Clustering)
			if got := v.Subscribes(group, "orders"); got != want {
				t.Errorf("%s has a member that reads another topic, and Subscribes is %v", group, got)
			}
		}
	})
}

func TestStateOfAMessage(t *testing.T) {
	t.Parallel()
	run(t, func(t *testing.T, v *View) {
		for _, group := range []string{"audit", "billing", "canary"} {
			join(v.Members, group, "orders", protocol.ConsumePassively, protocol.Clustering)
			progress(v, group, 2, 6)
		}
		join(v.Members, "caches", "orders", protocol.ConsumePassively, protocol.Broadcasting)
		for _, row := range []struct {
			group  string
			offset int64
			want   protocol.MessageState
		}{
			{"audit", 1, protocol.MessageState{Status: protocol.StatusPassed}},
			{"audit", 2, protocol.MessageState{Status: protocol.StatusInFlight}},
			{"audit", 6, protocol.MessageState{Status: protocol.StatusWaiting}},
			{"caches", 1, protocol.MessageState{Status: protocol.StatusBroadcast}},
			{"billing", 5, protocol.MessageState{Status: protocol.StatusOtherSide, Side: "canary"}},
			{"canary", 5, protocol.MessageState{Status: protocol.StatusInFlight}},
			{"canary", 6, protocol.MessageState{Status: protocol.StatusOtherSide, Side: "billing"}},
		} {
			got, err := v.Message(t.Context(), &protocol.MessageStateHeader{Group: row.group, Topic: "orders", Offset: row.offset})
			must(t, err)
			if *got != row.want {
				t.Errorf("message %d at %s is %+v, want %+v", row.offset, row.group, *got, row.want)
			}
		}
		if _, err := v.Message(t.Context(), &protocol.MessageStateHeader{Group: "audit", Topic: "orders", Offset: 10}); err == nil {
			t.Error("a message beyond the end of the queue has a state")
		}
	})
}
