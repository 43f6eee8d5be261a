// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package retain

// This file hands the segments to a backup, and keeps their files while it runs.

import (
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"github.com/goddard-mq/goddard/internal/broker/state"
	"github.com/goddard-mq/goddard/internal/cluster/dataformat"
	"github.com/goddard-mq/goddard/internal/disk/archive"
	"github.com/goddard-mq/goddard/internal/store/segmentfile"
	"github.com/goddard-mq/goddard/internal/vsync"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

const (
	// backupIdle is the time after its last request at which a backup counts as ended.
	backupIdle = 2 * time.Minute
	// longestSparing is how long backups can delay the removal or the rewrite of a segment.
	longestSparing = 30 * time.Minute
	// Backups keep at most sparedDiskPercent of the disk, and sparedLimitPercent of fileReservedBytes, from being freed.
	sparedDiskPercent  = 2
	sparedLimitPercent = 25
	// maxNamedHoles is the number of incomplete queues that a backup names.
	maxNamedHoles = 20
)

// backups is what a master knows of the backups that are running.
type backups struct {
	lastRequest vsync.Pointer[time.Time]
	newest      atomic.Int64 // is the highest number of a segment that a backup may need
	// sparedSince says since when a segment stays only for backups. It is used only in rounds of cleaning.
	sparedSince map[*segment]time.Time
}

func (b *backups) running() bool {
	last := b.lastRequest.Load()
	return last != nil && time.Since(*last) <= backupIdle
}

// KeepForBackup is called with each request of a backup. It does not block.
func (s *Segments) KeepForBackup() { s.backups.lastRequest.Store(new(time.Now())) }

// backup adds the catalog, and the list of the segments that it needs. The caller makes sure that no log file is removed
// meanwhile, so a message that a range gains after the list was made is in the log of the backup.
func (s *Segments) backup(to *state.Backup) {
	s.KeepForBackup()
	listed := &shelf{segments: map[int64]*segment{}, byRange: map[int64][]*block{}}
	listed.replace(nil, s.shelf.all())
	s.backups.newest.Store(s.shelf.number.Load())
	s.awaitCommit()
	whole := s.catalog.whole()
	if len(whole.Ranges) == 0 {
		return
	}
	to.Files[CatalogFile] = whole.encode()

	needed := map[*segment]bool{}
	incomplete := 0
	for _, r := range whole.Ranges {
		for _, b := range listed.blocksFrom(r.ID, r.First) {
			needed[b.segment] = true
		}
		count := s.countMissing(listed, r)
		if count == 0 {
			continue
		}
		if incomplete++; incomplete <= maxNamedHoles {
			text := fmt.Sprintf("%d messages of topic %s, queue %d, are missing in the segments of the master", count, r.Topic, r.Queue)
			to.Contents.Lost = append(to.Contents.Lost, text)
		}
	}
	if more := incomplete - maxNamedHoles; more > 0 {
		to.Contents.Lost = append(to.Contents.Lost, fmt.Sprintf("messages of %d more queues are missing in the segments of the master", more))
	}
	for _, g := range listed.all() {
		if needed[g] {
			to.Contents.Segments = append(to.Contents.Segments, protocol.BackupArchived{Name: g.digest, Size: g.size})
			if g.compressed {
				to.Contents.Format = dataformat.V11
			}
		}
	}
}

// countMissing returns how many visible messages of a range are neither in the log nor on a shelf. It includes those that
// were given up, for which the shelf has blocks without records.
func (s *Segments) countMissing(h *shelf, r Range) (count int64) {
	visible := s.visible(r.name())
	if visible.ID != r.ID {
		return 0
	}
	r.First = max(r.First, visible.First)
	r.Next = visible.Next
	outside := s.outsideLog(r)
	withRecords := slices.DeleteFunc(slices.Clone(h.blocksFrom(r.ID, outside.from)), func(b *block) bool { return b.positions.First < 0 })
	for _, hole := range uncovered(withRecords, outside) {
		count += hole.to - hole.from
	}
	return count
}

// ReadForBackup returns up to size bytes of the segment with a digest from a position on, with the errors of READ_BACKUP.
// Both numbers must not be negative. It returns damaged parts as they are, and has them replaced for later backups.
func (s *Segments) ReadForBackup(digest string, from, size int64) (data []byte, err error) {
	replaced := protocol.Errorf(protocol.ServiceNotAvailable, "the segment %.40q was removed or rewritten since the backup began", digest)
	g := s.shelf.withDigest(digest)
	if g == nil {
		return nil, replaced
	}
	err = segmentfile.Use(s.d.FS, g.path, func(r segmentfile.Reader) error {
		data, err = r.Bytes(archive.Span{Offset: min(from, r.Size), Size: max(min(size, r.Size-from), 0)})
		return err
	})
	if !s.shelf.has(g) && err != nil {
		return nil, replaced
	}
	end := from + size
	if len(data) == 0 { // The backup asks for no more.
		end = g.size
	}
	_, _ = s.checkPart(g, from, end) // The backup verifies its copy.
	if isDamage(err) {
		return nil, protocol.Errorf(protocol.NoMessage, "%v", err)
	}
	return data, err
}

// withDigest returns the newest segment in use that has a digest, or nil.
func (h *shelf) withDigest(digest string) (found *segment) {
	h.mu.RLock()
	defer h.mu.RUnlock()
	for _, g := range h.segments {
		if g.digest == digest && (found == nil || g.number > found.number) {
			found = g
		}
	}
	return found
}

// spareForBackup takes the segments that a running backup may need out of those that are to be removed or rewritten.
// If they waste too much space, it spares none. The backup then begins again, and keeps what it has uploaded.
func (s *Segments) spareForBackup(unused []*segment, wasteful []*needed) ([]*segment, []*needed) {
	b := &s.backups
	before := b.sparedSince
	b.sparedSince = nil
	if !b.running() {
		return unused, wasteful
	}
	spared := map[*segment]time.Time{}
	var waste int64
	consider := func(g *segment, bytes int64) {
		since, known := before[g]
		if !known {
			since = time.Now()
		}
		if g.number <= b.newest.Load() {
			spared[g] = since
			waste += bytes
		}
	}
	for _, g := range unused {
		if _, damaged := s.rounds.damaged.Load(g); !damaged {
			consider(g, g.size)
		}
	}
	for _, n := range wasteful {
		if !n.faulty {
			consider(n.segment, n.all-n.bytes)
		}
	}
	b.sparedSince = spared
	if waste > s.roomForBackup() {
		return unused, wasteful
	}
	stays := func(g *segment) bool {
		since, ok := spared[g]
		return ok && time.Since(since) < longestSparing
	}
	return slices.DeleteFunc(unused, stays), slices.DeleteFunc(wasteful, func(n *needed) bool { return stays(n.segment) })
}

// roomForBackup returns how many bytes may stay for backups. It is negative if the disk is about to refuse sends.
func (s *Segments) roomForBackup() int64 {
	cfg := &s.d.Config().Retention
	_, _, refuse := cfg.DiskLevels()
	at, err := s.place()
	if err != nil || roomBelow(at.target, refuse-fetchMargin) < 0 || s.rounds.crowded {
		return -1
	}
	room := at.target.Usable() / 100 * sparedDiskPercent
	if cfg.ReservedBytes > 0 {
		room = min(room, cfg.ReservedBytes/100*sparedLimitPercent)
	}
	return room
}
