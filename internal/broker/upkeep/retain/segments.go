// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package retain

import (
	"context"
	"log/slog"
	"slices"
	"sync/atomic"
	"time"

	"github.com/goddard-mq/goddard/internal/broker/state"
	"github.com/goddard-mq/goddard/internal/broker/state/statelog"
	"github.com/goddard-mq/goddard/internal/broker/table/versioned"
	"github.com/goddard-mq/goddard/internal/broker/upkeep/compact"
	"github.com/goddard-mq/goddard/internal/broker/upkeep/diskshare"
	"github.com/goddard-mq/goddard/internal/broker/upkeep/hold"
	"github.com/goddard-mq/goddard/internal/broker/upkeep/lost"
	"github.com/goddard-mq/goddard/internal/cluster/dataformat"
	"github.com/goddard-mq/goddard/internal/disk/statefile"
	"github.com/goddard-mq/goddard/internal/disk/vfs"
	"github.com/goddard-mq/goddard/internal/store"
	"github.com/goddard-mq/goddard/internal/store/segmentfile"
	"github.com/goddard-mq/goddard/internal/vsync"
)

const (
	// Dir is the directory of the segments, in the root of a store or in a directory of its log.
	Dir = store.SegmentsDir
	// CatalogFile is the name of the catalog in the config directory.
	CatalogFile = segmentfile.CatalogName
)

// Deps holds the dependencies of Segments.
type Deps struct {
	Logger *slog.Logger
	FS     vfs.FS
	Root   string // is the root directory of the store
	Config func() *store.Config
	// SegmentBytes returns the size of a full segment, which is built in memory.
	SegmentBytes func() int64
	State        *state.State
	Format       *dataformat.Gate
	Holds        *hold.Service
	Disks        *diskshare.Ledger
	Lost         *lost.Ledger
	// TopicExists reports whether the broker has a topic or a lite topic.
	TopicExists func(name string) bool
	// TopicRetention returns the own retention time of a topic, or 0.
	TopicRetention func(name string) time.Duration
	// TopicSince returns the physical offset below which messages belong to an earlier topic with the same name.
	TopicSince func(name string) int64
	// Others returns the other brokers of the group, as far as a master can ask them.
	Others func(context.Context) ([]compact.Master, error)
	// MasterBegin is hold.Parts.MasterBegin.
	MasterBegin func() int64
	// MustKeepCopying reports whether this broker removes log files on a full disk without waiting for its master.
	MustKeepCopying func() bool
}

// Segments holds the moved messages of a broker, and implements retention.Segments. The broker makes its calls in this
// order: Open, store.Open, and the callbacks of Component.
type Segments struct {
	d         Deps
	fileBytes int64                      // is the size of a log file
	store     vsync.Pointer[store.Store] // is nil until the component is opened
	catalog   catalog
	pager     versioned.Pager
	shelf     *shelf
	holes     holes
	recent    recentBlocks
	bookmarks bookmarks
	verdict   vsync.Pointer[diskshare.Verdict]
	shared    atomic.Int64 // is the result of SharedBytes
	sizes     logSizes
	stats     stats
	// askedBytes is the most room that a replica or a mirror has asked for since the last plan.
	askedBytes atomic.Int64

	leads atomic.Bool
	// master is the broker from which a slave fetches. It is nil until the slave has the catalog and the log of that master.
	master vsync.Pointer[state.Master]

	// saving is held while the catalog is saved, and guards hasFile.
	saving  vsync.Mutex
	file    *statefile.Table
	hasFile bool

	// committing is held from the moment when the record of a change is written until the catalog has the change. A copy
	// of the catalog, in a file or in a page, must contain all changes whose records were written before.
	committing vsync.Mutex

	// changing orders the changes of the catalog, and guards the next two fields.
	changing vsync.Mutex
	// deleted has the topics that were deleted since the master began its present plan. It is nil between plans.
	deleted map[string]bool
	// unsure is the change whose record is written, but not known to be committed.
	unsure *change

	backups backups

	rounds rounds // is used only in rounds of cleaning
}

// stats holds the counters of Status.
type stats struct{ moved, rewritten, fetched, damaged atomic.Int64 }

// Open reads the catalog and the indexes of the segments.
func Open(d Deps) (*Segments, error) {
	s := &Segments{d: d, fileBytes: d.Config().LogFileBytes}
	s.holes.wake = make(chan struct{}, 1)
	s.verdict.Store(&diskshare.Verdict{Shares: diskshare.AllStays})
	if err := s.load(); err != nil {
		return nil, err
	}
	var err error
	s.shelf, err = openShelf(d.FS, d.Config().SegmentDirs(), d.Logger)
	return s, err
}

// Component returns the entry for the list of the broker's stateful parts. opened returns the store once it is open.
func (s *Segments) Component(opened func() *store.Store) state.Component {
	return state.Component{
		Name:       "messages in segments",
		Kind:       statelog.Segments.Name,
		Apply:      s.applyRecord,
		Page:       s.page,
		Restore:    s.restore,
		CaughtUp:   s.caughtUp,
		Incomplete: s.Incomplete,

		Files:       []string{CatalogFile},
		Journaled:   true,
		SavedAtOnce: true,
		Rebuild:     s.rebuild,
		Open: func() error {
			s.store.Store(opened())
			s.recoverFiles()
			s.findHoles()
			return nil
		},
		Flush:  s.flush,
		Backup: s.backup,
		Close:  s.close,

		Follow:        s.fillHoles,
		Cut:           s.cut,
		Lead:          s.lead,
		Run:           s.fillHoles,
		RemoveTopic:   s.removeTopic,
		QueuesRemoved: s.queuesRemoved,
	}
}

func (s *Segments) close() error {
	s.d.Disks.Withdraw(s.d.Root)
	return s.save(s.file.Complete)
}

// Bytes implements retention.Segments.
func (s *Segments) Bytes() int64 { return s.shelf.bytes.Load() }

// PlainBytes returns the size that the segments would have without compression.
func (s *Segments) PlainBytes() int64 { return s.shelf.plain.Load() }

// SharedBytes implements retention.Segments.
func (s *Segments) SharedBytes() int64 { return s.shared.Load() }

// MovedBelow implements retention.Segments.
func (s *Segments) MovedBelow() int64 { return s.catalog.decided.Load() }

// MovedWhole reports whether a topic has a range that its long retention time has caused.
func (s *Segments) MovedWhole(topic string) bool {
	return s.inUse() && slices.ContainsFunc(s.catalog.of(topic), func(r Range) bool { return r.Whole })
}

// inUse reports whether the catalog has a range.
func (s *Segments) inUse() bool { return s.catalog.count.Load() > 0 }

// Verdict returns what the backlogs on this broker's disk must do, as of the last round of cleaning. It does not block.
// The caller must not modify the result. Only a master has refused topics.
func (s *Segments) Verdict() *diskshare.Verdict { return s.verdict.Load() }

// Status describes the segments of a broker. The counters begin at its start.
type Status struct {
	Files, Bytes int64
	PlainBytes   int64 // is Bytes without compression
	// MovedBytes were copied from the log, RewrittenBytes from other segments, and FetchedBytes from other brokers.
	MovedBytes, RewrittenBytes, FetchedBytes int64
	// DamagedBlocks counts the blocks that could not be read, and IncompleteQueues those with a hole at present.
	DamagedBlocks, IncompleteQueues int64
}

// SavedBytes returns how many bytes compression saves.
func (s *Status) SavedBytes() int64 { return max(s.PlainBytes-s.Bytes, 0) }

// Status returns the present numbers. It does not block.
func (s *Segments) Status() Status {
	return Status{
		Files:            s.shelf.count(),
		Bytes:            s.Bytes(),
		PlainBytes:       s.PlainBytes(),
		MovedBytes:       s.stats.moved.Load(),
		RewrittenBytes:   s.stats.rewritten.Load(),
		FetchedBytes:     s.stats.fetched.Load(),
		DamagedBlocks:    s.stats.damaged.Load(),
		IncompleteQueues: int64(len(s.holes.queues())),
	}
}
