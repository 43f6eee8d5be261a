// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package inspect

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"syscall"
	"time"

	"github.com/goddard-mq/goddard/internal/cluster/dataformat"
	"github.com/goddard-mq/goddard/internal/disk/segment"
	"github.com/goddard-mq/goddard/internal/disk/vfs"
	"github.com/goddard-mq/goddard/internal/store"
)

// Options of Verify.
type Options struct {
	Store Store
	// DelayOf returns the delay of a level, to verify the due times in SCHEDULE_TOPIC_XXXX. nil: they are not verified.
	DelayOf func(level int) time.Duration
	// Slots is the number of slots in an index file (maxHashSlotNum); 0: determined from the files.
	Slots int32
	// MaxFindings is the maximum number of findings in the report. Further findings are only counted. 0: 1,000.
	MaxFindings int
	// Progress is called with the number of bytes of the log that were read. It can be nil.
	Progress func(done, total int64)
}

// ErrInUse is the error of Verify and Rebuild if a broker uses the store.
var ErrInUse = errors.New("in use by a broker")

// Verify verifies the files of a stopped store. It checks the checksums of all records, compares records with the units of
// the queues and the entries of the index, in both directions, and checks the checkpoint and the state files. It locks the
// store, and creates the lock file if it does not exist, but changes nothing else. Faults are in the report; the error is
// about files that cannot be read.
func Verify(ctx context.Context, o Options) (*Report, error) {
	unlock, err := lockStore(&o.Store)
	if err != nil {
		return nil, err
	}
	defer unlock()
	return verify(ctx, o)
}

// lockStore locks the store, so that no broker can open it. It refuses a store of a newer format.
func lockStore(s *Store) (unlock func(), err error) {
	if _, err := dataformat.Read(vfs.OS, s.Root); err != nil {
		return nil, err
	}
	lock, err := vfs.OS.Lock(s.path(lockName))
	switch {
	case errors.Is(err, vfs.ErrLocked):
		by := ""
		if pid, held := Running(s.Root); held && pid > 0 {
			by = fmt.Sprintf(", process %d", pid)
		}
		return nil, fmt.Errorf("%s: %w%s; stop it first", s.Root, ErrInUse, by)
	case errors.Is(err, syscall.EROFS):
		return func() {}, nil // no broker can use a read-only file system
	case err != nil:
		return nil, fmt.Errorf("lock the store: %w", err)
	}
	return func() { lock.Close() }, nil
}

// verifier is the state of one call of Verify.
type verifier struct {
	ctx context.Context
	o   Options
	r   *Report
	log *Log

	checkpoint *Checkpoint     // nil: there is none
	mark       *store.MarkCopy // nil: there is no valid mark
	crashed    bool            // the last broker was not shut down cleanly
	topics     map[string]bool // nil: unknown
	ext        bool            // the store has ConsumeQueueExt files

	batch         map[string]bool // topics with batch queues, from the settings or the directories
	queues        map[string]map[int32]*queueCheck
	all           []*queueCheck
	maxReferenced int64 // end of the last message that a queue points at, physical offset
	repaired      [faultDamagedLog + 1]repairedFaults
	pastEnd       repairedFaults // units that point past the end of the log after a clean shutdown
	index         *indexCheck

	logCheck
	record []byte // memory for records that are looked up

	reported int64 // last value passed to Options.Progress
	total    int64 // size of the log files, bytes
}

func verify(ctx context.Context, o Options) (*Report, error) {
	if o.MaxFindings <= 0 {
		o.MaxFindings = 1000
	}
	v := &verifier{ctx: ctx, o: o, r: &Report{Store: o.Store.Root, CutAt: -1}, cutAt: -1}
	for _, step := range []func() error{
		v.survey, v.findQueues, v.findIndex, v.walkLog, v.endLog, v.endQueues, v.endIndex, v.checkStates, v.checkCompacted, v.checkSegments,
	} {
		if err := step(); err != nil {
			v.close()
			return nil, err
		}
	}
	v.close()
	slices.SortStableFunc(v.r.Findings, func(a, b Finding) int { return cmp.Compare(order(a), order(b)) })
	return v.r, nil
}

// order returns the sort key of a finding: severity first, then the part of the store.
func order(f Finding) int {
	severity := slices.Index([]Severity{Damaged, Derived, Note}, f.Severity)
	part := slices.Index([]string{PartLog, PartSegments, PartCompacted, PartCheckpoint, PartState, PartQueue, PartIndex}, f.Part)
	return severity*10 + part
}

func (v *verifier) close() {
	if v.log != nil {
		v.log.Close()
	}
	if v.index != nil {
		v.index.close()
	}
}

// survey lists the log and reads checkpoint and topics.
func (v *verifier) survey() error {
	s := &v.o.Store
	log, err := v.openLog()
	if err != nil {
		return err
	}
	v.log = log
	for i := range log.Files {
		v.total += log.Files[i].Size
	}
	v.checkpoint, err = ReadCheckpoint(s.path(checkpointName))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("read the checkpoint: %w", err)
	}
	if v.checkpoint != nil {
		v.mark = v.checkpoint.Mark()
	}
	if v.mark != nil {
		v.checksums = store.ReadChecksums(vfs.OS, s.Root, log.FileSize, &v.mark.Mark)
	}
	v.crashed = exists(s.path(abortName)) || v.mark != nil && !v.mark.Clean
	v.r.Clean, v.r.ByJava = !v.crashed, v.mark == nil
	v.r.LogBegin, v.r.LogFiles = log.Min(), len(log.Files)
	v.checkCheckpoint()
	v.readTopics()
	v.ext = exists(s.path(extName))
	for _, name := range []string{"timerwheel", "timerlog", "compaction", "rocksdbstore"} {
		if exists(s.path(name)) {
			v.r.NotChecked = append(v.r.NotChecked, name)
		}
	}
	needs := &v.r.rebuild
	needs.logFile, needs.logFiles, needs.mark = log.FileSize, len(log.Files), v.mark != nil
	return nil
}

// openLog lists the log. Unlike OpenLog it accepts a log without files.
func (v *verifier) openLog() (*Log, error) {
	var all []RunFile
	for _, dir := range v.o.Store.LogDirs {
		if err := segment.CheckForms(vfs.OS, dir); err != nil { // All findings would be about the wrong content.
			return nil, fmt.Errorf("a broker does not start with this log: %w", err)
		}
		files, err := listLog(dir)
		if err != nil {
			return nil, err
		}
		all = append(all, files...)
		if !exists(dir) {
			v.add(Finding{Severity: Note, Part: PartLog, File: dir, What: "the directory does not exist",
				Remedy: "if the log is in another directory (storePathCommitLog), specify it with --commitlog"})
		}
	}
	return &Log{Run: newRun(all)}, nil
}

// checkCheckpoint verifies the checkpoint.
func (v *verifier) checkCheckpoint() {
	path := v.o.Store.path(checkpointName)
	c := v.checkpoint
	switch {
	case c == nil && len(v.log.Files) == 0:
	case c == nil:
		v.add(Finding{Severity: Note, Part: PartCheckpoint, File: path, What: "there is no checkpoint", Remedy: "the next start reads the log and creates one"})
	case c.Size != store.CheckpointSize:
		v.add(Finding{Severity: Note, Part: PartCheckpoint, File: path, Offset: c.Size, What: fmt.Sprintf("it has %d bytes instead of %d", c.Size, store.CheckpointSize), Remedy: "the next start creates it again"})
	}
	if c == nil {
		return
	}
	for _, m := range c.Copies {
		if m.Written && m.Fault != "" {
			v.add(Finding{Severity: Note, Part: PartCheckpoint, File: path, Offset: m.Offset, What: "a copy of the mark is invalid: " + m.Fault, Remedy: "none; the next start uses the other copy, or RocketMQ's part"})
		}
	}
	if c.Damaged && c.Copies[0].Fault == "" && c.Copies[1].Fault == "" {
		v.add(Finding{Severity: Note, Part: PartCheckpoint, File: path, What: "one bit in RocketMQ's part is wrong",
			Remedy: "none; the next start corrects it"})
	}
	soon := time.Now().Add(24 * time.Hour).UnixMilli()
	for i, ms := range []int64{c.Java.LogTime, c.Java.QueueTime, c.Java.IndexTime} {
		if ms < 0 || ms > soon {
			v.add(Finding{Severity: Note, Part: PartCheckpoint, File: path, Offset: int64(i) * 8, What: fmt.Sprintf("impossible time of %d ms: the file is damaged, or the clock was wrong", ms),
				Remedy: "remove the file; the next start reads the whole log"})
		}
	}
	v.checkMark(path)
}

func (v *verifier) checkMark(path string) {
	m, end := v.mark, v.log.End()
	if m == nil {
		return
	}
	for _, at := range []struct {
		name   string
		offset int64
	}{{"the queues contain the log", m.Dispatched}, {"the log is durable", m.Flushed}} {
		if at.offset > end {
			v.add(Finding{Severity: Damaged, Part: PartCheckpoint, File: path, Offset: m.Offset, Physical: new(at.offset),
				What:   fmt.Sprintf("according to it %s up to %d, but the log files end at %d", at.name, at.offset, end),
				Remedy: "files at the end of the log are missing: restore them from a backup"})
			return
		}
	}
}

// progress calls Options.Progress after each block of the log.
func (v *verifier) progress(done int64) {
	if v.o.Progress != nil && done-v.reported >= walkBlock {
		v.reported = done
		v.o.Progress(done, v.total)
	}
}
