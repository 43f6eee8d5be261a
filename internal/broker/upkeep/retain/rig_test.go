// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package retain

import (
	"context"
	"fmt"
	"math"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/goddard-mq/goddard/internal/broker/upkeep/diskshare"
	"github.com/goddard-mq/goddard/internal/broker/upkeep/hold"
	"github.com/goddard-mq/goddard/internal/broker/upkeep/lost"
	"github.com/goddard-mq/goddard/internal/cluster/dataformat"
	"github.com/goddard-mq/goddard/internal/disk/vfs"
	"github.com/goddard-mq/goddard/internal/store"
	"github.com/goddard-mq/goddard/internal/store/retention"
	"github.com/goddard-mq/goddard/internal/testcluster/virtual/brokerparts"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

const (
	testFileBytes = 64 << 10
	reserved      = 10 * time.Minute // is the retention time of the tests
)

// rig is the Segments of a master, whose rounds of cleaning the test runs itself. The store removes only the log files
// that the test names.
type rig struct {
	*brokerparts.Parts
	*Segments
	config store.Config
	format *dataformat.Gate
	ledger *lost.Ledger
	disks  diskshare.Ledger

	outside   outsideLog
	disk      measuredDisk
	javaSlave bool
	// replicasFull, keepsCopying and masterBegin are what the other brokers of the group cause.
	replicasFull, keepsCopying bool
	masterBegin                int64
	// duringPlan runs once, after the next plan has asked what is wanted.
	duringPlan func()
	removals   []string
}

// outsideLog is the store's view of the segments. It also keeps each log file that ends behind removable.
type outsideLog struct {
	store.Tier
	segments  atomic.Pointer[Segments]
	removable atomic.Int64
}

func (o *outsideLog) Range(topic string, queueID int32) (first, next int64) {
	if s := o.segments.Load(); s != nil {
		r := s.visible(store.QueueName{Topic: topic, QueueID: queueID})
		return r.First, r.Next
	}
	return 0, 0
}

func (o *outsideLog) Time(topic string, queueID int32, offset int64) int64 {
	return Tiers{Segments: o.segments.Load()}.Time(topic, queueID, offset)
}

func (*outsideLog) Lacks(string) error                 { return nil }
func (*outsideLog) Topics() map[string]time.Duration   { return nil }
func (*outsideLog) Releases(int64, time.Duration) bool { return false }
func (*outsideLog) MayHide(string, int64) bool         { return true }

func (o *outsideLog) Keeps(end int64) error {
	if end > o.removable.Load() {
		return fmt.Errorf("the test keeps the file that ends at %d", end)
	}
	return nil
}

// measuredDisk is a file system whose size and usage a test chooses.
type measuredDisk struct {
	vfs.FS
	total, used atomic.Int64
}

func (d *measuredDisk) Usage(string) (vfs.Usage, error) {
	free := d.total.Load() - d.used.Load()
	return vfs.Usage{Total: d.total.Load(), Free: free, Available: free}, nil
}

func withRig(t *testing.T, situation string, test func(r *rig)) {
	r := new(rig)
	r.disk.total.Store(1 << 30)
	open := func(c *store.Config, d *store.Deps) {
		c.LogFileBytes = testFileBytes
		c.Files.AheadBytes = 4096
		r.config = *c
		c.Retention.Reserved, c.Retention.Interval, c.Retention.LogPause = 0, time.Minute, 0
		r.disk.FS = d.FS
		d.FS, d.Tier = &r.disk, &r.outside
	}
	brokerparts.RunWithStore(t, situation, open, func(p *brokerparts.Parts) {
		r.Parts = p
		kept := &r.config.Retention
		kept.HoldUnread, kept.Reserved, kept.UnreadReserved, kept.Interval = true, reserved, 3*reserved, time.Hour
		r.open()
		r.PutTopic("filler", 1, 1)
		r.PutGroup("careless", "hold.log=false")
		r.Commit("filler", "careless", 0)
		r.TakeLog()
		test(r)
	})
}

func (r *rig) open() {
	var err error
	r.format, err = dataformat.Open(dataformat.Options{FS: r.Disk, Root: "/data/config", Members: func() ([]dataformat.Member, error) {
		if r.javaSlave {
			return []dataformat.Member{{Addr: "192.0.2.1:10911", Format: dataformat.Base}}, nil
		}
		return nil, nil
	}})
	r.Must(err)
	r.format.Finish(dataformat.Current)
	noResends := func(string) protocol.Resends { return protocol.Resends{} }
	r.ledger = lost.Open(lost.Deps{Logger: r.Logger, FS: r.Disk, Root: "/data", Readers: r.Readers, Learnt: r.Learnt, Resends: noResends})
	holds := hold.New(hold.Deps{
		Logger:          r.Logger,
		Topics:          r.Topics,
		Groups:          r.Groups,
		Readers:         r.Readers,
		Learnt:          r.Learnt,
		FileBytes:       testFileBytes,
		Config:          func() *store.RetentionConfig { return &r.config.Retention },
		RetentionChosen: func() bool { return false },
	})
	r.Segments, err = Open(Deps{
		Logger:          r.Logger,
		FS:              &r.disk,
		Root:            "/data",
		Config:          func() *store.Config { return &r.config },
		SegmentBytes:    func() int64 { return testFileBytes },
		State:           r.State,
		Format:          r.format,
		Holds:           holds,
		Disks:           &r.disks,
		Lost:            r.ledger,
		TopicExists:     r.Topics.Exists,
		TopicRetention:  func(name string) time.Duration { return r.Topics.Get(name).Reserved },
		TopicSince:      r.topicSince,
		MasterBegin:     func() int64 { return r.masterBegin },
		MustKeepCopying: func() bool { return r.keepsCopying },
	})
	r.Must(err)
	r.outside.segments.Store(r.Segments)
	c := r.Segments.Component(func() *store.Store { return r.Store })
	r.Must(c.Open())
	r.Must(c.Lead())
	holds.Connect(hold.Parts{
		Store:        r.Store,
		IsMaster:     r.leads.Load,
		OffsetByTime: r.offsetByTime,
		Resends:      noResends,
		Segments:     r.Segments,
	})
	r.Go(holds.Component().Run)
}

// topicSince is called while a plan measures its queues.
func (r *rig) topicSince(string) int64 {
	if step := r.duringPlan; step != nil {
		r.duringPlan = nil
		step()
	}
	return 0
}

func (r *rig) offsetByTime(_ context.Context, q store.QueueName, ms int64) (int64, error) {
	offset, end := r.Store.QueueRange(q.Topic, q.QueueID)
	for offset < end && r.Store.TimeOf(q.Topic, q.QueueID, offset) < ms {
		offset++
	}
	return offset, nil
}

// send sends messages that take about 1,100 bytes each.
func (r *rig) send(topic string, count int) {
	r.Send(topic, 0, count, "padding="+strings.Repeat("x", 1000))
}

// backlog creates a topic with messages, of which the group billing has consumed some.
func (r *rig) backlog(topic string, count int, consumed int64, attributes ...string) {
	r.PutTopic(topic, 1, 1, attributes...)
	r.send(topic, count)
	r.Commit(topic, "billing", consumed)
}

// nextFile fills the newest log file with messages that nobody wants.
func (r *rig) nextFile() {
	for file := r.Store.LogEnd() / testFileBytes; r.Store.LogEnd()/testFileBytes == file; {
		r.Send("filler", 0, 1, "padding="+strings.Repeat("x", 8000))
	}
}

// fill sets the size of the disk, and how many percent of it are used.
func (r *rig) fill(total, percent int64) {
	r.disk.total.Store(total)
	r.disk.used.Store(total * percent / 100)
	r.Pass(time.Minute) // The store measures it.
}

func (r *rig) round() *retention.Round {
	return &retention.Round{
		Now:          time.Now(),
		Moves:        true,
		ReplicasFull: r.replicasFull,
		LogBytes:     r.Store.LogBytes,
		MeasureDisks: func() {},
		Removed: func(list []store.Removal, why store.Cause) {
			for _, gone := range list {
				r.removals = append(r.removals, fmt.Sprintf("%s %d-%d by %s", gone.Topic, gone.From, gone.To, why))
			}
		},
	}
}

func (r *rig) firstFileEnd() int64 {
	begin, _ := r.Store.LogRange()
	return begin + testFileBytes
}

// move moves the wanted messages of the first log file, and keeps that file.
func (r *rig) move() error {
	defer r.EndMove()
	return r.Move(r.Context(), r.firstFileEnd(), r.round())
}

// outliveLog moves the wanted messages of all present log files, and removes these.
func (r *rig) outliveLog() {
	r.Helper()
	r.nextFile()
	for last := r.Store.LogEnd() / testFileBytes * testFileBytes; r.firstFileEnd() <= last; {
		r.Must(r.move())
		end := r.firstFileEnd()
		r.outside.removable.Store(end)
		r.Store.CleanLog()
		r.Pass(time.Minute)
		if r.firstFileEnd() == end {
			r.Fatalf("the store keeps the log file that ends at %d", end)
		}
	}
}

func (r *rig) tidy() { r.Tidy(r.Context(), r.round()) }

// ranges describes the catalog, and checks that the segments have each range.
func (r *rig) ranges() string {
	r.Helper()
	var texts []string
	for _, one := range r.catalog.whole().Ranges {
		texts = append(texts, fmt.Sprintf("%s %d-%d", one.Topic, one.First, one.Next))
		if missing := r.shelf.missing(one.ID, span{one.First, one.Next}); len(missing) > 0 {
			texts = append(texts, fmt.Sprint("without ", missing))
		}
	}
	return strings.Join(texts, ", ")
}

// removed describes what has left the segments since its last call.
func (r *rig) removed() string {
	text := strings.Join(r.removals, ", ")
	r.removals = nil
	return text
}

// losses describes the ledger, without the counts.
func (r *rig) losses() (text string, messages int64) {
	var texts []string
	for _, l := range r.ledger.Recent() {
		texts = append(texts, fmt.Sprintf("%s/%s by %s", l.Topic, l.Group, l.Cause))
		messages += l.Messages
	}
	slices.Sort(texts)
	return strings.Join(texts, ", "), messages
}

func (r *rig) first(topic string) int64 {
	if one := r.catalog.get(store.QueueName{Topic: topic}); !one.empty() {
		return one.First
	}
	return math.MaxInt64
}

// share says how many of the first messages of a topic the segments lack.
func (r *rig) share(topic string, count int64) string {
	switch first := r.first(topic); {
	case first == 0:
		return "none"
	case first < count*9/10:
		return "some"
	}
	return "most"
}

// logged reports whether a line since the last call has a phrase.
func (r *rig) logged(phrase string) bool {
	return slices.ContainsFunc(r.TakeLog(), func(line string) bool { return strings.Contains(line, phrase) })
}
