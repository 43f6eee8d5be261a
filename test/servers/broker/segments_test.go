// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package broker_test

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/goddard-mq/goddard/internal/broker"
	"github.com/goddard-mq/goddard/internal/broker/brokerconfig"
	"github.com/goddard-mq/goddard/internal/broker/upkeep/retain"
	"github.com/goddard-mq/goddard/internal/cluster/dataformat"
	"github.com/goddard-mq/goddard/internal/disk/faultfs"
	"github.com/goddard-mq/goddard/internal/disk/vfs"
	"github.com/goddard-mq/goddard/internal/testcluster/testport"
	"github.com/goddard-mq/goddard/internal/testcluster/testrun"
	"github.com/goddard-mq/goddard/internal/testcluster/virtual"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// onDisk is a broker with the default holds on a simulated disk.
type onDisk struct {
	*running
	disk  *faultfs.Disk
	clock *clock
	// filler is a topic that nobody reads.
	filler string
}

// smallDiskBytes is the size of a disk that holds about 60 log files.
const smallDiskBytes = 4 << 20

func startOnDisk(t *testing.T, change ...func(*broker.Config)) *onDisk {
	t.Helper()
	cfg := testConfig(t, append([]func(*broker.Config){holding, syncFlush, smallDerivedFiles}, change...)...)
	b := &onDisk{disk: faultfs.NewDisk(), clock: newClock()}
	b.disk.SetCapacity(smallDiskBytes)
	b.start(t, cfg)
	b.filler = b.topic()
	return b
}

func smallDerivedFiles(c *broker.Config) {
	c.Store.Index.Slots, c.Store.Index.Entries = 100, 1000
	c.Store.Files.AheadBytes = 4096
}

func (b *onDisk) start(t testing.TB, cfg broker.Config) {
	t.Helper()
	b.running = startWith(t, cfg, b.clock.set, func(d *broker.Deps) {
		d.FS = b.disk
		d.Slaves = testport.Listen(t)
	})
}

func (b *onDisk) restartOn(disk *faultfs.Disk) {
	b.disk = disk
	b.disk.SetCapacity(smallDiskBytes)
	b.start(b.TB, b.cfg)
}

func (b *onDisk) segments() retain.Status { return b.Probe().Tier.Segments.Status() }

func (b *onDisk) segmentFiles() (paths []string) {
	dir := filepath.Join(b.cfg.Store.Root, retain.Dir)
	entries, _ := b.disk.ReadDir(dir)
	for _, e := range entries {
		paths = append(paths, filepath.Join(dir, e.Name()))
	}
	return paths
}

// numbered returns the body of the message at an offset.
func numbered(offset int64, size int) string { return fmt.Sprintf("%-*d", size, offset) }

// offer sends numbered messages at a pace that cleaning can follow.
func (b *onDisk) offer(topic string, count, size int) {
	b.Helper()
	for range count {
		b.send(topic, numbered(b.Probe().Store.NextOffset(topic, 0), size), nil)
		time.Sleep(time.Duration(size) * 10 * time.Microsecond)
	}
}

// backlog returns a topic with a group that has read none of its messages.
func (b *onDisk) backlog(count, size int, change ...func(*protocol.TopicConfig)) (topic, group string) {
	b.Helper()
	topic, group = b.topic(change...), b.group()
	b.offer(topic, count, size)
	b.commit(topic, group, 0, 0).is(protocol.Success, "")
	b.noError(b.Probe().Offsets.Flush())
	return topic, group
}

// turnOver sends until the log has none of its present files.
func (b *onDisk) turnOver() {
	b.Helper()
	end := b.Probe().Store.LogEnd()
	for range 2000 {
		if begin, _ := b.Probe().Store.LogRange(); begin > end {
			return
		}
		b.offer(b.filler, 1, 8000)
	}
	b.Fatal("the log keeps its first file")
}

// offsets returns the offsets that a consumer gets from a topic of numbered messages.
func (r *running) offsets(topic string) (offsets []int64) {
	r.Helper()
	next, end := r.Probe().Store.QueueRange(topic, 0)
	for next < end {
		var a answer
		r.until("the queue is readable", func() bool {
			a = r.pull(topic, protocol.GroupTools, next, nil)
			return a.Code == protocol.Success || a.Code == protocol.PullRetryImmediately
		})
		for _, m := range a.records() {
			if got := strings.TrimSpace(string(m.Body)); got != fmt.Sprint(m.QueueOffset) {
				r.Fatalf("the message at offset %d is number %s", m.QueueOffset, got)
			}
			offsets = append(offsets, m.QueueOffset)
		}
		_, err := fmt.Sscan(a.ext("nextBeginOffset"), &next)
		r.noError(err)
	}
	return offsets
}

// has checks that a topic has exactly the offsets [from, to).
func (r *running) has(topic string, from, to int64) {
	r.Helper()
	got := r.offsets(topic)
	if int64(len(got)) != to-from || (from < to && (got[0] != from || !slices.IsSorted(got))) {
		r.Fatalf("topic %s has the offsets %v, want those from %d to %d", topic, got, from, to)
	}
}

func keptFor(hours int) func(*protocol.TopicConfig) {
	return func(c *protocol.TopicConfig) { c.Attributes = map[string]string{"reserve.time": fmt.Sprint(hours)} }
}

func TestBacklogOutlivesTheLogUntilItIsConsumed(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		b := startOnDisk(t)
		topic, group := b.backlog(100, 1000)
		b.turnOver()
		b.turnOver()
		b.has(topic, 0, 100)
		moved := b.segments()
		if moved.MovedBytes > 150_000 || moved.Bytes != moved.MovedBytes {
			t.Errorf("each message should have moved once: %+v", moved)
		}

		b.commit(topic, group, 0, 90)
		b.until("the space is freed", func() bool { return b.segments().Bytes < moved.Bytes/4 })
		b.has(topic, 90, 100)
		b.commit(topic, group, 0, 100)
		b.until("the files are gone", func() bool { return len(b.segmentFiles()) == 0 })
		b.has(topic, 100, 100)
	})
}

// The disk would pass 90 % between two rounds at the usual interval.
func TestSmallDiskIsCleanedBeforeSendsAreRefused(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		b := startOnDisk(t, func(c *broker.Config) { c.Store.Retention.Interval = 10 * time.Second })
		b.turnOver()
		b.turnOver()
		if events := strings.Count(b.log.String(), `cause="disk is full" event=`); events != 1 {
			t.Errorf("the removals of consumed messages made %d events", events)
		}
	})
}

func TestLossOfAGroupWithoutAHoldNamesItsCause(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		b := startOnDisk(t)
		topic, holder := b.backlog(10, 100)
		careless := b.group(func(c *protocol.SubscriptionGroupConfig) {
			c.Attributes = map[string]string{protocol.AttrHoldLog: "false"}
		})
		b.commit(topic, careless, 0, 0)
		b.turnOver()
		b.commit(topic, holder, 0, 10)
		b.untilLogged(`cause="no hold"`)
	})
}

func TestGroupThatKeepsUpCausesNoCopyAndNoNewFormat(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		b := startOnDisk(t)
		topic, group := b.backlog(1, 1000)
		for next := 2; next < 1000; next++ {
			b.offer(topic, 1, 8000)
			b.commit(topic, group, 0, next-1)
		}
		b.holdsFirstFile(false)
		if got := b.segments(); got != (retain.Status{}) || b.Probe().Format.Allows(dataformat.Full) {
			t.Errorf("the segments are %+v, and the format is %d", got, b.Probe().Format.Stored())
		}
	})
}

func TestManySmallBacklogsShareFewSegments(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		b := startOnDisk(t, func(c *broker.Config) { c.Store.Retention.ReservedBytes = 1 << 20 })
		var topics []string
		for range 5 {
			topic, _ := b.backlog(1, 10)
			topics = append(topics, topic)
		}
		const rounds = 60
		for range rounds { // Each log file gets a message of each topic.
			b.offer(b.filler, 8, 8000)
			for _, topic := range topics {
				b.offer(topic, 1, 10)
			}
		}
		b.turnOver()
		for _, topic := range topics {
			b.has(topic, 0, 1+rounds)
		}
		if got := b.segments(); got.Files > 20 || got.RewrittenBytes == 0 {
			t.Errorf("the small segments were not joined: %+v", got)
		}
	})
}

func TestMovedMessagesExpire(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		what     string
		topic    func(*protocol.TopicConfig)
		chosen   bool
		lastDays time.Duration // is the last age at which the messages are there
	}{
		{what: "unread", topic: func(*protocol.TopicConfig) {}, lastDays: 13},
		{what: "unread, with a chosen time", topic: func(*protocol.TopicConfig) {}, chosen: true, lastDays: 2},
		{what: "unread, with a short time of the topic", topic: keptFor(48), lastDays: 1},
		{what: "a long time of the topic", topic: keptFor(30 * 24), lastDays: 29},
	} {
		virtual.Run(t, c.what, func(t *testing.T) {
			b := startOnDisk(t)
			if c.chosen {
				b.configure("fileReservedTime", "72")
			}
			topic, _ := b.backlog(10, 100, c.topic)
			b.clock.pass(oneDay / 2)
			b.offer(topic, 5, 100)
			b.turnOver()
			b.clock.pass(c.lastDays * oneDay)
			time.Sleep(5 * time.Second)
			b.has(topic, 0, 15)
			b.clock.pass(oneDay * 3 / 4)
			time.Sleep(5 * time.Second)
			b.has(topic, 10, 15)
			b.clock.pass(oneDay / 2)
			b.until("the files are gone", func() bool { return len(b.segmentFiles()) == 0 })
			b.has(topic, 15, 15)
		})
	}
}

func TestResetDuringAMoveLosesNothing(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		b := startOnDisk(t)
		topic, group := b.backlog(20, 100)
		b.commit(topic, group, 0, 15)
		var reset atomic.Bool
		b.disk.Delay(func(op faultfs.Op) time.Duration {
			if strings.Contains(op.Path, retain.Dir+string(filepath.Separator)) && !reset.Swap(true) {
				go b.commit(topic, group, 0, 5)
				return time.Second
			}
			return 0
		})
		b.turnOver()
		b.has(topic, 5, 20)
	})
}

func TestChangedSettingsRemoveNoMovedMessages(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		b := startOnDisk(t)
		archive := b.topic(keptFor(168))
		b.offer(archive, 10, 100)
		hidden, _ := b.backlog(10, 100)
		b.turnOver()

		b.configure("fileReservedTime", "720")
		b.configure("refuseLossyChanges", "false")
		setReadQueues := func(n int) {
			b.success(protocol.UpdateAndCreateTopic, ext{
				"topic": hidden, "defaultTopic": "TBW102", "readQueueNums": n, "writeQueueNums": 1, "perm": 6, "topicFilterType": "SINGLE_TAG", "order": false,
			})
		}
		setReadQueues(0)
		b.turnOver()
		setReadQueues(1)
		b.has(archive, 0, 10)
		b.has(hidden, 0, 10)
	})
}

func TestLargestOptionalBacklogGoesFirst(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		b := startOnDisk(t)
		small := b.topic(keptFor(720))
		b.offer(small, 20, 100)
		letters := protocol.DeadLetterTopic(b.deadLetter())
		large := b.topic(keptFor(720))
		const count = 2 * smallDiskBytes / 3900
		b.offer(large, count, 3900)

		b.has(small, 0, 20)
		if low, end := b.Probe().Store.QueueRange(letters, 0); low != 0 || end != 1 {
			t.Errorf("the dead letters are those from %d to %d", low, end)
		}
		if kept := len(b.offsets(large)) * 3900; kept < smallDiskBytes/2 {
			t.Errorf("only %d bytes of the large topic are left", kept)
		}
		if moved := b.segments().MovedBytes; moved > smallLogFile {
			t.Errorf("%d bytes were copied, although they had to go at once", moved)
		}
		b.untilLogged(`msg="wanted messages were removed for lack of space" broker=` + b.cfg.Identity.Name + " topic=" + large)
	})
}

func TestOptionalBacklogYieldsToUnreadMessages(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		b := startOnDisk(t)
		const count = smallDiskBytes / 2 / 8000
		archive := b.topic(keptFor(720))
		b.offer(archive, count, 8000)
		b.turnOver()
		b.has(archive, 0, count)

		unread, _ := b.backlog(1, 8000)
		b.offer(unread, count-1, 8000)
		b.turnOver()
		b.has(unread, 0, count)
		if left := b.offsets(archive); len(left) == 0 || len(left) > count*2/3 || left[len(left)-1] != count-1 {
			t.Errorf("the newest part of the long retention should be left, not %v", left)
		}
	})
}

// Each segment keeps more than half of its messages, which alone would not get it rewritten.
func TestFullDiskFreesPartlyWantedSegments(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		b := startOnDisk(t)
		kept, _ := b.backlog(1, 1000)
		skipped, group := b.backlog(1, 1000)
		for range 400 {
			b.offer(kept, 2, 1000)
			b.offer(skipped, 1, 1000)
		}
		b.turnOver()
		before := b.segments().Bytes
		b.commit(skipped, group, 0, 401)
		b.turnOver()
		if after := b.segments().Bytes; after > before*3/4 {
			t.Errorf("the segments have shrunk only from %d to %d bytes", before, after)
		}
		b.has(kept, 0, 801)
	})
}

func TestSizeLimitCountsSegments(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		const limit = 1 << 20
		b := startOnDisk(t, func(c *broker.Config) { c.Store.Retention.ReservedBytes = limit })
		small, _ := b.backlog(20, 100)
		large, _ := b.backlog(1, 8000)
		for range 400 {
			b.offer(large, 1, 8000)
			b.offer(b.filler, 1, 8000)
		}
		time.Sleep(5 * time.Second)
		b.has(small, 0, 20)
		begin, end := b.Probe().Store.LogRange()
		if size := end - begin + b.segments().Bytes; size > limit || len(b.offsets(large)) < 80 {
			t.Errorf("log and segments take %d bytes, and have %d messages of the large backlog", size, len(b.offsets(large)))
		}
	})
}

func TestNothingUnexpiredGoesWithoutForcibleCleaning(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		b := startOnDisk(t)
		const count = smallDiskBytes / 2 / 8000
		archive := b.topic(keptFor(720))
		b.offer(archive, count, 8000)
		b.turnOver()
		b.set(func(c *broker.Config) { c.Store.Retention.CleanForcibly = false })
		b.disk.Fill(smallDiskBytes, 95)
		time.Sleep(15 * time.Second)
		b.has(archive, 0, count)
	})
}

// The power fails at one of the disk's operations during a move and a rewrite.
func TestMovesSurvivePowerCuts(t *testing.T) {
	t.Parallel()
	step := testrun.Size(7, 1)
	for cut := 1; cut < 150; cut += step {
		virtual.Run(t, fmt.Sprint(cut), func(t *testing.T) {
			b := startOnDisk(t, func(c *broker.Config) { c.Store.Retention.ReservedBytes = 1 << 20 })
			if cut%4 < 2 {
				b.set(compressAtOnce)
			}
			old, group := b.backlog(40, 1000)
			b.turnOver()
			b.hasCompressedSegments(cut%4 < 2)
			b.set(func(c *broker.Config) { c.Store.Retention.ReservedBytes = 0 })
			fresh, _ := b.backlog(100, 1000)
			b.offer(b.filler, 100, 8000)
			b.commit(old, group, 0, 30)
			b.noError(b.Probe().Offsets.Flush())
			b.clock.pass(4 * oneDay)
			b.disk.CutPowerAt(b.disk.Ops() + cut*3)
			time.Sleep(5 * time.Second)
			b.stop()

			b.restartOn(b.disk.AfterPowerCut(uint64(cut)))
			b.turnOver()
			b.has(old, 30, 40)
			b.has(fresh, 0, 100)
			if strings.Contains(b.log.String(), "segments are lost") {
				t.Error("the broker has reported a loss")
			}
		})
	}
}

func TestFailedMoveKeepsTheLogFile(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		b := startOnDisk(t)
		topic, _ := b.backlog(20, 100)
		b.offer(b.filler, 20, 8000)
		b.disk.FailWrites(func(op faultfs.Op) error {
			if strings.Contains(op.Path, retain.Dir+string(filepath.Separator)) {
				return os.ErrPermission
			}
			return nil
		})
		b.clock.pass(4 * oneDay)
		time.Sleep(15 * time.Second)
		b.holdsFirstFile(true)
		b.disk.FailWrites(nil)
		time.Sleep(15 * time.Second)
		b.holdsFirstFile(false)
		b.has(topic, 0, 20)
	})
}

func TestLostCatalogIsRebuiltFromTheSegments(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		b := startOnDisk(t)
		topic, _ := b.backlog(100, 1000)
		b.turnOver()
		b.stop()
		b.noError(b.disk.Remove(filepath.Join(b.cfg.Store.Root, "config", retain.CatalogFile)))
		b.restartOn(b.disk)
		b.turnOver()
		b.has(topic, 0, 100)
	})
}

func TestLostSegmentIsSkippedUntilItIsPutBack(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		b := startOnDisk(t)
		topic, _ := b.backlog(100, 1000)
		b.turnOver()
		b.stop()
		path := b.segmentFiles()[0]
		content, err := vfs.ReadFile(b.disk, path)
		b.noError(err)
		b.noError(b.disk.Remove(path))
		b.restartOn(b.disk)
		if left := b.offsets(topic); len(left) == 0 || len(left) == 100 || left[len(left)-1] != 99 {
			t.Fatalf("the messages of the other segments should be left, not %v", left)
		}
		b.untilLogged("messages in segments are lost")

		b.stop()
		b.noError(vfs.ReplaceFile(b.disk, path, content))
		b.restartOn(b.disk)
		time.Sleep(5 * time.Second)
		b.has(topic, 0, 100)
	})
}

// fixedSlave starts a slave on an empty disk.
func (b *onDisk) fixedSlave(t *testing.T, change ...func(*broker.Config)) *onDisk {
	slave := &onDisk{disk: faultfs.NewDisk(), clock: b.clock}
	slave.disk.SetCapacity(smallDiskBytes)
	slave.start(t, testConfig(t, append(change, holding, smallDerivedFiles, func(c *broker.Config) {
		c.Identity.Role, c.Identity.ID = brokerconfig.Slave, 1
	})...))
	slave.follow(b.running)
	slave.copied(b.running)
	return slave
}

func TestSlaveBuildsOrFetchesItsSegments(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		master := startOnDisk(t)
		early := master.fixedSlave(t)
		topic, group := master.backlog(100, 1000)
		master.turnOver()
		master.offer(master.filler, 100, 8000)
		late := master.fixedSlave(t)
		late.until("the new slave is complete", late.Probe().State.Complete)
		if built, fetched := early.segments(), late.segments(); built.MovedBytes == 0 || built.FetchedBytes > 0 || fetched.FetchedBytes == 0 {
			t.Errorf("the first slave has %+v, and the second %+v", built, fetched)
		}
		early.has(topic, 0, 100)
		late.has(topic, 0, 100)

		master.commit(topic, group, 0, 100)
		for _, slave := range []*onDisk{early, late} {
			slave.until("the slave frees the space", func() bool { return len(slave.segmentFiles()) == 0 })
		}
	})
}

// The slave has to remove its log files long before the master decides them.
func TestSlaveWithAShorterLogHasNoGap(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		master := startOnDisk(t)
		topic, _ := master.backlog(10, 1000)
		master.turnOver()
		slave := master.fixedSlave(t)
		slave.disk.SetCapacity(smallDiskBytes / 2)
		for range 40 {
			master.offer(topic, 1, 1000)
			master.offer(master.filler, 8, 8000)
		}
		slave.copied(master.running)
		synctest.Wait()
		own, _ := slave.Probe().Store.LogRange()
		if other, _ := master.Probe().Store.LogRange(); own <= other {
			t.Fatalf("the log of the slave begins at %d, and that of the master at %d", own, other)
		}
		slave.until("the slave is complete", slave.Probe().State.Complete)
		master.stop()
		slave.has(topic, 0, 50)
	})
}
