// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package store

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"

	"github.com/goddard-mq/goddard/internal/disk/vfs"
	"github.com/goddard-mq/goddard/internal/store/commitlog"
	"github.com/goddard-mq/goddard/internal/vsync"
	"github.com/goddard-mq/goddard/internal/wire/message"
)

// LogChecker verifies the files of the log, one step at a time. It has damaged records repaired, and adds the checksums
// that records lack.
type LogChecker struct {
	cfg         *vsync.Pointer[Config]
	log         *commitlog.Log
	checksums   *logChecksums
	checkpoints *checkpointer
	repairer    *Repairer
	missing     *missingFiles
}

// checkStep is the number of bytes after which a step ends. It is a little less than a scanner reads at once.
const checkStep = 960 << 10

// evictSlack is how much more than a step is removed from the page cache before the step. Linux removes only whole
// pages, and a page can have 2 MiB.
const evictSlack = 2 << 20

// CheckResult describes one step of a LogChecker. A damaged part consists of one or more adjacent records.
type CheckResult struct {
	Next       int64 // is the physical offset at which the next step begins
	Repaired   int64 // is the number of damaged parts that were repaired
	Unrepaired int64 // is the number of damaged parts that remain
	Added      int64 // is the number of records that have got a checksum
	Postponed  int64 // is the number of records that still lack a checksum, because other brokers did not answer
}

// OtherLogs returns what each other broker of the group has between two physical offsets. An element of logs may be
// shorter than the range. silent is the number of brokers that did not answer.
type OtherLogs func(from, to int64) (logs [][]byte, silent int)

// Range returns the part of the log that can be checked.
func (c *LogChecker) Range() (begin, end int64) { return c.log.Min(), c.log.Delivered() }

// Check verifies about 1 MiB of the log. from must be the start of a file, or CheckResult.Next of the previous step. It
// may wait for other brokers. After an error, the step can be repeated.
func (c *LogChecker) Check(from int64, others OtherLogs) (res CheckResult, err error) {
	begin, end := c.Range()
	from = max(from, begin)
	// Read from the disk, not from the page cache, unless this part is so new that consumers may still need it there.
	recent := recentStart(c.log, &c.cfg.Load().Limits)
	c.log.Files().Evict(from, min(from+checkStep+evictSlack, recent))
	c.log.Files().Uncache(from, from+checkStep+evictSlack)
	if err := c.checkChecksums(from, min(from+checkStep, end), &res); err != nil {
		return res, err
	}
	sc := c.log.Scan(from, end, commitlog.CheckAll)
	defer sc.Close()
	var unprotected []copiedRecord
	var r message.Record
	retried := int64(-1)
	for sc.Pos() < min(from+checkStep, end) {
		at := sc.Pos()
		record, err := sc.Next(&r)
		if fileEnd := c.log.Files().Start(at) + c.log.Files().FileSize(); sc.Pos() >= fileEnd && (err != nil || r.PhysicalOffset != at) {
			// The scanner has skipped a blank record, which it may have read from memory.
			blank := binary.BigEndian.AppendUint32(nil, uint32(fileEnd-at))
			if err := c.compareWithFile(at, binary.BigEndian.AppendUint32(blank, message.MagicBlank), &res); err != nil {
				return res, err
			}
		}
		switch {
		case err != nil && sc.Pos() > retried && c.log.InTail(sc.Pos()):
			// The scanner may have read the file. After a Reset, it reads the memory.
			retried = sc.Pos()
			sc.Reset(retried, end)
		case err != nil:
			var next int64
			next, err = c.afterFailure(sc.Pos(), end, err, &res)
			if err != nil {
				return res, err
			}
			sc.Reset(next, end)
		case c.log.InTail(r.PhysicalOffset):
			if err := c.compareWithMemory(r.PhysicalOffset, &res); err != nil {
				return res, err
			}
		case c.checksums.Get(r.PhysicalOffset) == 0:
			unprotected = append(unprotected, copiedRecord{r.PhysicalOffset, bytes.Clone(record)})
		}
	}
	res.Next = sc.Pos()
	c.log.Files().Evict(from, min(res.Next, recent)) // Free the page cache for consumers.
	if n := c.log.Files().Corrected(); n > 0 {       // Other readers may have found some of them.
		c.repairer.logger.Warn("compressed files of the commit log had small damage, which is corrected", "places", n)
		res.Repaired += n
	}
	return res, c.protect(unprotected, others, &res)
}

// checkChecksums verifies the pages of the checksum table for the records between two physical offsets. The checksums
// of a damaged page become unknown, so the caller adds them again.
func (c *LogChecker) checkChecksums(from, to int64, res *CheckResult) error {
	damaged, err := c.checksums.Check(from, to)
	if damaged > 0 {
		c.repairer.logger.Warn("checksums of the commit log were damaged, and are computed again",
			"dir", c.cfg.Load().checksumDir(), "offset", from, "pages", damaged)
	}
	res.Repaired += damaged
	return err
}

// CheckCheckpoint verifies the checkpoint file, and writes it again if it is damaged.
func (c *LogChecker) CheckCheckpoint() (repaired bool, err error) { return c.checkpoints.checkFile() }

// afterFailure handles the error of reading the record at a physical offset, and returns where to continue. end is the
// end of the scan.
func (c *LogChecker) afterFailure(at, end int64, failure error, res *CheckResult) (next int64, err error) {
	var bad *commitlog.BadRecord
	switch {
	case at < c.log.Min(): // The file has expired meanwhile.
		return c.log.Min(), nil
	case at >= end:
		return at, nil
	case !errors.As(failure, &bad) && !errors.Is(failure, io.EOF) && !vfs.DataLost(failure):
		return at, failure
	}
	next, err = c.repairer.DamageEnd(at)
	if err != nil {
		return at, err
	}
	if next == at {
		// The record is intact. A reader has just repaired it, or the disk cannot read a later record.
		return c.skipRecord(at)
	}
	if err := c.repairer.repair(at, errDamaged); err != nil {
		c.repairer.logger.Error("a damaged part of the commit log cannot be repaired",
			"file", c.log.Files().Path(at), "offset", at, "bytes", next-at, "damage", failure, "err", err)
		res.Unrepaired++
		return next, nil
	}
	res.Repaired++
	return c.skipRecord(at)
}

// skipRecord returns the physical offset after the valid record, or the unused end of a file, at the offset at.
func (c *LogChecker) skipRecord(at int64) (next int64, err error) {
	head, err := c.log.Read(nil, at, message.BlankSize)
	if err != nil {
		return at, fmt.Errorf("read %s at physical offset %d: %w", c.log.Files().Path(at), at, err)
	}
	size := int64(int32(binary.BigEndian.Uint32(head)))
	if size < message.BlankSize {
		return at, fmt.Errorf("%s is still damaged at physical offset %d", c.log.Files().Path(at), at)
	}
	return at + size, nil
}

// compareWithMemory repairs the file if it differs from a record that is still in memory. Readers get such a record
// from memory, so they would not notice the damage.
func (c *LogChecker) compareWithMemory(at int64, res *CheckResult) error {
	record, err := c.log.ReadRecord(nil, at, new(message.Record))
	if err != nil {
		return nil // The record has just left the memory, and is damaged. The next pass repairs it.
	}
	if !c.log.HasChecksum(at) {
		c.checksums.add(at, commitlog.FieldChecksum(record))
		res.Added++
	}
	return c.compareWithFile(at, record, res)
}

// compareWithFile repairs the file if it does not have a record at a physical offset.
func (c *LogChecker) compareWithFile(at int64, record []byte, res *CheckResult) error {
	stored := make([]byte, len(record))
	_, err := c.log.Files().ReadAt(stored, at)
	switch {
	case at < c.log.Min(), err == nil && bytes.Equal(stored, record):
		return nil
	case err != nil && !vfs.DataLost(err):
		return err
	}
	// Restore verifies the record, so damaged memory does not overwrite an intact file.
	repaired, err := c.repairer.Restore(at, record)
	if repaired {
		res.Repaired++
	}
	return err
}

// copiedRecord is a record with its physical offset.
type copiedRecord struct {
	offset int64
	bytes  []byte
}

// protect adds checksums for records that have none. Such a record may be damaged already. So its checksum is computed
// from the version that most brokers of the group have, and that version replaces the local one.
func (c *LogChecker) protect(records []copiedRecord, others OtherLogs, res *CheckResult) error {
	if len(records) == 0 {
		return nil
	}
	from := records[0].offset
	last := records[len(records)-1]
	logs, silent := others(from, last.offset+int64(len(last.bytes)))
	for _, own := range records {
		versions := [][]byte{own.bytes}
		for _, log := range logs {
			rest := log[min(own.offset-from, int64(len(log))):]
			other := rest[:min(len(own.bytes), len(rest))]
			if bytes.Equal(other, own.bytes) || SameMessage(other, own.bytes) {
				versions = append(versions, other)
			}
		}
		switch agreed := majority(versions, len(versions)+silent); {
		case agreed == nil && silent > 0:
			res.Postponed++
		case agreed == nil:
			c.repairer.logger.Error("the brokers of the group have different versions of a message, and none has a majority",
				"file", c.log.Files().Path(own.offset), "offset", own.offset)
			res.Unrepaired++
		case bytes.Equal(agreed, own.bytes):
			c.checksums.add(own.offset, commitlog.FieldChecksum(agreed))
			res.Added++
		default:
			if _, err := c.repairer.Replace(own.offset, agreed); err != nil {
				return err
			}
			res.Repaired++
			res.Added++
		}
	}
	c.checksums.report(c.checksums.Save())
	return nil
}

// majority returns the version that more than half of the voters have, or nil.
func majority(versions [][]byte, voters int) []byte {
	for _, candidate := range versions {
		votes := 0
		for _, version := range versions {
			if bytes.Equal(version, candidate) {
				votes++
			}
		}
		if 2*votes > voters {
			return candidate
		}
	}
	return nil
}
