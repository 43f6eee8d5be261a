// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package broker_test

// These tests look up, purge and delete messages that have moved from the log to segments.

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/goddard-mq/goddard/internal/broker"
	"github.com/goddard-mq/goddard/internal/broker/brokerconfig"
	"github.com/goddard-mq/goddard/internal/broker/upkeep/retain"
	"github.com/goddard-mq/goddard/internal/cluster/dataformat"
	"github.com/goddard-mq/goddard/internal/disk/vfs"
	"github.com/goddard-mq/goddard/internal/store"
	"github.com/goddard-mq/goddard/internal/testcluster/virtual"
	"github.com/goddard-mq/goddard/internal/wire/message"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

func TestMovedMessagesAreFoundByKeyAndID(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		r := startMoving(t)
		topic, _ := r.unreadTopic()
		sent := r.sendSpaced(topic, "a", "b", "a")
		r.leaveLog(topic)
		sent = append(sent, r.sendSpaced(topic, "a")...)
		r.query(topic, "a", nil).hasBodies("a a a")
		r.query(topic, "a", ext{"maxNum": 2}).hasBodies("a a")
		r.query(topic, "a", ext{"endTimestamp": sent[1].StoreTimestamp}).hasBodies("a")
		r.query(topic, "id-b", ext{"_UNIQUE_KEY_QUERY": true}).hasBodies("b")
		r.query(topic, "c", nil).hasBodies("")
		r.success(protocol.QueryAllTopics, ext{"key": "b", "maxNum": 32, "beginTimestamp": 0, "endTimestamp": int64(1) << 62}).hasBodies("b")
		for _, m := range sent {
			viewed := r.success(protocol.ViewMessageByID, ext{"offset": m.PhysicalOffset}).records()[0]
			if viewed.QueueOffset != m.QueueOffset || viewed.StoreTimestamp != m.StoreTimestamp || !bytes.Equal(viewed.Body, m.Body) {
				t.Errorf("viewed %+v, want %+v", viewed, m)
			}
			r.call(protocol.ViewMessageByID, ext{"offset": m.PhysicalOffset + 1}).
				is(protocol.SystemError, fmt.Sprint(protocol.ErrNoMessageAt, ", ", m.PhysicalOffset+1))
		}
		var copies protocol.CopyList
		r.success(protocol.FindCopies, ext{"key": "id-b", "endTimestamp": int64(1) << 62, "maxNum": 8, "readers": true}).decode(&copies)
		if len(copies.Copies) != 1 || len(copies.Copies[0].Readers) != 1 || copies.Cut {
			t.Errorf("the story has the copies %+v", copies)
		}
	})
}

func TestQueueEntriesAndLagOfMovedMessages(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		r := startMoving(t, filtering)
		topic, byTag := r.unreadTopic()
		byProperty := r.group()
		r.commit(topic, byProperty, 0, 0)
		const count = 1000 // They fill several blocks.
		for i := range count {
			r.send(topic, strings.Repeat("x", 150), props(fmt.Sprintf("TAGS=t%d n=%d", i%4, i%10)))
		}
		r.readable(topic, 0, count)
		entries := func() (data protocol.ConsumeQueueData) {
			r.success(protocol.QueryConsumeQueue, ext{"topic": topic, "queueId": 0, "index": 1, "count": count}).decode(&data)
			return data
		}
		before := entries().QueueData
		r.leaveLog(topic)
		r.send(topic, "in the log", nil)
		r.readable(topic, 0, count+1)
		after := entries().QueueData
		if len(after) != count || cmp.Diff(before, after[:count-1]) != "" {
			t.Errorf("the queue has %d entries: %s", len(after), cmp.Diff(before, after))
		}
		r.join(r.dial(nil), "a", byTag, protocol.Clustering, subscription(t, topic, "t1", 1))
		r.join(r.dial(nil), "b", byProperty, protocol.Clustering, bySQL(topic, "n = 3", 1))
		time.Sleep(2 * time.Second)
		for group, want := range map[string]int64{byTag: count / 4, byProperty: count / 10} {
			var stats protocol.ConsumeStats
			r.success(protocol.GetConsumeStats, ext{"consumerGroup": group, "topic": topic, "estimate": true}).decode(&stats)
			var matching int64
			for _, o := range stats.OffsetTable {
				if o.Matching != nil {
					matching += *o.Matching
				}
			}
			if matching != want {
				t.Errorf("the filter of group %s selects %d unread messages, want %d", group, matching, want)
			}
		}
	})
}

func TestPurgeOfMovedMessages(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		r := startMoving(t)
		topic, group := r.unreadTopic()
		sent := r.sendSpaced(topic, "a", "b", "c")
		r.leaveLog(topic)
		r.success(protocol.ViewMessageByID, ext{"offset": sent[0].PhysicalOffset})
		r.success(protocol.PurgeTopic, r.planPurge(topic, time.UnixMilli(sent[1].StoreTimestamp)))
		for range 2 { // The master shortens the range only in its next round.
			r.hasRange(topic, 1, 3)
			r.cannotFind(topic, "a", sent[0].PhysicalOffset)
			r.query(topic, "b", nil).hasBodies("b")
			r.pull(topic, group, 1, nil).hasBodies("b c")
			if entries := r.Probe().Store.Entries(topic, 0, 0, 1); len(entries) > 0 {
				t.Errorf("the purged message has the entry %+v", entries)
			}
			time.Sleep(5 * time.Second)
		}
		r.success(protocol.PurgeTopic, r.planPurge(topic))
		for range 2 {
			r.hasRange(topic, 3, 3)
			r.cannotFind(topic, "c", sent[2].PhysicalOffset)
			r.stop()
			r = startWith(t, r.cfg)
		}
		r.untilNoSegments()
		r.send(topic, "d", nil)
		(&popper{r, topic, group, nil}).gets("d")
	})
}

func (r *running) untilNoSegments() {
	r.Helper()
	r.until("the segments are removed", func() bool {
		files, err := os.ReadDir(filepath.Join(r.cfg.Store.Root, retain.Dir))
		return err == nil && len(files) == 0
	})
}

func TestPurgeEndsTheMovedRetriesOfMovedMessages(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		p := startMoving(t).popper()
		retries := protocol.RetriedV1.Topic(p.groupName, p.topicName)
		p.sends("held old")
		list := p.gets("held old")
		time.Sleep(time.Second)
		kept := time.Now()
		p.sends("new")
		p.hide(p.gets("new")[0], 0)
		p.readable(retries, 0, 1)
		p.gets("new") // This lease keeps the retries that follow.
		p.hide(list[1], 0)
		p.readable(retries, 0, 2)
		p.hide(p.gets("old")[0], 0) // The second retry names only the first.
		p.readable(retries, 0, 3)
		p.leaveLog(p.topicName, retries)
		p.success(protocol.PurgeTopic, p.planPurge(p.topicName, kept))
		p.gets("")
	})
}

// The group has finished the original, so that it leaves the log with its file.
func TestPurgeEndsAMovedRetryWhoseOriginalIsGone(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		p := startMoving(t).popper()
		retries := protocol.RetriedV1.Topic(p.groupName, p.topicName)
		p.fails("m", retries)
		p.leaveLog(retries)
		p.success(protocol.PurgeTopic, p.planPurge(p.topicName))
		p.gets("")
	})
}

func TestRecreatedTopicHasNoMovedMessages(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		r := startMoving(t)
		topic, group := r.unreadTopic()
		old := r.sendSpaced(topic, "a", "b", "c")
		r.leaveLog(topic)
		r.success(protocol.ViewMessageByID, ext{"offset": old[0].PhysicalOffset})
		r.success(protocol.DeleteTopicInBroker, ext{"topic": topic})
		r.cannotFind(topic, "a", old[0].PhysicalOffset)
		r.topicCalled(topic)
		r.hasRange(topic, 0, 0)
		r.commit(topic, group, 0, 0)
		r.sendSpaced(topic, "x", "y")
		for range 2 {
			r.hasRange(topic, 0, 2)
			r.pull(topic, group, 0, nil).hasBodies("x y")
			r.cannotFind(topic, "a", old[0].PhysicalOffset)
			r.leaveLog(topic)
		}
		r.success(protocol.DeleteTopicInBroker, ext{"topic": topic})
		r.untilNoSegments()
	})
}

func TestMovedMessagesExpireByTheRetentionOfTheirTopic(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		r := startMoving(t)
		topic, group := r.unreadTopic(func(c *protocol.TopicConfig) { c.Attributes = map[string]string{"reserve.time": "1"} })
		sent := r.sendSpaced(topic, "a")
		r.set(func(c *broker.Config) { c.Store.Retention.Interval = 10 * time.Second })
		time.Sleep(30 * time.Minute)
		r.sendSpaced(topic, "b")
		r.leaveLog(topic)
		time.Sleep(20 * time.Minute)
		r.pull(topic, group, 0, nil).hasBodies("a b")
		time.Sleep(20 * time.Minute)
		r.hasRange(topic, 1, 2)
		r.cannotFind(topic, "a", sent[0].PhysicalOffset)
	})
}

// busySegments is a disk on which no segment can be opened while busy is set.
type busySegments struct {
	vfs.FS
	busy atomic.Bool
}

func (d *busySegments) Open(path string, flag int) (vfs.File, error) {
	if d.busy.Load() && filepath.Base(filepath.Dir(path)) == retain.Dir {
		return nil, &os.PathError{Op: "open", Path: path, Err: syscall.EMFILE}
	}
	return d.FS.Open(path, flag)
}

func TestMovedMessageStaysInItsNamespace(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		r := startMoving(t, withNamespaces)
		topic, _ := r.unreadTopic(func(c *protocol.TopicConfig) { c.TopicName = "prod%orders" })
		at := r.sendSpaced(topic, "secret")[0].PhysicalOffset
		r.leaveLog(topic)
		r.stop()
		disk := &busySegments{}
		r = startWith(t, r.cfg, func(d *broker.Deps) { disk.FS, d.FS = d.FS, disk })
		requests := map[int32]ext{
			protocol.ViewMessageByID:     {"offset": at, "topic": "orders"},
			protocol.ConsumerSendMsgBack: {"offset": at, "group": "billing", "delayLevel": -1},
		}
		for _, want := range []protocol.Cause{protocol.ErrViewFailed, protocol.ErrNoMessageAt} {
			disk.busy.Store(want == protocol.ErrViewFailed)
			for code, fields := range requests {
				if a := r.call(code, inNamespace("test", fields)); !want.In(a.Remark) || strings.Contains(a.Remark, "prod") {
					t.Errorf("%s from another namespace: %s %q, want %q", protocol.CodeName(code), protocol.ResponseName(a.Code), a.Remark, want)
				}
			}
		}
		for code, fields := range requests {
			r.success(code, inNamespace("prod", fields))
		}
		r.readable("%DLQ%prod%billing", 0, 1)
	})
}

func TestUnreadableSegmentIsATemporaryError(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		r := startMoving(t)
		topic, group := r.unreadTopic()
		sent := r.sendSpaced(topic, "a", "b")
		r.leaveLog(topic)
		r.stop()
		disk := &busySegments{}
		r = startWith(t, r.cfg, func(d *broker.Deps) { disk.FS, d.FS = d.FS, disk })
		disk.busy.Store(true)
		for name, a := range map[string]answer{
			"view":      r.call(protocol.ViewMessageByID, ext{"offset": sent[1].PhysicalOffset}),
			"send-back": r.sendBack(&sent[1], group, 1, protocol.CurrentVersion, nil),
		} {
			if !protocol.ErrViewFailed.In(a.Remark) {
				t.Errorf("%s: %s %q", name, protocol.ResponseName(a.Code), a.Remark)
			}
		}
		if a := r.query(topic, "b", nil); a.Code != protocol.SystemError {
			t.Errorf("query: %s %q", protocol.ResponseName(a.Code), a.Remark)
		}
		if a := r.pull(topic, group, 0, nil); a.Code == protocol.Success || (a.ext("nextBeginOffset") != "" && a.ext("nextBeginOffset") != "0") {
			t.Errorf("pull: %s", status(a))
		}
		st := r.Probe().Store
		if _, err := st.ReadProperties(nil, sent[1].PhysicalOffset, new(message.Record)); !errors.Is(err, syscall.EMFILE) {
			t.Errorf("reading the properties: %v", err)
		}
		if offset := st.OffsetByTime(topic, 0, sent[1].StoreTimestamp, false); offset > 1 {
			t.Errorf("a search by time skips to offset %d", offset)
		}
		disk.busy.Store(false)
		r.pull(topic, group, 0, nil).hasBodies("a b")
		r.sendBack(&sent[1], group, 1, protocol.CurrentVersion, nil).is(protocol.Success, "")
	})
}

func TestMissingSegmentOfASlaveIsATemporaryError(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		r := startMoving(t)
		topic, _ := r.unreadTopic()
		sent := r.sendSpaced(topic, "a", "b")
		r.leaveLog(topic)
		r.stop()
		r.noError(os.RemoveAll(filepath.Join(r.cfg.Store.Root, retain.Dir)))
		r.cfg.Identity.Role, r.cfg.Identity.ID = brokerconfig.Slave, 1 // It has no master from which to fetch.
		r = startWith(t, r.cfg)
		if a := r.call(protocol.ViewMessageByID, ext{"offset": sent[1].PhysicalOffset}); !protocol.ErrViewFailed.In(a.Remark) {
			t.Errorf("view: %s %q", protocol.ResponseName(a.Code), a.Remark)
		}
		if a := r.query(topic, "b", nil); a.Code != protocol.SystemError {
			t.Errorf("query: %s %q", protocol.ResponseName(a.Code), a.Remark)
		}
		st := r.Probe().Store
		if _, err := st.ReadProperties(nil, sent[1].PhysicalOffset, new(message.Record)); err == nil || errors.Is(err, store.ErrNoMessage) {
			t.Errorf("reading the properties: %v", err)
		}
		if entries, offset := st.Entries(topic, 0, 0, 2), st.OffsetByTime(topic, 0, nowMillis(), false); len(entries) > 0 || offset != 0 {
			t.Errorf("the queue has the entries %+v, and a search by time skips to offset %d", entries, offset)
		}
	})
}

func TestSearchByTimeInALogThatBeginsBeforeTheMovedMessages(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		r := startMoving(t)
		slave := startSlave(t, r, holding)
		slave.Probe().Format.Finish(dataformat.Full)
		slave.copied(r)
		topic, _ := r.stoppedGroup()
		r.leaveLog(topic)
		slave.copied(r)
		r.hasRange(topic, 1, 3)
		slave.hasRange(topic, 0, 3)
	})
}
