// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package store

import (
	"log/slog"
	"slices"

	"github.com/goddard-mq/goddard/internal/disk/segment"
	"github.com/goddard-mq/goddard/internal/disk/vfs"
	"github.com/goddard-mq/goddard/internal/observe/faultlog"
	"github.com/goddard-mq/goddard/internal/store/commitlog"
	"github.com/goddard-mq/goddard/internal/store/recordsum"
	"github.com/goddard-mq/goddard/internal/wire/message"
)

// The store keeps the field checksum of each record (see commitlog.FieldChecksum) in a recordsum.Table. The checksum is
// added when the record is written, and with sync flush also synced. So a checksum also shows recovery that the write of
// its record was complete.
//
// An outdated checksum would make a good record look damaged. These rules prevent that:
//
//   - Before the log is cut, the checksums above the cut are removed durably.
//   - A Java broker or an earlier release may have cut and continued the log. Their checkpoints lack
//     Mark.KeepsChecksums, and the store then removes all checksums.
//   - Such a program may have been killed before its first checkpoint. It has then left its own abort file, and the
//     store keeps at most the checksums below the last checkpoint.

// logChecksums is the table of field checksums. A failure to write the table is logged, and does not stop the store.
type logChecksums struct {
	*recordsum.Table
	logger *slog.Logger
	fault  faultlog.Fault

	// saveAtOnce is true with SYNC_FLUSH or replication. Checksums are then written before their records are
	// acknowledged, so recovery can verify even the newest records after the process is killed. That costs one more
	// write for each group of records, which is little beside a sync or a round trip to followers.
	//
	// If saveAtOnce is false, the checksums are written later, in the background.
	saveAtOnce bool
}

// open opens the table, and removes the checksums that may not belong to the records in the log. It must be called
// before recovery changes the log or the checkpoint file.
func (c *logChecksums) open(cfg *Config, h *segment.Handles, log *commitlog.Log, f *checkpointFile, last lastRun) error {
	dir := cfg.checksumDir()
	if f.mark.KeepsChecksums && (last != otherCrashed || hasLastRecord(log, &f.java)) {
		table, err := recordsum.Open(h, dir, cfg.LogFileBytes)
		c.Table = table
		switch {
		case err == nil && last == otherCrashed:
			return c.Cut(f.mark.Dispatched)
		case err == nil, vfs.Exhausted(err):
			return err
		}
		c.logger.Warn("the checksums of the commit log cannot be used, and are removed", "dir", dir, "err", err)
	}
	if err := recordsum.Remove(h.FS(), dir); err != nil {
		return err
	}
	var err error
	c.Table, err = recordsum.Open(h, dir, cfg.LogFileBytes)
	return err
}

// ReadChecksums returns the field checksums of the stopped store in the directory root, without changing a file. m is
// the mark of its checkpoint file. The result is nil if another program may have changed the log.
func ReadChecksums(fsys vfs.FS, root string, logFileBytes int64, m *Mark) commitlog.Checksums {
	cfg := Config{Root: root}
	last, err := abortFile{fsys, cfg.abortPath()}.read()
	if err != nil || last == otherCrashed || !m.KeepsChecksums || logFileBytes <= 0 {
		return nil
	}
	return recordsum.NewReader(fsys, cfg.checksumDir(), logFileBytes)
}

// hasLastRecord reports whether the log still has the newest record that the checkpoint covers. A Java broker may have
// cut the log below that record, and may have been killed before it changed the checkpoint file.
func hasLastRecord(log *commitlog.Log, j *JavaCheckpoint) bool {
	if j.QueueTime == 0 || j.QueuePhysical < log.Min() {
		return true
	}
	var r message.Record
	_, err := log.ReadWithoutBody(nil, j.QueuePhysical, &r)
	return err == nil && r.StoreTimestamp == j.QueueTime
}

// stored adds the checksums of a group of records. It implements commitlog.Config.Stored.
func (c *logChecksums) stored(entries []commitlog.Entry) {
	var space [64]recordsum.Sum
	for some := range slices.Chunk(entries, len(space)) {
		sums := space[:0]
		for i := range some {
			sum := some[i].FieldChecksum
			if sum == 0 {
				sum = commitlog.FieldChecksum(some[i].Record)
			}
			if sum != 0 {
				sums = append(sums, recordsum.Sum{Offset: some[i].PhysicalOffset, Value: sum})
			}
		}
		c.SetAll(sums)
	}
	if c.saveAtOnce {
		c.report(c.Save())
	}
}

// add stores the checksum of a record, unless it is 0, which stands for no record.
func (c *logChecksums) add(physicalOffset int64, sum uint32) {
	if sum != 0 {
		c.Set(physicalOffset, sum)
	}
}

// report logs the error of a write to the table.
func (c *logChecksums) report(err error) {
	if err != nil {
		c.fault.Failed(c.logger, slog.LevelWarn, "cannot write the checksums of the commit log; no message is lost, "+
			"but damage to the header, topic or properties of some messages would not be noticed", "err", err)
	}
}
