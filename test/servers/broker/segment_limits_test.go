// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package broker_test

import (
	"fmt"
	"path/filepath"
	"regexp"
	"strconv"
	"sync/atomic"
	"testing"
	"time"

	"github.com/goddard-mq/goddard/internal/broker"
	"github.com/goddard-mq/goddard/internal/cluster/dataformat"
	"github.com/goddard-mq/goddard/internal/disk/vfs"
	"github.com/goddard-mq/goddard/internal/sleep"
	"github.com/goddard-mq/goddard/internal/store"
	"github.com/goddard-mq/goddard/internal/testcluster/virtual"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

func (r *running) tryConfigure(settings string) answer {
	return r.call(protocol.UpdateBrokerConfig, nil, text(settings)...)
}

// wantRightCount checks that a change is refused, and that the group of a queue loses about as much by force as the
// refusal has said.
func (r *running) wantRightCount(settings string, q *unreadQueue) {
	r.Helper()
	a := r.tryConfigure(settings)
	match := regexp.MustCompile(`, group (\w+) loses (\d+) unread messages\. To make`).FindStringSubmatch(a.Remark)
	if match == nil || match[1] != q.group {
		r.Fatalf("code %d with %q, want a refusal that names only %s", a.Code, a.Remark, q.group)
	}
	said, _ := strconv.Atoi(match[2])
	r.success(protocol.UpdateBrokerConfig, forced, text(settings)...)
	time.Sleep(time.Minute)
	lost := len(q.bodies) - len(q.readFrom(r, 0))
	if margin := len(q.bodies) / 10; lost == 0 || lost == len(q.bodies) || lost < said-margin || lost > said+margin {
		r.Errorf("%d of %d messages are lost, and the refusal was %q", lost, len(q.bodies), a.Remark)
	}
}

func TestLowerTimesCountMessagesInSegments(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		c := newClock()
		r := startWith(t, testConfig(t, eightFiles, refusingLoss), c.set)
		q := r.newUnreadQueue(7, 100)
		c.pass(50 * time.Hour)
		q.add(r, 3, 100)
		r.outliveLog()
		c.pass(50 * time.Hour)
		q.add(r, 2, 100)
		for settings, lost := range map[string]int{"unreadReservedTime=80": 7, "fileReservedTime=60": 7, "fileReservedTime=40": 10} {
			r.wantRefusal(r.tryConfigure(settings), fmt.Sprintf("group %s loses %d unread messages", q.group, lost))
		}
		a := r.call(protocol.UpdateAndCreateTopic, topicExt(q.topic, ext{"attributes": "+reserve.time=90"}))
		r.wantRefusal(a, "group "+q.group+" loses 7 unread messages")
		r.tryConfigure("unreadReservedTime=120").is(protocol.Success, "")
		time.Sleep(time.Minute)
		q.isWhole(r)
	})
}

func TestLowerSizeLosesOnlyBacklogsThatDoNotFit(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		r := start(t, eightFiles, refusingLoss)
		small, large := r.newUnreadQueue(5, 100), r.newUnreadQueue(40, 4000)
		r.outliveLog()
		inLog := r.newUnreadQueue(5, 100)
		for range 4 {
			r.startLogFile()
		}
		r.tryConfigure(fmt.Sprint("fileReservedBytes=", 6*smallLogFile)).is(protocol.Success, "")
		time.Sleep(time.Minute)
		large.isWhole(r)
		r.wantRightCount(fmt.Sprint("fileReservedBytes=", 7*smallLogFile/2), large)
		small.isWhole(r)
		inLog.isWhole(r)
	})
}

// storeDisk is a disk with the log and the segments of a store.
type storeDisk struct {
	vfs.FS
	root  string
	total atomic.Int64
}

func (d *storeDisk) use(deps *broker.Deps) { d.FS, deps.FS = deps.FS, d }

func (d *storeDisk) used() (bytes int64) {
	entries, _ := d.ReadDir(filepath.Join(d.root, "segments"))
	for _, e := range entries {
		if info, err := e.Info(); err == nil {
			bytes += info.Size()
		}
	}
	return bytes + smallLogFile*logFilesIn(d.FS, d.root)
}

func (d *storeDisk) Usage(string) (vfs.Usage, error) {
	total := d.total.Load()
	return vfs.Usage{Total: total, Free: total - d.used(), Available: total - d.used()}, nil
}

// startWithFullSegments returns a broker whose disk is 76 % full, mostly with the segments of the queue large.
// Its messages have expired. Unless attended is true, their groups are abandoned.
func startWithFullSegments(t *testing.T, attended bool) (r *running, small, large *unreadQueue) {
	c, cfg := newClock(), testConfig(t, eightFiles, refusingLoss)
	cfg.Store.Retention.ReservedBytes = 0
	disk := &storeDisk{root: cfg.Store.Root}
	disk.total.Store(1 << 30)
	r = startWith(t, cfg, disk.use, c.set)
	small, large = r.newUnreadQueue(5, 100), r.newUnreadQueue(500, 8000)
	r.startLogFile()
	for _, q := range []*unreadQueue{small, large} {
		if attended {
			join := r.keepsJoining(q.group, protocol.Clustering, q.topic, "*")
			go func() {
				for sleep.For(t.Context(), 29*time.Second) {
					join()
				}
			}()
		}
	}
	c.pass(80 * time.Hour)
	r.Probe().Format.Finish(dataformat.Full)
	r.startLogFile()
	r.startLogFile()
	time.Sleep(5 * time.Minute)
	if low, _ := r.Probe().Store.Local().Range(large.topic, 0); low != 500 {
		t.Fatalf("%d messages have left the log", low)
	}
	disk.total.Store(disk.used() / 76 * 100)
	time.Sleep(time.Minute)
	large.isWhole(r)
	return r, small, large
}

// The unread messages have expired, so they are optional.
func TestLowerLimitsOnAFullDiskWithSegments(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		r, small, large := startWithFullSegments(t, true)
		r.wantRefusal(r.tryConfigure("unreadReservedTime=75"), "group "+large.group+" loses 500 unread messages")
		r.tryConfigure("diskMaxUsedSpaceRatio=50\ndiskSpaceCleanForciblyRatio=60").is(protocol.Success, "")
		time.Sleep(time.Minute)
		large.isWhole(r)
		r.wantRightCount("diskSpaceWarningLevelRatio=70", large)
		small.isWhole(r)
	})
}

func TestLowerLevelOfCleaningCountsAnAbandonedBacklog(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		r, small, large := startWithFullSegments(t, false)
		r.wantRightCount("diskSpaceCleanForciblyRatio=60", large)
		small.isWhole(r)
	})
}

func TestEndOfHoldsMakesBacklogsInSegmentsOptional(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		r, small, large := startWithFullSegments(t, true)
		r.configure("fileReservedTime", "400") // The messages are unexpired again, and held.
		r.configure("diskSpaceWarningLevelRatio", "70")
		time.Sleep(time.Minute)
		large.isWhole(r)
		r.wantRightCount("holdUnreadMessages=false", large)
		small.isWhole(r)
	})
}

func TestLimitsLoweredBeforeAStartSpareSegmentsUntilForced(t *testing.T) {
	t.Parallel()
	for setting, lower := range map[string]func(*store.RetentionConfig){
		"fileReservedBytes=131072": func(c *store.RetentionConfig) { c.ReservedBytes = 2 * smallLogFile },
		"fileReservedTime=0":       func(c *store.RetentionConfig) { c.Reserved, c.UnreadReserved = 0, 0 },
	} {
		virtual.Run(t, setting, func(t *testing.T) {
			r := start(t, eightFiles, refusingLoss)
			q := r.newUnreadQueue(10, 4000)
			r.outliveLog()
			r.stop()
			lower(&r.cfg.Store.Retention)
			r = startWith(t, r.cfg)
			time.Sleep(11 * time.Minute)
			q.isWhole(r)
			r.success(protocol.UpdateBrokerConfig, forced, text(setting)...)
			time.Sleep(2 * time.Minute)
			if left := q.readFrom(r, 0); len(left) > 0 {
				t.Errorf("%d messages stay after the limit was forced", len(left))
			}
		})
	}
}
