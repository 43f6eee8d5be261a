// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// This file creates the parts of the family upkeep.

package broker

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/netip"
	"os"
	"path"
	"path/filepath"
	"time"

	"github.com/goddard-mq/goddard/internal/broker/state"
	"github.com/goddard-mq/goddard/internal/broker/state/statelog"
	"github.com/goddard-mq/goddard/internal/broker/upkeep/compact"
	"github.com/goddard-mq/goddard/internal/broker/upkeep/diskshare"
	"github.com/goddard-mq/goddard/internal/broker/upkeep/hold"
	"github.com/goddard-mq/goddard/internal/broker/upkeep/lost"
	"github.com/goddard-mq/goddard/internal/broker/upkeep/purge"
	"github.com/goddard-mq/goddard/internal/broker/upkeep/retain"
	"github.com/goddard-mq/goddard/internal/broker/upkeep/scrub"
	"github.com/goddard-mq/goddard/internal/broker/upkeep/tier"
	"github.com/goddard-mq/goddard/internal/disk/provenance"
	"github.com/goddard-mq/goddard/internal/observe/faultlog"
	"github.com/goddard-mq/goddard/internal/sleep"
	"github.com/goddard-mq/goddard/internal/store"
	"github.com/goddard-mq/goddard/internal/store/compactfile"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// openLedger opens the record of lost messages.
func (b *Broker) openLedger(_ context.Context, d *Deps) error {
	b.lost = lost.Open(lost.Deps{
		Logger:  b.log,
		FS:      d.FS,
		Root:    b.cfg.Load().Store.Root,
		Clock:   d.Clock,
		Readers: b.readers,
		Learnt:  b.learnt,
		Resends: func(topic string) protocol.Resends { return b.resendHandler().Of(topic) },
	})
	b.state.Add(state.Component{
		Name: "lost messages",
		Expired: func(removals []store.Removal, why store.Cause) {
			// Where messages move, package retain has recorded those that it has given up. Other unread ones have expired.
			cfg := &b.cfg.Load().Store.Retention
			switch cause, early := lost.Cause(why); {
			case !b.state.Leads():
			case early && !b.tier.Segments.MayMove(cfg.HoldUnread):
				b.lost.RemovedFromLog(cause, removals, cfg)
			case early && cfg.HoldUnread, why == store.CauseAge, why == store.CauseTopicAge:
				b.lost.Expired(removals)
			}
		},
		Cleaned: b.lost.Cleaned,
		Unreadable: func(r store.Removal) {
			if b.state.Leads() {
				b.lost.Unreadable(r)
			}
		},
		Run: b.lost.Run,
	})
	return nil
}

// createCompactor adds the compacted topics to the list of tables.
func (b *Broker) createCompactor(_ context.Context, d *Deps) error {
	c := compact.New(compact.Deps{
		Logger: b.log, Files: compactfile.Files{FS: d.FS, Root: b.cfg.Load().Store.Root}, Topics: b.topics, CopyAgain: b.state.CopyAgain,
		Config: func() *compact.Config { return &b.shares.Load().Compaction },
		Others: b.otherCompactors,
		Lost:   b.lost,
	})
	b.tier.Compactor = c
	b.state.Add(state.Component{
		Name: protocol.PendingCompacted, Files: []string{compactfile.CatalogName},
		Kind: statelog.Compacted.Name, Apply: func([]byte, int64) error { return nil }, Run: b.raiseFormatForCompaction,
		Open: func() error { return c.Open(b.store) }, Flush: c.Flush, Close: c.Flush, Lead: c.Lead, RemoveTopic: c.RemoveTopic, RemoveBefore: c.RemoveBefore,
		CaughtUp: func(ctx context.Context, m state.Master) error { return c.Fetch(ctx, m) }, Incomplete: c.Incomplete,
		Pending: c.Messages, // they never expire, so the removal of the group would lose them
		Rebuild: func() error { return errors.New("the compacted messages that this catalog lacks would be deleted") },
		Backup: func(to *state.Backup) {
			if catalog := c.Snapshot(); catalog != nil {
				to.Files[compactfile.CatalogName] = catalog
			}
		},
		KeepsLog: c.Keeping,
	})
	return nil
}

// otherCompactors returns the other brokers of the group.
func (b *Broker) otherCompactors(ctx context.Context) ([]compact.Master, error) {
	peers, err := b.role.Peers(ctx)
	others := make([]compact.Master, len(peers))
	for i, peer := range peers {
		others[i] = peer
	}
	return others, err
}

// raiseFormatForCompaction raises the data format of the group once it has a compacted topic, because the retention of an older release would
// delete last values. Compaction itself does not wait for that: a Java slave would pin the log.
func (b *Broker) raiseFormatForCompaction(ctx context.Context) error {
	var older faultlog.Fault
	term := b.state.Term()
	for pause := time.Second; ctx.Err() == nil; sleep.Beat(ctx, pause) {
		topics := b.topics.Compacted()
		if len(topics) == 0 || term.Refusal() != nil {
			continue
		}
		if err := term.Prepare(statelog.Compacted); err != nil {
			older.Failed(b.log, slog.LevelWarn, "another broker of the group may not keep the last values of compacted topics: do not make it the master",
				"topic", topics[0], "err", err)
			pause = 10 * time.Second
			continue
		}
		term.Write(statelog.Compacted, []byte("{}"))
		b.store.Commit()
		<-ctx.Done()
	}
	return nil
}

// createHolds creates the part that keeps unread messages in the log. The store asks it as soon as it is open.
func (b *Broker) createHolds(context.Context, *Deps) error {
	b.holds = hold.New(hold.Deps{
		Logger:          b.log,
		Topics:          b.topics,
		Groups:          b.groups,
		Readers:         b.readers,
		Learnt:          b.learnt,
		FileBytes:       b.cfg.Load().Store.LogFileBytes,
		Config:          func() *store.RetentionConfig { return &b.cfg.Load().Store.Retention },
		RetentionChosen: b.timeChosen,
		Private:         b.gate.Guard != nil,
	})
	b.state.Add(b.holds.Component())
	return nil
}

// connectHolds completes b.holds, when the broker has its role and all parts that know the progress of groups.
func (b *Broker) connectHolds(context.Context, *Deps) error {
	b.holds.Connect(hold.Parts{
		Store:       b.store,
		IsMaster:    func() bool { return b.role.IsMaster() || b.state.Leads() },
		MasterBegin: b.masterBegin,
		OffsetByTime: func(ctx context.Context, q store.QueueName, ms int64) (int64, error) {
			return b.tier.OffsetByTime(ctx, q.Topic, q.QueueID, ms, false)
		},
		MovedWhole:  b.tier.Segments.MovedWhole,
		Resends:     b.resendHandler().Of,
		Filter:      b.newReadFilters().ForStore,
		OtherGroups: b.view.OtherGroups,
		Segments:    b.tier.Segments,
	})
	return nil
}

// masterBegin returns the physical offset at which the log begins that this broker copies, or 0 if that is not known.
func (b *Broker) masterBegin() int64 {
	if b.mirrors() {
		return b.mirror.SourceBegin()
	}
	return b.role.MasterBegin()
}

// otherBrokers is like otherCompactors, but without controllers it returns the brokers that the name servers list.
func (b *Broker) otherBrokers(ctx context.Context) (others []compact.Master, err error) {
	q := formatQuery{cfg: b.cfg.Load(), client: b.client, nameServers: b.nameServers}
	if q.cfg.Replication.Controller {
		return b.otherCompactors(ctx)
	}
	addrs, err := q.registered()
	for _, addr := range addrs {
		others = append(others, b.role.PeerAt(addr))
	}
	return others, err
}

// leastSegmentBytes keeps a small tieredObjectBytes from making many files.
const leastSegmentBytes = 1 << 20

// openSegments opens the files with the wanted messages that have outlived the log.
func (b *Broker) openSegments(_ context.Context, d *Deps) (err error) {
	cfg := b.cfg.Load()
	b.tier.Segments, err = retain.Open(retain.Deps{
		Logger: b.log,
		FS:     d.FS,
		Root:   cfg.Store.Root,
		Config: func() *store.Config { return &b.cfg.Load().Store },
		SegmentBytes: func() int64 {
			return min(max(b.shares.Load().Tier.ObjectBytes, leastSegmentBytes), cfg.Store.LogFileBytes)
		},
		State:       b.state,
		Format:      b.format,
		Disks:       cmp.Or(d.Disks, new(diskshare.Ledger)),
		Lost:        b.lost,
		TopicExists: b.topics.Exists,
		TopicRetention: func(name string) time.Duration {
			if t := b.topics.Get(name); t != nil {
				return t.Reserved
			}
			return 0
		},
		TopicSince:      b.state.Since,
		Holds:           b.holds,
		Others:          b.otherBrokers,
		MasterBegin:     b.masterBegin,
		MustKeepCopying: func() bool { return b.mirrors() || !cfg.Replication.Controller },
	})
	if err != nil {
		return err
	}
	b.state.Add(b.tier.Segments.Component(func() *store.Store { return b.store }))
	return nil
}

// openPurges opens the table of purged topics.
func (b *Broker) openPurges(_ context.Context, d *Deps) (err error) {
	b.purges.Service, err = purge.Open(purge.Deps{
		Core:    b.core(),
		FS:      d.FS,
		Root:    b.cfg.Load().Store.Root,
		Retries: b.retries,
		Pop:     b.pop,
		Readers: b.readers,
		Budget:  b.budget,
	})
	return err
}

// openScrubber creates the part that checks all data at intervals.
func (b *Broker) openScrubber(_ context.Context, d *Deps) error {
	files := &b.cfg.Load().Store
	b.deleted = &scrub.Deleted{
		Logger:    b.log,
		Open:      b.undelete.Check,
		Closed:    b.store.LogChecker().Missing,
		Compacted: b.tier.Compactor.ReplaceDeleted,
		Segments:  b.tier.Segments.ReplaceDeleted,
	}
	b.scrubber = scrub.Open(scrub.Deps{
		Logger:    b.log,
		FS:        d.FS,
		Path:      filepath.Join(files.Root, "scrub.json"),
		Config:    func() *scrub.Config { return &b.cfg.Load().Scrub },
		Log:       b.store.LogChecker(),
		FileSize:  files.LogFileBytes,
		OtherLogs: b.role.OtherLogs,
		Parts:     b.scrubParts(d),
	})
	return nil
}

// scrubParts returns what a pass checks after the log, in that order.
func (b *Broker) scrubParts(d *Deps) []scrub.Part {
	derived := b.store.DerivedChecker()
	parts := []scrub.Part{
		b.deleted.Part(),
		scrub.SmallFile("checkpoint file", b.store.LogChecker().CheckCheckpoint),
		scrub.SmallFile("epoch file", b.role.CheckEpochs),
		{Name: "state files", Check: func(ctx context.Context, p *scrub.Progress) error { return b.inventory.Scrub(ctx, p) }},
		partOf("consume queues", derived.CheckQueues),
		partOf("key index", derived.CheckIndex),
		partOf("timer files", b.timers.Check),
		partOf("compacted topics", b.tier.Compactor.Check),
		partOf("segments", b.tier.Segments.Check),
	}
	return append(parts, d.ScrubParts...)
}

// partOf returns the part of a pass that a function checks.
func partOf(name string, check func(context.Context, store.CheckProgress) error) scrub.Part {
	return scrub.Part{Name: name, Check: func(ctx context.Context, p *scrub.Progress) error { return check(ctx, p) }}
}

// openProvenance finds out whether the store is a copy of another one.
func (b *Broker) openProvenance(_ context.Context, d *Deps) (err error) {
	root := b.cfg.Load().Store.Root
	site := ""
	if d.Mirror != nil {
		site = d.Mirror.ID
	}
	b.provenance, err = provenance.Keep(d.FS, root, site, d.noTopicsFile)
	if err = errors.Join(err, b.provenance.ServeAt(b.storeAddress())); err != nil {
		b.log.Warn("cannot record the directory of the store, so a copy of it may not be recognized", "err", err)
	}
	b.state.Add(state.Component{
		Name:    "provenance of the store",
		Kind:    "provenance",
		Page:    b.provenance.Page,
		Restore: b.provenance.Restore,
		Lead:    b.provenance.Lead,
	})
	if r := b.provenance.Record(); r.IsCopy() && !r.Unconfirmed { // An unconfirmed store has a finding, if it matters.
		b.log.Warn("this store is a copy, so it deletes no tiered objects or backups of its original. "+
			"If it replaces the original, see 'goddard cluster declare --help'", "store", root)
	}
	return nil
}

// storeAddress returns what tells this broker from one that runs on a snapshot of its disk.
func (b *Broker) storeAddress() provenance.Address {
	cfg := b.cfg.Load()
	a := provenance.Address{Host: cfg.Identity.IP, Port: cfg.Identity.Port}
	a.Path, _ = filepath.Abs(cfg.Store.Root) // Without a working directory, the store could not be opened.
	// Every machine has a loopback address.
	if ip, err := netip.ParseAddr(a.Host); a.Host == "localhost" || (err == nil && ip.IsLoopback()) {
		machine, _ := os.Hostname()
		a.Host += "@" + machine
	}
	return a
}

// openTier opens the catalog of tiered topics.
func (b *Broker) openTier(_ context.Context, d *Deps) (err error) {
	cfg, a := b.cfg.Load(), d.Archive
	if a == nil {
		if a, err = cfg.Tier.Open(os.Getenv); err != nil {
			return fmt.Errorf("tieredStoreURL: %w", err)
		}
	}
	if a != nil {
		a.OnStall(func(text string) { b.log.Warn("a request to the tiered store has stalled", "err", text) })
	}
	deps := tier.Deps{
		Provenance: b.provenance,
		Lost:       b.lost,
		Logger:     b.log, FS: d.FS, Root: cfg.Store.Root, Group: cfg.Identity.Name, Archive: a, Topics: b.topics,
		Offsets: b.offsets, Term: b.state.Term(),
		Config: func() *tier.Config { return &b.shares.Load().Tier }, AllowJournal: b.state.AllowJournal,
	}
	if d.Mirror != nil {
		deps.Site, deps.Mirrored = d.Mirror.ID, d.Mirror.Copied
	}
	t, err := tier.Open(deps)
	if err != nil {
		return err
	}
	b.tier.Tier = t
	file := path.Base(protocol.BackupCatalogFile)
	b.state.Add(state.Component{
		Name: "archived messages of tiered topics", Files: []string{file}, Close: t.Close, SavedAtOnce: true, Journaled: true,
		Rebuild: func() error {
			return errors.New("the archived messages that this catalog lacks could not be read, and might be deleted")
		},
		Kind: statelog.Tier.Name, Apply: t.Apply, Page: t.Page, Restore: t.Restore, Flush: t.Flush, Lead: t.Lead, Run: t.Run, RemoveTopic: t.RemoveTopic,
		LackKind: protocol.LackTiered, Lacks: t.CheckURL, Compare: func(ctx context.Context, _ state.Master) error { return t.CheckArchive(ctx) },
		Backup: func(to *state.Backup) {
			if catalog, objects := t.Snapshot(); catalog != nil {
				to.Files[file], to.Contents.Objects = catalog, append(to.Contents.Objects, objects...)
			}
		},
		KeepsLog: t.Keeping,
	}, state.Component{
		Name: "compression of tiered objects", Kind: statelog.Compressed.Name, Apply: func([]byte, int64) error { return nil },
	})
	return nil
}
