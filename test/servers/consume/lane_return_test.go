// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package consume_test

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	planned "github.com/goddard-mq/goddard/internal/admin/change"
	"github.com/goddard-mq/goddard/internal/admin/groupadmin"
	"github.com/goddard-mq/goddard/internal/wire/message"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

func TestUnpassedMessagesAreReassigned(t *testing.T) {
	run(t, func(r *release) {
		r.startLane()
		r.sends(orders, "c1")
		r.gets(lane, orders, "c1")
		r.sends(orders, "a1 c2 a2")
		r.must(r.delete(lane))
		r.restart()
		r.gets(base, orders, "a1 c2 a2")
		r.gets(base, baseRetries, "")
	})
}

func TestOnlyPassedMessagesAreCopied(t *testing.T) {
	run(t, func(r *release) {
		r.startLane()
		r.joins(base, orders, baseRetries)
		r.sends(orders, "c1")
		r.pull(base, orders) // without a commit
		r.sends(orders, "c2")
		r.must(r.delete(lane))
		r.gets(base, orders, "c2")
		copied := r.gets(base, baseRetries, "c1")[0]
		if mark := message.ParseProperties(copied.Properties)["RETURNED_BY_LANE"]; mark != lane {
			r.Errorf("the copy has the mark %q", mark)
		}
	})
}

func TestMessagesStayPassedAfterAResetOfTheBase(t *testing.T) {
	run(t, func(r *release) {
		r.startLane()
		r.sends(orders, "c1")
		r.gets(base, orders, "")
		r.reset(base, 0) // a member may not follow
		r.refused(r.delete(lane), "has unread messages")
	})
}

func TestMessagesBehindASkipOfTheBaseArePassed(t *testing.T) {
	run(t, func(r *release) {
		r.startLane()
		r.sends(orders, "c1")
		r.reset(base, 1)
		r.refused(r.delete(lane), "has unread messages")
	})
}

func TestMessagesFromBeforeARestartCountAsPassed(t *testing.T) {
	run(t, func(r *release) {
		r.startLane()
		r.sends(orders, "c1")
		r.restart()
		r.refused(r.delete(lane), "no member that reads retries")
		r.joins(base, orders, baseRetries)
		r.must(r.delete(lane))
		r.gets(base, orders, "")
		r.gets(base, baseRetries, "c1")
	})
}

func TestLaneKeepsWhatItsBaseWouldNotGet(t *testing.T) {
	run(t, func(r *release) {
		r.startLane()
		r.joins(base, orders)
		r.sends(orders, "c1")
		r.gets(base, orders, "")
		r.sends(orders, "c2")
		time.Sleep(fallenBack)
		r.sends(orders, "c3")
		r.gets(base, orders, "c2 c3")
		r.keeps("no member that reads retries")
		r.refused(r.delete(lane), "--drain")
		r.restart()
		r.joins(lane, orders)
		r.gets(lane, orders, "c1")
		r.keeps("")
		r.must(r.delete(lane))
	})
}

func TestFirstRequestOfAReturningMemberGetsWhatTheLaneKeeps(t *testing.T) {
	for name, takes := range map[string]func(*release) string{
		"pull": func(r *release) string {
			records, _ := r.pull(lane, orders)
			return bodiesOf(records)
		},
		"pop": func(r *release) string { return r.member(lane, "returned").pop(0) },
	} {
		t.Run(name, func(t *testing.T) {
			run(t, func(r *release) {
				r.startLane()
				r.joins(base, orders)
				r.sends(orders, "c1 a1 c2")
				r.gets(base, orders, "a1")
				time.Sleep(fallenBack)
				r.sends(orders, "c3")
				r.is(takes(r), "c1 c2")
				r.gets(base, orders, "c3")
			})
		})
	}
}

func TestOldPullOfRetriesIsNoEvidence(t *testing.T) {
	run(t, func(r *release) {
		r.startLane("lane.fallback=1m")
		r.sends(orders, "c1")
		r.gets(base, orders, "")
		r.gets(base, baseRetries, "")
		time.Sleep(time.Minute + fallenBack)
		r.keeps("no member that reads retries")
		r.pull(base, baseRetries)
		time.Sleep(3 * time.Second)
		r.gets(base, baseRetries, "c1")
		r.keeps("")
	})
}

func TestCompactedTopicGetsNoCopies(t *testing.T) {
	run(t, func(r *release) {
		r.startLane()
		r.joins(base, orders, baseRetries)
		r.sends(orders, "c1")
		r.gets(base, orders, "")
		time.Sleep(fallenBack)
		r.keeps("is compacted")
		r.sends(orders, "c2")
		r.gets(base, orders, "")
		r.gets(base, baseRetries, "")
		r.gets(lane, orders, "c1 c2")
	}, "cleanup.policy=COMPACTION")
}

func TestCopyThatCouldExpireFirstWaitsForTheBase(t *testing.T) {
	run(t, func(r *release) {
		r.startLane()
		r.sends(orders, "c1")
		r.gets(base, orders, "")
		r.gets(base, baseRetries, "")
		time.Sleep(fallenBack)
		r.keeps("could expire")
		r.joins(base, orders, baseRetries)
		r.gets(base, baseRetries, "c1")
	}, "reserve.time=8760")
}

func TestOrderlyLaneReassignsWithoutBeingOvertaken(t *testing.T) {
	run(t, func(r *release) {
		r.orderly = true
		r.startLane()
		r.define("other", "lane.of="+base, "lane.percent=100", "lane.fallback=never")
		r.sends(orders, "c1")
		time.Sleep(fallenBack)
		r.sends(orders, "c2")
		r.gets("other", orders, "")
		r.gets(base, orders, "c1")
		time.Sleep(time.Second)
		r.gets("other", orders, "c2")
	})
}

func TestBusyLaneIsDrained(t *testing.T) {
	run(t, func(r *release) {
		r.startLane("lane.fallback=never")
		r.sends(orders, "c1")
		r.gets(base, orders, "")
		r.gets(lane, orders, "c1")
		r.refused(r.delete(lane), "still takes messages")
		drain := func(group string) error {
			ctx, cancel := context.WithTimeout(r.Context(), 5*time.Second)
			defer cancel()
			return groupadmin.DrainLane(ctx, r.admin, everywhere, group)
		}
		r.refused(drain(base), "is no lane")
		r.sends(orders, "c2")
		r.refused(drain(lane), "has not finished")
		r.sends(orders, "c3")
		failed := r.gets(lane, orders, "c2")[0]
		r.ask(protocol.ConsumerSendMsgBack, fields{"group": lane, "offset": failed.PhysicalOffset, "delayLevel": 1})
		r.refused(drain(lane), "has not finished")
		r.gets(lane, laneRetries, "c2")
		r.must(drain(lane))
		r.must(r.delete(lane))
		r.gets(base, orders, "c3")
	})
}

func TestBaseGetsOnlyStoredOriginals(t *testing.T) {
	run(t, func(r *release) {
		r.startLane()
		r.joins(base, orders, baseRetries)
		r.sends(orders, "c1 c2")
		failed := r.gets(lane, orders, "c1 c2")[0]
		r.ask(protocol.ConsumerSendMsgBack, fields{"group": lane, "offset": failed.PhysicalOffset, "delayLevel": 1})
		time.Sleep(3 * time.Second)
		r.send(laneRetries, "altered", "RETRY_TOPIC="+orders, "UNIQ_KEY=c2")
		r.send(laneRetries, "invented", "RETRY_TOPIC="+orders, "UNIQ_KEY=c3",
			"ORIGIN_MESSAGE_ID="+message.OffsetID(failed.StoreHost, failed.PhysicalOffset))
		r.refused(r.delete(lane), "does not have the original")
		time.Sleep(fallenBack)
		if attempts := r.gets(base, baseRetries, "c1 c2")[0].ReconsumeTimes; attempts != 1 {
			r.Errorf("the retry has %d attempts, want 1", attempts)
		}
		r.keeps("does not have the original")
	})
}

func TestDeletionOfALaneIsExplained(t *testing.T) {
	run(t, func(r *release) {
		r.startLane("lane.fallback=never")
		r.gets(lane, orders, "")
		r.sends(orders, "c1")
		drain := func() {
			ctx, cancel := context.WithTimeout(r.Context(), 5*time.Second)
			defer cancel()
			err := groupadmin.DrainLane(ctx, r.admin, everywhere, lane)
			if err == nil || !strings.HasSuffix(err.Error(), "repeat the command") {
				r.Fatalf("the interrupted drain returns %v", err)
			}
		}
		drain()
		r.noticed("no member is connected")
		r.joins(lane, orders)
		drain()
		r.noticed("keep its members running")
		plan, err := planned.Make(r.Context(), r.admin, everywhere, &planned.DeleteGroup{Group: lane, Offsets: true}, planned.Answer{})
		r.must(err)
		if got := fmt.Sprint(plan.Warnings); plan.NeedsAnswer() || !strings.Contains(got, "go to its base group "+base) {
			r.Errorf("the warnings are %s", got)
		}
	})
}
