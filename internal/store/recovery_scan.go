// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package store

import (
	"errors"
	"io"
	"strconv"
	"strings"
	"time"

	"github.com/goddard-mq/goddard/internal/store/commitlog"
	"github.com/goddard-mq/goddard/internal/store/consumequeue"
	"github.com/goddard-mq/goddard/internal/wire/message"
)

// scan reads the log from an offset on, adds missing units to the queues, and returns the end of the log.
func (r *recovery) scan(from int64) (end int64, err error) {
	sc := r.log.Scan(from, r.logEnd, r.check)
	defer sc.Close()
	var rec message.Record
	for {
		record, err := sc.Next(&rec)
		if err == nil && r.incomplete(&rec, sc.Pos()) {
			err = &commitlog.BadRecord{Path: r.log.Files().Path(rec.PhysicalOffset), Offset: rec.PhysicalOffset, Reason: "its end is missing"}
		}
		bad := (*commitlog.BadRecord)(nil)
		switch {
		case errors.Is(err, io.EOF):
			return sc.Pos(), nil
		case errors.As(err, &bad) && bad.FieldsChanged && bad.Offset < r.mark.Dispatched:
			// The queues already have the record, so it keeps its place even at the end of the log.
			r.repairLater.add(bad.Offset)
			sc.Reset(bad.Offset+int64(rec.Size), r.logEnd)
		case errors.As(err, &bad):
			next, ok, err := r.afterBadRecord(bad)
			if err != nil || !ok {
				return bad.Offset, err
			}
			r.badRecords = append(r.badRecords, bad.Offset)
			sc.Reset(next, r.logEnd)
		case err != nil:
			return 0, err
		default:
			if err := r.addChecksum(record, rec.PhysicalOffset); err != nil {
				return 0, err
			}
			if err := r.record(&rec, false); err != nil {
				return 0, err
			}
		}
		if err := r.progress(sc.Pos(), r.logEnd); err != nil {
			return 0, err
		}
	}
}

// addChecksum stores the field checksum of a record after the checkpoint, because the crash may have lost it. If another
// program has written the log, nothing shows that the record is intact, so scrubbing adds the checksum.
func (r *recovery) addChecksum(record []byte, physicalOffset int64) error {
	unknown := physicalOffset >= r.mark.Dispatched && !r.log.HasChecksum(physicalOffset)
	if !unknown || !r.mark.KeepsChecksums {
		return nil
	}
	if physicalOffset >= max(r.synced, r.mark.Flushed) { // See Mark.SyncsFirst.
		if err := r.log.SyncFiles(physicalOffset, r.logEnd); err != nil {
			return err
		}
		r.synced = r.logEnd
	}
	r.checksums.add(physicalOffset, commitlog.FieldChecksum(record))
	return nil
}

// wasStored reports whether the log is known to have had a complete record at a physical offset, which no crash can
// have removed.
func (r *recovery) wasStored(offset int64) bool {
	if offset < r.mark.Flushed {
		return true
	}
	// The log is not known to be synced beyond the offset. But a field checksum can prove that the record was complete,
	// because the store saves that checksum only after it has written the whole record.
	if !r.mark.SyncsFirst && !r.deps.SameBoot {
		// With ASYNC_FLUSH, a power cut can lose a record but keep its checksum. The machine may have restarted since
		// the store was last open, so a checksum proves nothing.
		return false
	}
	// The blank record at the end of a file has no checksum, but the first record of the next file has one.
	files := r.log.Files()
	return r.log.HasChecksum(offset) || r.log.HasChecksum(files.Start(offset)+files.FileSize())
}

// incomplete reports whether a record is the last one of the log, and a crash has cut it after its body. The checksum covers only the
// body.
func (r *recovery) incomplete(rec *message.Record, end int64) bool {
	if rec.PhysicalOffset < r.mark.Flushed || !rec.EndMissing() {
		return false
	}
	sc := r.log.Scan(end, r.logEnd, r.check)
	defer sc.Close()
	var next message.Record
	_, err := sc.Next(&next)
	return err != nil
}

// afterBadRecord decides whether the log continues after an invalid record. If so, ok is true, and next is the physical
// offset of the next good record. An invalid record has two possible causes:
//   - A crash has interrupted the write. Recovery normally assumes this, and takes the record as the end of the log.
//   - The record was written completely (wasStored), and was damaged later. Recovery then skips it and reads on. If it
//     truncated the log there, one wrong bit would remove all later messages.
func (r *recovery) afterBadRecord(bad *commitlog.BadRecord) (next int64, ok bool, err error) {
	durable := r.wasStored(bad.Offset)
	// If a Java broker has written the log, there is no checkpoint of Goddard (r.mark) that says which records were
	// durable. The invalid record then counts as damaged if a later log file has records.
	if !durable && (r.mark.Number > 0 || !r.fileFollows(bad.Offset)) {
		if !bad.Empty {
			r.logger.Warn("commit log ends with an incomplete record, which is removed", "file", bad.Path, "offset", bad.Offset, "err", bad.Reason)
		}
		return 0, false, nil
	}
	next, ok, err = r.log.Resync(bad.Offset+1, r.logEnd, r.check)
	if ok && r.hasChanges(next) {
		r.repairLater.add(bad.Offset)
	} else if err == nil && durable {
		err = r.losses.report(bad.Offset)
	}
	switch {
	case err != nil:
		return 0, false, err
	case ok:
		r.lastBad = next
		r.logger.Error("commit log is damaged; messages are lost unless another broker has them, later ones are kept", "file", bad.Path, "offset", bad.Offset, "bytes", next-bad.Offset, "err", bad.Reason)
	case durable:
		r.logger.Error("commit log is damaged at its end; acknowledged messages are lost", "file", bad.Path, "offset", bad.Offset, "durable_end", r.mark.Flushed, "err", bad.Reason)
	}
	return next, ok, nil
}

// hasChanges reports whether queues and tables contain everything that is in the log below a physical offset. Then damage there concerns only
// readers, and is repaired when they find it.
func (r *recovery) hasChanges(offset int64) bool {
	return !r.rebuild && offset <= r.mark.Dispatched && offset <= r.deps.State.Saved()
}

// fileFollows reports whether a log file after the one that contains off starts with a good record.
func (r *recovery) fileFollows(off int64) bool {
	files := r.log.Files()
	for _, start := range files.Starts() {
		if start <= off {
			continue
		}
		sc := r.log.Scan(start, r.logEnd, r.check)
		var rec message.Record
		_, err := sc.Next(&rec)
		sc.Close()
		if err == nil && rec.PhysicalOffset == start {
			return true
		}
	}
	return false
}

// record adds a record to its queue. With fillingGaps, units that are missing before it are replaced by fillers, as the
// log does not have their messages.
func (r *recovery) record(rec *message.Record, fillingGaps bool) error {
	r.records++
	if rec.PhysicalOffset >= r.visible {
		return nil
	}
	if rec.PhysicalOffset >= r.last {
		r.last, r.lastTime = rec.PhysicalOffset, rec.StoreTimestamp
	}
	if !fillingGaps && rec.PhysicalOffset < r.mark.Dispatched {
		return nil // only checked for damage: its queue has it, or was deleted since
	}
	if !queued(rec.SysFlag) {
		foundState(r.deps.State, rec)
		return nil
	}
	q, err := r.queueNamed(text(rec.Topic), rec.QueueID, rec.PhysicalOffset)
	if err != nil {
		return err
	}
	if q == nil || q.Layout() == consumequeue.Simple {
		if err := r.addToLMQs(rec, fillingGaps); err != nil {
			return err
		}
	}
	if q == nil {
		return nil
	}
	record := r.units.queueRecordOf(rec)
	if record.messages > 1 && q.Layout() != consumequeue.Batch {
		return nil // the topic was deleted and created again
	}
	r.bits = r.units.addExt(q, &record, rec.Properties, r.bits)
	return r.put(q, &record, fillingGaps)
}

// numberOf returns the value of a property that is a non-negative number.
func numberOf(properties []byte, name string) (int64, bool) {
	value, _ := message.FindProperty(properties, name)
	n, err := strconv.ParseInt(text(value), 10, 64)
	return n, err == nil && n >= 0
}

// queueNamed returns the queue of the record at a physical offset, and creates it if it does not exist. It returns nil
// if the record's topic was deleted, also if there is a new topic with the name, or if the topic name is not valid. It
// does not keep topic.
func (r *recovery) queueNamed(topic string, id int32, physicalOffset int64) (*queue, error) {
	if q := r.queues.get(topic, id); q != nil {
		return q, nil
	}
	valid := ValidTopic(topic)
	if valid && r.deps.Topics.TopicExists(topic, physicalOffset) {
		return r.queues.createQueue(topic, id, physicalOffset)
	}
	if !r.skipped[topic] {
		r.skipped[strings.Clone(topic)] = true
		if !valid {
			r.logger.Warn("messages of a topic with an invalid name are skipped", "topic", strings.Clone(topic))
		}
	}
	return nil, nil
}

// fillGaps is recovery's second pass over the log. The first pass (scan) usually starts near the last checkpoint. If a
// queue lacks older entries, for example because its file was lost, scan only takes note of the queue. fillGaps starts
// further back in the log, and adds the missing entries to these queues.
func (r *recovery) fillGaps(from, end int64) error {
	if !r.rebuild && len(r.gaps) == 0 {
		return nil
	}
	start := r.log.Min()
	if !r.rebuild {
		low := from
		for q := range r.gaps {
			r.logger.Error("consume queue is incomplete; adding the missing messages from the commit log", "topic", q.name().Topic, "queue", q.name().QueueID, "offset", q.End())
			low = min(low, q.PhysicalEnd())
		}
		start = max(start, low)
	}
	r.lastBad = 0
	sc := r.log.Scan(start, end, r.check)
	defer sc.Close()
	var rec message.Record
	for {
		_, err := sc.NextComplete(&rec)
		bad := (*commitlog.BadRecord)(nil)
		switch {
		case errors.Is(err, io.EOF):
			return nil
		case errors.As(err, &bad):
			next, ok, err := r.log.Resync(bad.Offset+1, end, r.check)
			if err != nil {
				return err
			}
			r.logger.Error("commit log is damaged; messages are lost unless another broker has them, later ones are kept", "file", bad.Path, "offset", bad.Offset, "err", bad.Reason)
			if err := r.losses.report(bad.Offset); err != nil {
				return err
			}
			if !ok {
				return nil
			}
			r.lastBad = next
			sc.Reset(next, end)
		case err != nil:
			return err
		default:
			if err := r.record(&rec, true); err != nil {
				return err
			}
		}
		if err := r.progress(sc.Pos(), end); err != nil {
			return err
		}
	}
}

// progress reports and logs the progress periodically, and returns an error if ctx has ended.
func (r *recovery) progress(pos, end int64) error {
	if r.records%1024 != 0 {
		return nil
	}
	if r.deps.Recovering != nil {
		r.deps.Recovering(pos, end)
	}
	if time.Since(r.lastLog) > 2*time.Second {
		r.lastLog = time.Now()
		r.logger.Info("recovering", "offset", pos, "end", end, "records", r.records)
	}
	return r.ctx.Err()
}
