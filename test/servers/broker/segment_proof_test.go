// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package broker_test

// These tests show that a backlog goes only on a stored fact, or because its real size has no room.

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/goddard-mq/goddard/internal/broker"
	"github.com/goddard-mq/goddard/internal/testcluster/testrun"
	"github.com/goddard-mq/goddard/internal/testcluster/virtual"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// visit runs a client with the name of a group for some rounds of cleaning. It broadcasts, or pulls with a wrong tag.
func (b *onDisk) visit(topic, group string, broadcasts bool) {
	b.Helper()
	model := protocol.Clustering
	if broadcasts {
		model = protocol.Broadcasting
	}
	conn := b.dial(nil)
	b.join(conn, "laptop@1", group, model, subscription(b.running, topic, "payed", 1))
	next, end := b.Probe().Store.QueueRange(topic, 0)
	for !broadcasts && next < end {
		_, err := fmt.Sscan(b.pull(topic, group, next, ext{"subscription": "payed"}).ext("nextBeginOffset"), &next)
		b.noError(err)
	}
	b.offer(b.filler, 30, 8000)
	_ = conn.Close()
	time.Sleep(time.Second)
}

// cutPower restarts the broker with what its disk has synced.
func (b *onDisk) cutPower(seed uint64) {
	b.disk.CutPowerAt(b.disk.Ops())
	b.stop()
	b.restartOn(b.disk.AfterPowerCut(seed))
}

func TestVisitorCostsNoBacklog(t *testing.T) {
	t.Parallel()
	for visitor, broadcasts := range map[string]bool{"it broadcasts": true, "it has a wrong tag": false} {
		virtual.Run(t, visitor, func(t *testing.T) {
			b := startOnDisk(t)
			topic, group := b.backlog(50, 100)
			b.turnOver()
			b.visit(topic, group, broadcasts)
			b.has(topic, 0, 50)
		})
	}
}

func TestAbandonedBacklogGoesBeforeALongRetention(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		b := startOnDisk(t)
		const count = smallDiskBytes * 45 / 100 / 8000
		abandoned, _ := b.backlog(count, 8000)
		b.clock.pass(4 * oneDay)
		time.Sleep(2 * time.Minute)
		archive := b.topic(keptFor(720))
		b.offer(archive, count, 8000)
		b.turnOver()
		b.has(archive, 0, count)
		if left := len(b.offsets(abandoned)); left > 0 { // They have expired, and the log has lost unexpired messages.
			t.Errorf("%d of %d abandoned messages are left", left, count)
		}
		b.untilLogged(`msg="wanted messages were removed for lack of space" broker=` + b.cfg.Identity.Name + " topic=" + abandoned)
	})
}

func TestTopicWithoutGroupsStaysWhileItIsSmall(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		b := startOnDisk(t)
		small := b.topic()
		b.offer(small, 20, 100)
		b.turnOver()
		b.turnOver()
		b.has(small, 0, 20)
		if moved := b.segments().MovedBytes; moved > smallLogFile/4 || strings.Contains(b.log.String(), "wanted messages were removed") {
			t.Errorf("the large topic should neither move nor be reported, and %d bytes have moved", moved)
		}
		b.clock.pass(73 * time.Hour)
		b.until("the messages expire", func() bool { return len(b.offsets(small)) == 0 })
	})
}

func TestCommitIsSavedBeforeItsMessagesGo(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		b := startOnDisk(t, func(c *broker.Config) { c.Store.Retention.Interval = 100 * time.Millisecond })
		topic, group := b.backlog(100, 1000)
		b.turnOver()
		for _, done := range []int64{40, 80} {
			b.commit(topic, group, 0, done)
			b.until("the messages are gone", func() bool {
				first, _ := b.Probe().Store.QueueRange(topic, 0)
				return first == done
			})
			b.cutPower(uint64(done))
			if offset, _ := b.Probe().Offsets.Query(topic, group, 0); offset != done {
				t.Fatalf("the offset is %d after the power cut, want %d", offset, done)
			}
		}
	})
}

func TestLargeBacklogMovesBeforeTheDiskIsFull(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		b := startOnDisk(t)
		const count = smallDiskBytes * 40 / 100 / 8000
		topic, _ := b.backlog(count, 8000)
		for b.Probe().Store.UsedPercent() < 84 {
			b.offer(b.filler, 1, 8000)
		}
		if inLog, _ := b.Probe().Store.Local().Range(topic, 0); inLog < count*3/4 {
			t.Errorf("only %d of %d messages have moved", inLog, count)
		}
		b.has(topic, 0, count)
	})
}

// All wanted messages fit the disk. So none may go and no send may fail, whatever their sizes are, and whoever visits.
func TestRandomHistoriesLoseNothingThatFits(t *testing.T) {
	t.Parallel()
	for seed := range uint64(testrun.Size(3, 100)) {
		virtual.Run(t, fmt.Sprint("seed ", seed), func(t *testing.T) {
			rng := rand.New(rand.NewPCG(seed, 0))
			b := startOnDisk(t)
			archive := b.topic(keptFor(720))
			b.offer(archive, 100, 8000)
			topic, group := b.backlog(1, 30_000)
			b.turnOver()
			var committed int64
			for range 25 {
				switch rng.IntN(6) {
				case 0:
					b.visit(topic, group, rng.IntN(2) == 0)
				case 1:
					committed += rng.Int64N(b.end(topic) - committed + 1)
					b.commit(topic, group, 0, committed)
				case 2:
					b.cutPower(rng.Uint64())
					committed, _ = b.Probe().Offsets.Query(topic, group, 0)
				default:
					b.offer(topic, 1, 30_000)
					b.offer(topic, rng.IntN(100), 10)
				}
				b.offer(b.filler, 20, 8000)
				if first, _ := b.Probe().Store.QueueRange(topic, 0); first > committed {
					t.Fatalf("the queue begins at %d, and the group is at %d", first, committed)
				}
			}
			b.has(archive, 0, 100)
			if unread := b.end(topic) - committed; int64(len(b.offsets(topic))) < unread {
				t.Errorf("some of the %d unread messages are missing", unread)
			}
		})
	}
}
