// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package retain

// This file chooses the directory for new segments, and judges the disk on which the backlogs lie.

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"time"

	"github.com/goddard-mq/goddard/internal/broker/upkeep/diskshare"
	"github.com/goddard-mq/goddard/internal/cluster/dataformat"
	"github.com/goddard-mq/goddard/internal/disk/vfs"
	"github.com/goddard-mq/goddard/internal/store"
	"github.com/goddard-mq/goddard/internal/store/retention"
)

// place describes the disks of a broker at one moment.
type place struct {
	// log is the disk of the log. If the log has several, it is their sum, with the device of the first.
	log vfs.Usage
	// root is the disk of the store's root directory. rootAway is true if the log does not use it.
	root     vfs.Usage
	rootAway bool
	// dir is the directory for new segments, and target is its disk. besideLog is true if dir lies in a directory of the log.
	dir       string
	target    vfs.Usage
	besideLog bool
}

// findPlace measures the disks. New segments go to the log's disk with the most room, and there into the store's root
// directory if possible.
func findPlace(fsys vfs.FS, cfg *store.Config) (p place, err error) {
	if p.root, err = fsys.Usage(cfg.Root); err != nil {
		return p, err
	}
	var devices []uint64
	for _, dir := range cfg.LogDirs() {
		disk, err := fsys.Usage(dir)
		if err != nil || slices.Contains(devices, disk.Device) { // The store reports the error.
			continue
		}
		if len(devices) == 0 || disk.Available > p.target.Available {
			p.dir = filepath.Join(dir, Dir)
			p.target = disk
		}
		devices = append(devices, disk.Device)
		p.log.Total += disk.Total
		p.log.Free += disk.Free
		p.log.Available += disk.Available
	}
	if len(devices) == 0 {
		return p, errors.New("no disk of the log can be measured")
	}
	p.log.Device = devices[0]
	p.rootAway = !slices.Contains(devices, p.root.Device)
	p.besideLog = p.target.Device != p.root.Device
	if !p.besideLog {
		p.dir = filepath.Join(cfg.Root, Dir)
		p.target = p.root
	}
	return p, nil
}

func (s *Segments) place() (place, error) { return findPlace(s.d.FS, s.d.Config()) }

// dirFor returns the directory for a new segment, or an error if its bytes would fill that disk above a usage in percent.
func (s *Segments) dirFor(bytes int64, maxPercent int) (string, error) {
	at, err := s.place()
	switch {
	case err != nil:
		return "", fmt.Errorf("measure the disk for segments: %w", err)
	case roomBelow(at.target, maxPercent) < bytes:
		return "", noRoom(&at, bytes)
	case at.besideLog:
		err = s.d.Format.MarkLocal(dataformat.V10)
	}
	return at.dir, err
}

// roomBelow returns how many bytes a disk can take until it has a usage in percent. For movePercent, a part of the
// remaining space always counts, so that a few small backlogs survive a disk that other data have filled.
func roomBelow(disk vfs.Usage, percent int) int64 {
	room := disk.Usable()/100*int64(percent) - (disk.Total - disk.Free)
	if percent == movePercent {
		return max(room, disk.Available/4)
	}
	return room
}

func noRoom(at *place, bytes int64) error {
	return fmt.Errorf("the disk of %s is %d %% full, and has no room for %d MiB of wanted messages: let the groups that "+
		"'goddard group check' names catch up, or add disk space", at.dir, retention.UsedPercent(&at.target), (bytes+1<<20-1)>>20)
}

// isAway reports whether a segment lies on a disk that the log does not use.
func (s *Segments) isAway(at *place, g *segment) bool {
	return at.rootAway && filepath.Dir(g.path) == filepath.Join(s.d.Root, Dir)
}

// claim returns what this broker has on the disk of its log.
func (s *Segments) claim(round *retention.Round, at *place, backlogs []diskshare.Backlog) diskshare.Claim {
	claim := diskshare.Claim{Disk: at.log, Backlogs: backlogs, Removals: s.store.Load().Removals().State()}
	for _, g := range s.shelf.all() {
		if s.isAway(at, g) {
			claim.Away += g.recordBytes
		} else {
			claim.Segments += g.size
			claim.Indexes += g.size - g.recordBytes
		}
	}
	_, derived := round.LogBytes()
	log := s.store.Load().LogSizes()
	claim.Bytes = log.Stored + claim.Segments
	claim.Saved = log.Saved() + max(s.PlainBytes()-s.Bytes(), 0)
	if claim.Saved > 0 && len(backlogs) > 0 {
		claim.SavedInBacklogs = s.savedIn(backlogs, log.Saved())
	}
	if at.rootAway {
		_, clean, _ := s.d.Config().Retention.DiskLevels()
		claim.Overflow = max(-roomBelow(at.root, clean), 0)
	} else {
		claim.Bytes += derived
		claim.Indexes += derived
	}
	return claim
}

// savedIn returns the most that compression can have saved in some backlogs. Segments show that for each queue. The log
// has saved some bytes in all, but in which messages is not known.
func (s *Segments) savedIn(backlogs []diskshare.Backlog, inLog int64) int64 {
	var wanted, plain, stored int64
	for _, b := range backlogs {
		wanted += b.Firm + b.Optional + b.Spare
	}
	for _, g := range s.shelf.all() {
		n := s.neededOf(g)
		plain += n.plain
		stored += n.bytes
	}
	return min(min(max(plain-stored, 0), wanted)+min(max(wanted-plain, 0), inLog), wanted)
}

// relocate brings segments from another disk to that of the log, as far as they fit there.
func (s *Segments) relocate(ctx context.Context, round *retention.Round) error {
	vacant := s.Verdict().Vacant
	_, clean, _ := s.d.Config().Retention.DiskLevels()
	began := time.Now()
	at, err := s.place()
	if err != nil || !at.rootAway || s.backups.running() {
		return err
	}
	for _, g := range s.shelf.all() {
		if !s.isAway(&at, g) {
			continue
		}
		vacant -= g.size
		// Slightly above the level of cleaning, unwanted log files make room for the next segments.
		if vacant < 0 || roomBelow(at.target, clean+1) < g.size || time.Since(began) > rewriteTime {
			break
		}
		if err := s.rewrite(ctx, []*needed{s.neededOf(g)}); err != nil && !errors.Is(err, errChanged) {
			return err
		}
		round.MeasureDisks()
		at.target.Free -= g.size
		at.target.Available -= g.size
	}
	return nil
}
