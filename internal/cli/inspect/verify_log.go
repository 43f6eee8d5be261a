// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package inspect

import (
	"fmt"
	"math"
	"path/filepath"
	"slices"
	"sort"
	"strings"

	"github.com/goddard-mq/goddard/internal/store/commitlog"
	"github.com/goddard-mq/goddard/internal/wire/message"
)

// Remedies for faults of the log.
const (
	remedyRecord = "restore the file from a backup; otherwise this message is lost, but the broker serves the others"
	remedyCopy   = "none, if another broker of the group has a copy: this one gets it when the message is read"
	remedyFile   = "restore the file from a backup"
)

// remedy returns what to do about a damaged part of the log. alone is the remedy if no other broker can have a copy.
func (v *verifier) remedy(alone string) string {
	if exists(v.o.Store.path(filepath.Join("config", "replica.json"))) { // of a group with controllers
		return remedyCopy
	}
	return alone
}

// logCheck is the part of verifier that describes the log.
type logCheck struct {
	checksums       commitlog.Checksums // holds the field checksums; it is nil if they are unknown
	starts          []fileStart
	lastGood        *int64 // start of the last log file that begins with a valid record; -1: none; nil: unknown
	damaged         []span // parts of the log without records
	cutAt           int64  // physical offset at which the next start truncates the log; -1: unknown
	cut             Piece  // the piece at cutAt
	recordsAfterCut int64  // number of valid records after cutAt
}

// fileStart contains the physical offset and store time of the first record in a log file.
type fileStart struct{ start, storeTime int64 }

// span is a part of the log, by physical offset.
type span struct{ from, to int64 }

// walkLog reads the log once and compares each record with its queue and the index.
func (v *verifier) walkLog() error {
	if len(v.log.Files) == 0 {
		return nil
	}
	if err := v.logSizes(); err != nil {
		return err
	}
	return v.log.Walk(v.ctx, v.log.Min(), math.MaxInt64, func(p *Piece) error {
		v.progress(p.Offset - v.log.Min())
		switch {
		case p.Kind == RecordPiece && p.File.Start == p.Offset:
			v.starts = append(v.starts, fileStart{p.Offset, p.Record.StoreTimestamp})
		case p.Kind == BlankPiece:
			return nil
		}
		v.checkFields(p)
		if v.cutAt >= 0 {
			if p.Kind == RecordPiece && !p.Invalid {
				v.recordsAfterCut++
			}
			return nil
		}
		if p.Kind == RecordPiece && !p.Invalid {
			return v.validRecord(p)
		}
		return v.invalid(p)
	})
}

// checkFields compares a record with its field checksum. Recovery treats a record that differs as invalid.
func (v *verifier) checkFields(p *Piece) {
	if p.Kind != RecordPiece || len(p.Faults) > 0 {
		return
	}
	if sum := v.checksumAt(p.Offset); sum != 0 && sum != commitlog.FieldChecksum(p.Bytes) {
		p.Faults = append(p.Faults, "wrong checksum of the header, topic and properties")
		p.Invalid = true
		p.fieldsChanged = true
	}
}

// checksumAt returns the field checksum for a physical offset, or 0 if it is unknown.
func (v *verifier) checksumAt(offset int64) uint32 {
	if v.checksums == nil {
		return 0
	}
	return v.checksums.Get(offset)
}

// wasSynced reports whether the log is known to have had a synced record at a physical offset.
func (v *verifier) wasSynced(offset int64) bool {
	if v.mark == nil {
		return false
	}
	return offset < v.mark.Flushed || (v.mark.SyncsFirst && v.checksumAt(offset) != 0)
}

// validRecord handles a record that recovery treats as valid.
func (v *verifier) validRecord(p *Piece) error {
	v.r.Messages++
	v.r.LogEnd = p.Offset + p.Size
	if len(p.Faults) > 0 {
		v.addPiece(Damaged, p, strings.Join(p.Faults, "; ")+": "+describe(p.Record), v.remedy(remedyRecord))
	}
	if err := v.queueRecord(p.Record); err != nil {
		return err
	}
	return v.indexRecord(p.Record)
}

// invalid handles a piece that recovery does not treat as a valid record. Recovery truncates the log there, or skips it.
func (v *verifier) invalid(p *Piece) error {
	follows, err := v.fileFollows(p.Offset)
	if err != nil {
		return err
	}
	durable := v.wasSynced(p.Offset)
	if hole := p.Kind == MissingPiece && p.File == nil; !hole && !durable && (v.mark != nil || !follows) {
		v.cutAt, v.cut = p.Offset, *p
		v.cut.Faults, v.cut.Record, v.cut.Bytes = nil, nil, nil
		if p.Kind == RecordPiece {
			v.cut.Kind, v.cut.Reason = DamagedPiece, strings.Join(p.Faults, "; ")
		}
		return nil
	}
	v.addDamaged(p)
	switch {
	case p.Kind == RecordPiece:
		v.addPiece(Damaged, p, strings.Join(p.Faults, "; ")+": "+describe(p.Record), v.remedy(remedyRecord))
		if p.Record.PhysicalOffset != p.Offset || p.fieldsChanged {
			return nil
		}
		return v.queueRecord(p.Record) // the header is still valid
	case p.Kind == MissingPiece && p.File != nil: // reported by logSizes
	case p.Kind == MissingPiece:
		v.addPiece(Damaged, p, fmt.Sprintf("%d bytes of the log are missing: %s; a broker does not start without them", p.Size, p.Reason), remedyFile+", or move the files before it away to continue without them")
	case p.Kind == UnusedPiece && !follows:
		v.addPiece(Damaged, p, fmt.Sprintf("nothing is written here, although the log was durable up to %d: messages at its end are lost", v.mark.Flushed), remedyFile)
	case p.Kind == UnusedPiece:
		v.addPiece(Damaged, p, fmt.Sprintf("nothing is written in the last %d bytes of the file, although the log continues in the next file", p.Size), remedyFile+"; otherwise the messages there are lost")
	default:
		v.addPiece(Damaged, p, fmt.Sprintf("no record in %d bytes: %s", p.Size, p.Reason), v.remedy(remedyFile+"; otherwise the messages there are lost, but the broker serves the others"))
	}
	return nil
}

// fileFollows reports whether a later log file than the one that contains off begins with a valid record.
func (v *verifier) fileFollows(off int64) (bool, error) {
	if v.lastGood == nil {
		v.lastGood = new(int64(-1))
		for _, f := range slices.Backward(v.log.Files) {
			var r message.Record
			var err error
			if v.record, err = v.log.Record(f.Start, &r, v.record); err == nil {
				v.lastGood = new(f.Start)
				break
			} else if !isNoRecord(err) {
				return false, err
			}
		}
	}
	return off < *v.lastGood, nil
}

// endLog checks the end of the log.
func (v *verifier) endLog() error {
	v.r.LogEnd = max(v.r.LogEnd, v.log.Min())
	if n := len(v.log.Files); v.cutAt < 0 && n > 0 {
		end := v.log.Files[n-1].end()
		v.cutAt, v.cut = end, Piece{Kind: UnusedPiece, File: &v.log.Files[n-1], Offset: end}
		if h := len(v.damaged); h > 0 && v.damaged[h-1].to >= end {
			return nil // already reported
		}
	}
	p := &v.cut
	lost := v.maxReferenced > v.cutAt
	const next = "the next start truncates the log there"
	switch {
	case len(v.log.Files) == 0:
	case v.recordsAfterCut > 0 && (!v.crashed || lost && v.mark == nil):
		v.r.CutAt = v.cutAt
		v.addPiece(Damaged, p, fmt.Sprintf("%s; %d valid records follow: %s", p.fault(), v.recordsAfterCut, next),
			"copy the directory before a broker opens it, or these records are lost; restore the file from a backup")
	case v.recordsAfterCut > 0:
		v.addPiece(Note, p, fmt.Sprintf("%s; %d valid records follow. They were being written when the machine stopped: %s", p.fault(), v.recordsAfterCut, next), "")
	case p.Kind == DamagedPiece && v.crashed:
		v.addPiece(Note, p, "the log ends with an incomplete record: "+p.fault(), next)
	case p.Kind == DamagedPiece:
		v.addPiece(Note, p, "there is data after the end of the log: "+p.fault(), "the next messages overwrite it")
	}
	return v.emptyLog()
}

// lostEnd adds a finding if queues point past the end of the log although the store was shut down cleanly.
func (v *verifier) lostEnd() {
	if v.pastEnd.queues == 0 {
		return
	}
	p := v.cut
	p.Offset = v.cutAt
	v.addPiece(Damaged, &p, fmt.Sprintf("the log ends here (%s), but %d entries in %d queues point at later messages", p.fault(), v.pastEnd.units, v.pastEnd.queues),
		"restore the last log file from a backup; otherwise the messages are lost, and the next start truncates the queues")
}

// emptyLog adds a finding if there are queues but no log files.
func (v *verifier) emptyLog() error {
	if len(v.log.Files) > 0 || len(v.all) == 0 || v.mark != nil && v.mark.Dispatched == 0 {
		return nil
	}
	v.add(Finding{Severity: Damaged, Part: PartLog, File: strings.Join(v.o.Store.LogDirs, ","),
		What:   fmt.Sprintf("the log has no files, but there are %d queues: a broker does not start without the log", len(v.all)),
		Remedy: "if the log is in another directory (storePathCommitLog), specify it with --commitlog; otherwise restore it from a backup"})
	return nil
}

// fault returns the reason why there is no record.
func (p *Piece) fault() string {
	switch {
	case p.Reason != "":
		return p.Reason
	case p.Kind == UnusedPiece:
		return "nothing is written here"
	}
	return "no record"
}

// addPiece adds a finding about a part of the log.
func (v *verifier) addPiece(s Severity, p *Piece, what, remedy string) {
	f := Finding{Severity: s, Part: PartLog, File: p.Path(), Offset: p.InFile(), Physical: new(p.Offset), What: what, Remedy: remedy}
	if f.File == "" {
		f.File = v.o.Store.LogDirs[0]
	}
	if r := p.Record; r != nil && p.Kind == RecordPiece {
		f.Topic, f.Queue, f.QueueOffset = string(r.Topic), new(r.QueueID), new(r.QueueOffset)
	}
	v.add(f)
}

// describe returns the position of a message in its queue.
func describe(r *message.Record) string {
	return fmt.Sprintf("message %d of topic %s, queue %d", r.QueueOffset, r.Topic, r.QueueID)
}

// maxDamaged is the maximum length of verifier.damaged.
const maxDamaged = 4096

// addDamaged adds a part of the log without records to v.damaged. Queues and index entries that point there are not faults.
func (v *verifier) addDamaged(p *Piece) {
	if n := len(v.damaged); n >= maxDamaged {
		v.damaged[n-1].to = p.Offset + p.Size
		return
	}
	v.damaged = append(v.damaged, span{p.Offset, p.Offset + p.Size})
}

// isDamaged reports whether off is in a part of the log without records.
func (v *verifier) isDamaged(off int64) bool {
	i := sort.Search(len(v.damaged), func(i int) bool { return v.damaged[i].to > off })
	return i < len(v.damaged) && v.damaged[i].from <= off
}

// logSizes adds findings for log files with a wrong name or size.
func (v *verifier) logSizes() error {
	size := v.log.FileSize
	for i := range v.log.Files {
		f := &v.log.Files[i]
		if size == 0 || f.Size == size && f.Start%size == 0 { // 0: all files are empty, after a crash
			continue
		}
		used, err := v.fileFollows(f.Start)
		if err != nil {
			return err
		}
		found := Finding{Severity: Damaged, Part: PartLog, File: f.Path, Offset: f.Size, Physical: new(f.end()),
			What: fmt.Sprintf("it has %d bytes, others have %d: a broker does not start with it", f.Size, size), Remedy: remedyFile}
		switch {
		case f.Start%size != 0:
			found.Offset, found.Physical = 0, new(f.Start)
			found.What = fmt.Sprintf("the name is not a multiple of %d, the size of the others: a broker does not start with it", size)
		case f.Size < size && !used:
			found.Severity, found.What, found.Remedy = Note, fmt.Sprintf("it has %d bytes, others have %d", f.Size, size), "the next start extends it"
		}
		v.add(found)
	}
	return nil
}
