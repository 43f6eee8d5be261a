// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package broker_test

import (
	"context"
	"fmt"
	"math"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/goddard-mq/goddard/internal/broker"
	"github.com/goddard-mq/goddard/internal/broker/state"
	"github.com/goddard-mq/goddard/internal/cluster/dataformat"
	"github.com/goddard-mq/goddard/internal/disk/vfs"
	"github.com/goddard-mq/goddard/internal/sleep"
	"github.com/goddard-mq/goddard/internal/wire/message"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

const smallLogFile = 64 << 10

func smallLogFiles(c *broker.Config) {
	c.Store.LogFileBytes, c.Send.DelayLevels, c.Transactions.CheckInterval = smallLogFile, "1s 1h", time.Hour
}

// smallStore makes retention remove all log files but the last two, whatever they have.
func smallStore(c *broker.Config) {
	c.Store.Retention.ReservedBytes, c.Store.Retention.Interval, c.Store.Retention.LogPause = 2*smallLogFile, 100*time.Millisecond, 0
}

// startLogFile sends messages until the log has another file, and returns its start.
func (r *running) startLogFile() int64 {
	r.Helper()
	filler, next := r.topic(), (r.Probe().Store.LogEnd()/smallLogFile+1)*smallLogFile
	for r.Probe().Store.LogEnd() <= next {
		r.send(filler, strings.Repeat("x", 8000), nil)
	}
	// The messages of a small topic without groups would outlive the log.
	r.Probe().Offsets.Commit(filler, r.group(), 0, r.Probe().Store.NextOffset(filler, 0))
	return next
}

// removeLogFiles waits until retention has removed all that the log has now.
func (r *running) removeLogFiles() {
	r.Helper()
	end := r.startLogFile()
	r.startLogFile()
	r.startLogFile()
	r.until("the old log files are removed", func() bool { begin, _ := r.Probe().Store.LogRange(); return begin >= end })
}

// moveWaiting moves all waiting messages, and keeps their old log files.
func (r *running) moveWaiting() {
	r.Helper()
	end := r.startLogFile()
	r.until("the messages are moved", func() bool { return !r.free(end) && r.Probe().State.Needs() >= end })
}

func (r *running) free(end int64) (keep bool) {
	return state.ForStore{State: r.Probe().State}.Free(end)
}

// sortedBodies returns the bodies of the messages of a topic that are in the log.
func (r *running) sortedBodies(topic string) string {
	r.Helper()
	var all []string
	if err := r.Probe().Store.EachRecord(0, func(m *message.Record) bool {
		if string(m.Topic) == topic {
			all = append(all, string(m.Body))
		}
		return true
	}); err != nil {
		r.Fatal(err)
	}
	slices.Sort(all)
	return strings.Join(all, " ")
}

// sendWaiting sends all kinds of waiting messages. check verifies that a broker with the clock c treats them as if they had not been moved.
func sendWaiting(r *running, c *clock) (check func(r *running)) {
	topic := r.windowed("id", "")
	timed, due := inMs(hour)
	sends := map[string]ext{
		"timed": props("UNIQ_KEY=A " + timed), "recalled-before": props("UNIQ_KEY=B " + timed), "recalled-after": props("UNIQ_KEY=C " + timed),
		"delayed": props("UNIQ_KEY=D DELAY=2"),
	}
	first := map[string]answer{}
	for body, e := range sends {
		first[body] = r.sendPatiently(topic, body, e)
	}
	recall := func(r *running, body string) {
		r.success(protocol.CancelTimer, ext{"topic": topic, "producerGroup": "P", "recallHandle": first[body].ext("recallHandle")})
	}
	recall(r, "recalled-before")
	committed, undone := r.sendHalf(topic, "P", "committed", "UNIQ_KEY=E"), r.sendHalf(topic, "P", "undone", "UNIQ_KEY=F")
	return func(r *running) {
		for body, e := range sends {
			repeats(r, first[body], r.sendPatiently(topic, body, e))
		}
		r.until("each message waits once", func() bool {
			n := r.Probe().State.Pending()
			return n[protocol.PendingTimers]+n[protocol.PendingDelayed] == 3 && n[protocol.PendingTransactions] == 2
		})
		recall(r, "recalled-after")
		for range 2 {
			if again := r.sendHalf(topic, "P", "committed", "UNIQ_KEY=E"); again != committed {
				r.Errorf("the duplicate of %v is %v", committed, again)
			}
			r.endTransaction(committed, commit, nil).is(protocol.Success, "")
		}
		r.endTransaction(undone, rollback, nil).is(protocol.Success, "")
		c.pass(2 * time.Hour)
		r.until("nothing waits", func() bool { return r.Probe().State.Needs() == math.MaxInt64 })
		if got := r.sortedBodies(topic); got != "committed delayed timed" {
			r.Fatalf("delivered: %s", got)
		}
		for _, m := range r.pull(topic, r.group(), 1, nil).records() {
			if p := propertiesOf(&m); m.StoreTimestamp < due || (p[message.PropDelay] == "2") != (p[message.PropTimerOutMs] == "") {
				r.Errorf("%s is delivered %d ms after its time, with %v", m.Body, m.StoreTimestamp-due, p)
			}
		}
	}
}

func TestMovedMessagesSurviveFailover(t *testing.T) {
	t.Parallel()
	for _, joins := range []string{"before", "after"} {
		t.Run(joins, func(t *testing.T) {
			t.Parallel()
			c, g := newClock(), startReplicas(t, 1, smallLogFiles)
			master := g.replicas[0]
			master.Broker = master.server.Broker()
			if err := master.Probe().Format.Raise(dataformat.Reversible); err != nil { // the controller of the test does not report formats
				t.Fatal(err)
			}
			check := sendWaiting(&master.running, c)
			if joins == "after" {
				master.moveWaiting()
			}
			next := startReplica(t, g.testController, testConfig(t, smallLogFiles), c.set)
			master.until("both replicas are in the in-sync set", func() bool { return len(g.members()) == 2 })
			if joins == "before" {
				if !(state.ForStore{State: next.server.Broker().Probe().State}).Free(smallLogFile) {
					t.Error("a replica whose disk has space gives up messages that its master has not moved")
				}
				master.moveWaiting()
			}
			next.until("the replica can remove the old file", func() bool { return next.server.Broker().Probe().State.Needs() >= smallLogFile })
			master.stop()
			g.elect(next.id, next.id)
			next.until("the replica is the master", func() bool { return g.create(next) })
			next.Broker = next.server.Broker()
			check(&next.running)
		})
	}
}

func TestMessagesAreMovedWhileTheyAreDelivered(t *testing.T) {
	t.Parallel()
	r := start(t, func(c *broker.Config) { c.Send.DelayLevels = "1s" })
	topic, moving := r.topic(), make(chan struct{})
	ctx, stop := context.WithCancel(t.Context())
	defer func() { stop(); <-moving }()
	go func() {
		defer close(moving)
		for sleep.For(ctx, 20*time.Millisecond) {
			r.free(r.Probe().Store.Released())
		}
	}()
	var want []string
	var halves []half
	for i := range 60 {
		timed, _ := inMs(int64(500 + 30*i))
		want = append(want, fmt.Sprint("t", i), fmt.Sprint("d", i), fmt.Sprint("h", i))
		r.send(topic, want[3*i], props(timed))
		r.send(topic, want[3*i+1], props("DELAY=1"))
		halves = append(halves, r.sendHalf(topic, "P", want[3*i+2], ""))
	}
	for i, h := range halves {
		r.readable(topic, 0, int64(3*i))
		r.endTransaction(h, commit, nil).is(protocol.Success, "")
	}
	r.until("nothing waits", func() bool { return r.end(topic) >= int64(len(want)) && r.Probe().State.Needs() == math.MaxInt64 })
	if slices.Sort(want); r.sortedBodies(topic) != strings.Join(want, " ") {
		t.Errorf("delivered: %s", r.sortedBodies(topic))
	}
}

func TestFileFullOfWaitingMessagesIsNotMoved(t *testing.T) {
	t.Parallel()
	r := start(t, smallLogFiles)
	r.send(r.topic(), strings.Repeat("x", smallLogFile/2), props("DELAY=2"))
	end := r.startLogFile()
	r.until("the broker has decided", func() bool { return r.free(end) && strings.Contains(r.log.String(), "they fill half of the log") })
	if r.Probe().State.Needs() >= end || r.Probe().Format.Allows(dataformat.Reversible) {
		t.Errorf("the log is needed from %d on, and has the format %d", r.Probe().State.Needs(), r.Probe().Format.Stored())
	}
}

func TestFileFullOfWaitingMessagesMovesForTheFilesBehindIt(t *testing.T) {
	t.Parallel()
	c := newClock()
	r := startWith(t, testConfig(t, smallLogFiles, smallStore), c.set)
	topic := r.topic()
	r.send(topic, strings.Repeat("x", smallLogFile/2), props("TIMER_DELAY_SEC=3600"))
	r.removeLogFiles()
	c.pass(2 * time.Hour)
	r.readable(topic, 0, 1)
}

// The store is too large and the disk is full. The message is delivered nevertheless, and only then does its file go.
func TestMessageThatCannotMoveKeepsItsFile(t *testing.T) {
	t.Parallel()
	c, disk := newClock(), &fillingFS{FS: vfs.OS}
	r := startWith(t, testConfig(t, smallLogFiles, smallStore, neverCompress), c.set, func(d *broker.Deps) { d.FS = disk })
	topic := r.topic()
	for range 4 {
		r.send(topic, strings.Repeat("x", smallLogFile*15/16), props("TIMER_DELAY_SEC=3600"))
	}
	disk.full.Store(true)
	r.until("the refusal of sends names the cause", func() bool {
		return strings.Contains(fmt.Sprint(r.Probe().Store.Writable()), "neither delivered nor moved")
	})
	c.pass(2 * time.Hour)
	r.until("the first file is removed", func() bool { begin, _ := r.Probe().Store.LogRange(); return begin > 0 })
	disk.full.Store(false)
	r.readable(topic, 0, 4)
}

func TestMovedMessagesDoNotReachARecreatedTopic(t *testing.T) {
	t.Parallel()
	r := start(t, smallLogFiles)
	topic := r.topic()
	r.send(topic, "timed", props("TIMER_DELAY_SEC=3600"))
	r.send(topic, "delayed", props("DELAY=2"))
	h := r.sendHalf(topic, "P", "half", "")
	r.success(protocol.DeleteTopicInBroker, ext{"topic": topic})
	r.success(protocol.UpdateAndCreateTopic, topicExt(topic, nil))
	r.moveWaiting()
	if a, n := r.endTransaction(h, commit, nil), r.Probe().State.Pending(); a.Code == protocol.Success || n[protocol.PendingTimers]+n[protocol.PendingDelayed] > 0 {
		t.Errorf("code of the commit: %d; pending: %v", a.Code, n)
	}
}

// fillingFS reports that the disk is 95 % full once full is set.
type fillingFS struct {
	vfs.FS
	full atomic.Bool
}

func (f *fillingFS) Usage(string) (vfs.Usage, error) {
	free := int64(90 << 30)
	if f.full.Load() {
		free = 5 << 30
	}
	return vfs.Usage{Total: 100 << 30, Free: free, Available: free}, nil
}

func TestMessagesAreMovedWhileSendsAreRefused(t *testing.T) {
	t.Parallel()
	c, disk := newClock(), &fillingFS{FS: vfs.OS}
	r := startWith(t, testConfig(t, smallLogFiles), c.set, func(d *broker.Deps) { d.FS = disk })
	check := sendWaiting(r, c)
	r.send(r.topic(), "due while the disk is full", props("TIMER_DELAY_SEC=600"))
	end := r.startLogFile()
	disk.full.Store(true)
	r.until("sends are refused", func() bool { return r.Probe().Store.Writable() != nil })
	c.pass(11 * time.Minute)
	r.until("the messages are moved", func() bool { return !r.free(end) && r.Probe().State.Needs() >= end })
	disk.full.Store(false)
	r.until("sends are accepted", func() bool { return r.Probe().Store.Writable() == nil })
	check(r)
}
