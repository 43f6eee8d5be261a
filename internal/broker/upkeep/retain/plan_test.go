// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package retain

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/goddard-mq/goddard/internal/store"
)

func TestRangesFollowWhatIsWanted(t *testing.T) {
	t.Parallel()
	for situation, row := range map[string]struct {
		attributes      []string
		change          func(r *rig)
		ranges, removed string
	}{
		"nothing changes":    {nil, func(*rig) {}, "orders 2-10", ""},
		"the group consumes": {nil, func(r *rig) { r.Commit("orders", "billing", 7) }, "orders 7-10", "orders 2-7 by no hold"},
		"it catches up":      {nil, func(r *rig) { r.Commit("orders", "billing", 10) }, "", "orders 2-10 by no hold"},
		"it reads on in the log": {nil, func(r *rig) {
			r.send("orders", 5)
			r.Commit("orders", "billing", 12)
		}, "", "orders 2-10 by no hold"},
		"it is reset to what is gone": {nil, func(r *rig) { r.Offsets.Reset("orders", "billing", 0, 0) }, "orders 2-10", ""},
		"newer messages arrive":       {nil, func(r *rig) { r.send("orders", 5) }, "orders 2-10", ""},
		"the messages expire":         {nil, func(r *rig) { r.Pass(3 * reserved) }, "", "orders 2-10 by fileReservedTime"},
		"a long time keeps the consumed ones": {
			[]string{"reserve.time=1"}, func(r *rig) { r.Commit("orders", "billing", 10) }, "orders 0-10", "",
		},
		"that time passes": {[]string{"reserve.time=1"}, func(r *rig) { r.Pass(time.Hour) }, "", "orders 0-10 by reserve.time"},
		"the topic is purged": {nil, func(r *rig) {
			r.Purge("orders")
			r.send("orders", 1)
		}, "", ""},
	} {
		withRig(t, situation, func(r *rig) {
			r.backlog("orders", 10, 2, row.attributes...)
			r.outliveLog()
			r.TakeLog()
			row.change(r)
			r.tidy()
			r.Want("the ranges", r.ranges(), row.ranges)
			r.Want("the removals", r.removed(), row.removed)
			r.Want("the whole topic stays", r.MovedWhole("orders"), fmt.Sprint(row.attributes != nil && row.ranges != ""))
			lost, _ := r.losses()
			r.Want("the losses", lost, "")
			r.WantLog()
		})
	}
}

func TestOnlyAStoredCommitRemovesMessages(t *testing.T) {
	t.Parallel()
	for _, consumed := range []int64{7, 10} {
		withRig(t, fmt.Sprint("the offset is saved first: ", consumed), func(r *rig) {
			r.backlog("orders", 10, 2)
			r.outliveLog()
			r.Commit("orders", "billing", consumed)
			r.tidy()
			r.Want("the saved offset", r.SavedOffsets("orders", "billing")[0], fmt.Sprint(consumed))
		})
	}
	for _, consumed := range []int64{7, 10} {
		withRig(t, fmt.Sprint("a reset overtakes the plan: ", consumed), func(r *rig) {
			r.backlog("orders", 10, 2)
			r.backlog("clicks", 10, 2)
			r.outliveLog()
			r.Commit("orders", "billing", consumed)
			r.Commit("clicks", "billing", 5)
			r.duringPlan = func() { r.Offsets.Reset("orders", "billing", 0, 3) }
			r.tidy()
			r.Want("the ranges", r.ranges(), "clicks 5-10, orders 2-10")
			r.tidy()
			r.Want("the ranges after the next plan", r.ranges(), "clicks 5-10, orders 3-10")
		})
	}
}

func TestRangeOfADeletedTopicDoesNotPassForItsSuccessor(t *testing.T) {
	t.Parallel()
	withRig(t, "the catalog has a range behind the end of the queue", func(r *rig) {
		r.backlog("orders", 10, 2)
		r.catalog.apply(&change{Ranges: []Range{{Topic: "orders", ID: 7, First: 20, Next: 30}}})
		r.outside.segments.Store(nil)
		r.nextFile()
		r.Must(r.move())
		r.Want("the ranges", r.ranges(), "orders 2-10")
		r.Want("it has the old id", r.catalog.get(store.QueueName{Topic: "orders"}).ID == 7, "false")
	})
}

// limit sets fileReservedBytes so that it leaves some bytes for segments. The log gets the size that it may have.
func (r *rig) limit(room int64) {
	r.nextFile()
	r.nextFile()
	log, derived := r.Store.LogBytes()
	r.config.Retention.ReservedBytes = max(derived-log/2, 0) + 2*testFileBytes + room
}

// In each situation, the segments have 40 consumed messages of a long retention, and 40 unread ones of another topic.
func TestWhatGoesWhenSpaceIsShort(t *testing.T) {
	t.Parallel()
	for situation, row := range map[string]struct {
		room            int64
		archive, orders string // say how much each topic loses
		losses          string
	}{
		"there is room":         {10 << 20, "none", "none", ""},
		"the size limit is low": {70_000, "some", "none", "archive/ by size"},
		"it is lower":           {30_000, "most", "some", "archive/ by size, orders/billing by size"},
	} {
		withRig(t, situation, func(r *rig) {
			r.backlog("archive", 40, 40, "reserve.time=1")
			r.backlog("orders", 40, 0)
			r.outliveLog()
			r.limit(row.room)
			r.tidy()
			r.Want("what goes of archive", r.share("archive", 40), row.archive)
			r.Want("what goes of orders", r.share("orders", 40), row.orders)
			gone := min(r.first("archive"), 40) + min(r.first("orders"), 40)
			lost, messages := r.losses()
			r.Want("the losses", lost, row.losses)
			r.Want("their messages", messages, fmt.Sprint(gone))
			r.Want("it is an event", r.logged("removed for lack of space"), fmt.Sprint(gone > 0))
		})
	}
}

func TestEventsOfOnePlanAreLimited(t *testing.T) {
	t.Parallel()
	withRig(t, "52 topics lose messages", func(r *rig) {
		for i := range maxLoggedTopics + 2 {
			r.backlog(fmt.Sprintf("topic%02d", i), 2+i/maxLoggedTopics, 0)
		}
		r.outliveLog()
		r.TakeLog()
		r.limit(0)
		r.tidy()
		lines := slices.DeleteFunc(r.TakeLog(), func(line string) bool { return !strings.Contains(line, "wanted messages") })
		r.Want("the number of events", len(lines), fmt.Sprint(maxLoggedTopics+1))
		r.Want("the largest loss comes first", strings.Contains(lines[0], "topic=topic50 messages=3"), "true")
		r.Want("the rest is counted", strings.Contains(lines[maxLoggedTopics], "count=2"), "true")
	})
}

func TestWhatGoesWhenTheDiskFills(t *testing.T) {
	t.Parallel()
	// crowd leaves the backlogs some bytes of a disk of 1 MB, which other data have filled.
	crowd := func(r *rig, room int64) {
		log, _ := r.Store.LogBytes()
		r.disk.total.Store(1_000_000)
		r.disk.used.Store(900_000 - room/5*6 + log + r.Bytes())
		r.tidy()
	}
	withRig(t, "consumed messages go before unread ones", func(r *rig) {
		r.backlog("archive", 100, 100, "reserve.time=1")
		r.backlog("orders", 40, 0)
		r.outliveLog()
		crowd(r, 120_000)
		r.Want("what goes", r.share("archive", 100)+" and "+r.share("orders", 40), "some and none")
		r.Want("the removals", r.removed(), fmt.Sprintf("archive 0-%d by %s", r.first("archive"), store.CauseDisk))
		r.Want("the event has the cause", r.logged(string(store.CauseDisk)), "true")
		r.Want("the refused topics", len(r.Verdict().Refused), "0")
	})
	withRig(t, "unread messages stay, and hurry out of the log", func(r *rig) {
		r.backlog("orders", 100, 0)
		r.outliveLog()
		crowd(r, 60_000)
		r.Want("the refused topics", len(r.Verdict().Refused), "1")
		r.Want("it hurries with an empty log", r.Urgent(0), "false")
		r.send("orders", 20)
		crowd(r, 60_000)
		r.Want("it hurries with a backlog there", r.Urgent(0), "true")
		crowd(r, 500_000)
		r.Want("it hurries with room", r.Urgent(0), "false")
		r.Want("the ranges", r.ranges(), "orders 0-100")
	})
}

// The positions tell a replica which messages of its log belong to the range.
func TestRangeKnowsItsPlaceInTheLog(t *testing.T) {
	t.Parallel()
	withRig(t, "it grows and shrinks", func(r *rig) {
		r.backlog("orders", 100, 5)
		position := r.Store.Local().Entries("orders", 0, 5, 1)[0].PhysicalOffset
		orders := store.QueueName{Topic: "orders"}
		r.Must(r.move())
		first := r.catalog.get(orders)
		r.Want("the positions", fmt.Sprint(first.Begin, first.End), fmt.Sprint(position, testFileBytes))

		r.outliveLog()
		r.Commit("orders", "billing", 7)
		r.tidy()
		later := r.catalog.get(orders)
		r.Want("the later positions", fmt.Sprint(later.Begin, later.End), fmt.Sprint(position, 2*testFileBytes))
		r.Want("the id", later.ID, fmt.Sprint(first.ID))
	})
	withRig(t, "the group has left the old range behind", func(r *rig) {
		r.backlog("orders", 10, 2)
		r.outliveLog()
		old := r.catalog.get(store.QueueName{Topic: "orders"})
		r.send("orders", 10)
		r.Commit("orders", "billing", 15)
		r.outliveLog()
		r.Want("the ranges", r.ranges(), "orders 15-20")
		r.Want("it has the old id", r.catalog.get(old.name()).ID == old.ID, "false")
	})
}
