// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package store

import (
	"errors"
	"fmt"
	"io/fs"
	"math/bits"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/goddard-mq/goddard/internal/disk/segment"
	"github.com/goddard-mq/goddard/internal/disk/vfs"
	"github.com/goddard-mq/goddard/internal/store/commitlog"
	"github.com/goddard-mq/goddard/internal/store/recordsum"
	"github.com/goddard-mq/goddard/internal/wire/message"
)

// The log and the rest of a store have their own settings, so a mistake can combine parts that do not belong together.
// Recovery would take that for damage: it would cut the log, or give the queue offsets of old messages to new ones.
// The checks in this file refuse such a start before anything is changed. Missing or damaged files alone never do.

// ErrOtherLog means that the commit log does not belong to the other files of the store.
var ErrOtherLog = errors.New("the commit log does not belong to storePathRootDir")

// CheckRoot returns ErrOtherLog if the log has records, and the root directory has neither topics, queues nor a
// checkpoint. It changes nothing, and must be called before the broker creates its tables.
func CheckRoot(fsys vfs.FS, cfg *Config) error {
	topics := filepath.Join(cfg.Root, "config", "topics.json")
	for _, path := range []string{cfg.checkpointPath(), topics, topics + ".bak", cfg.queueDir(), cfg.packedDir()} {
		if _, err := fsys.Stat(path); !errors.Is(err, fs.ErrNotExist) {
			return nil
		}
	}
	for _, dir := range append(cfg.LogDirs(), cfg.oldLogDirs()...) {
		if HasRecords(fsys, dir) {
			return fmt.Errorf("%w: %s has messages, but %s has no topics, consume queues or checkpoint. "+
				"Correct storePathRootDir or storePathCommitLog, or mount the missing disk. If the other files are lost, "+
				"put a copy of config/topics.json there, or move the log away to start empty", ErrOtherLog, dir, cfg.Root)
		}
	}
	return nil
}

// HasRecords reports whether a directory has a log file that was written to. Open reports what cannot be read.
func HasRecords(fsys vfs.FS, dir string) bool {
	entries, _ := fsys.ReadDir(dir)
	for _, e := range entries {
		if _, ok := segment.ParseLogName(e.Name()); !ok {
			continue
		}
		file, err := fsys.Open(filepath.Join(dir, e.Name()), os.O_RDONLY)
		if err != nil {
			continue
		}
		var head [message.BlankSize]byte
		_, err = file.ReadAt(head[:], 0)
		_ = file.Close()
		if err == nil && head != [message.BlankSize]byte{} {
			return true
		}
	}
	return false
}

// namedRecord is a record that the checkpoint names.
type namedRecord struct {
	physicalOffset int64
	storeTime      int64 // is in milliseconds, and 0 if there is no such record
}

// checkBelonging returns ErrOtherLog if the checkpoint was written for another log.
func (s *Store) checkBelonging(last lastRun) error {
	file := s.checkpointFile
	if file.mark.Number == 0 || file.damaged || last == otherCrashed { // A Java broker may have cut and continued the log.
		return nil
	}
	if !s.contradicts(file) && !s.hasOtherChecksums(&file.mark) && !s.isUnknownLog(&file.mark) {
		return nil
	}
	cfg := s.config()
	return fmt.Errorf("%w: the checkpoint in %s was written for other messages than those in %v. "+
		"Correct storePathRootDir or storePathCommitLog. If both are right, remove the checkpoint and the directories "+
		"consumequeue, packedqueue, batchconsumequeue and index, which are then rebuilt", ErrOtherLog, cfg.Root, cfg.LogDirs())
}

// contradicts reports whether the log has none of the records that the checkpoint names, and another record in the place of one.
func (s *Store) contradicts(file *checkpointFile) (other bool) {
	index := file.mark.Index.Header
	named := []namedRecord{{file.java.QueuePhysical, file.java.QueueTime}, {index.BeginPhysical, index.BeginTime}}
	for _, n := range named {
		if n.storeTime > 0 && s.hasRecord(n) {
			return false
		}
	}
	for _, n := range named {
		other = other || (n.storeTime > 0 && n.physicalOffset < file.mark.Dispatched && s.hasOtherRecord(n))
	}
	return other
}

// hasRecord reports whether a record is in the log. One wrong bit in its store time is damage.
func (s *Store) hasRecord(n namedRecord) bool {
	r, ok := s.recordAt(n.physicalOffset, n.physicalOffset)
	return ok && bits.OnesCount64(uint64(r.storeTime^n.storeTime)) <= 1
}

// hasOtherRecord reports whether a valid record covers the place of n. It reads the log file from its start.
func (s *Store) hasOtherRecord(n namedRecord) bool {
	r, ok := s.recordAt(s.log.Files().Start(n.physicalOffset), n.physicalOffset)
	plausible := r.storeTime > 0 && r.storeTime < time.Now().AddDate(1, 0, 0).UnixMilli()
	return ok && plausible && r != n
}

// recordAt reads the log from one physical offset on, and returns the record that covers another. ok is false if the log
// ends or is damaged before.
func (s *Store) recordAt(from, offset int64) (found namedRecord, ok bool) {
	files := s.log.Files()
	if !files.Has(offset) {
		return found, false
	}
	sc := s.log.Scan(from, files.Start(offset)+files.FileSize(), commitlog.CheckBody)
	defer sc.Close()
	var r message.Record
	for sc.Pos() <= offset {
		at := sc.Pos()
		if _, err := sc.Next(&r); err != nil || r.PhysicalOffset != at {
			return found, false
		}
	}
	return namedRecord{r.PhysicalOffset, r.StoreTimestamp}, true
}

// hasOtherChecksums reports whether the first or the last log file begins with valid records of which several differ from
// their field checksums, and none matches.
func (s *Store) hasOtherChecksums(m *Mark) bool {
	const examined = 64
	first, end, ok := s.log.Files().Range()
	if !ok || !m.KeepsChecksums {
		return false
	}
	cfg := s.config()
	sums := recordsum.NewReader(s.deps.FS, cfg.checksumDir(), cfg.LogFileBytes)
	return slices.ContainsFunc([]int64{first, end - cfg.LogFileBytes}, func(start int64) bool {
		// Above Dispatched, a power cut may have left the checksums of records that it has removed.
		sc := s.log.Scan(start, min(end, m.Dispatched), commitlog.CheckBody)
		defer sc.Close()
		var r message.Record
		different := 0
		for range examined {
			record, err := sc.Next(&r)
			if err != nil {
				break
			}
			stored := sums.Get(sc.Pos() - int64(len(record)))
			if stored == commitlog.FieldChecksum(record) {
				return false
			}
			if stored != 0 {
				different++
			}
		}
		return different > 1
	})
}

// isUnknownLog reports whether the store was empty when it was closed, and the log now begins with messages of a topic
// that does not exist.
func (s *Store) isUnknownLog(m *Mark) bool {
	const examined = 1000
	first, end, ok := s.log.Files().Range()
	if !ok || !m.Clean || m.Dispatched > 0 || s.deps.Replicated {
		return false
	}
	sc := s.log.Scan(first, end, commitlog.CheckBody)
	defer sc.Close()
	var r message.Record
	for range examined {
		if _, err := sc.Next(&r); err != nil {
			break
		}
		if queued(r.SysFlag) && !IsState(&r) && !s.deps.Topics.TopicExists(string(r.Topic), r.PhysicalOffset) {
			return true
		}
	}
	return false
}
