// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package statefile

import (
	"errors"
	"log/slog"
	"time"

	"github.com/goddard-mq/goddard/internal/vsync"
)

// How soon a small file is written after a change. The journal has the change meanwhile. So these values limit the size of the
// journal, and what a Java broker, which does not read journals, misses after a crash.
const (
	rewriteAfter     = 200 * time.Millisecond
	rewritePause     = 10 // times the duration of the last write: writing takes at most a tenth of the time
	rewriteRetry     = 5 * time.Second
	largeJournalSize = 16 << 20 // bytes; above that the pause ends
)

// JournaledFile stores a table in a state file with a journal. Each change goes to the journal, together with a version
// number of the content (the data version).
//
// A goroutine rewrites the complete file. It does so about 200 ms after a change if the file is smaller than
// SmallBytes. It rewrites a larger file when Journal.SnapshotDue reports true.
type JournaledFile struct {
	journal *Journal
	encode  Encoder
	logger  *slog.Logger

	dirty chan struct{} // contains a token after a change
	stop  chan struct{}
	done  chan struct{}
	once  vsync.Once
	err   error // of Close
}

// OpenJournaledFile starts the goroutine that writes the state file of journal j, which the caller has replayed. encode
// writes the complete table and is called on that goroutine. If rewrite is true, the file is written soon even without a
// change; this is needed after a replay and if there is no file yet. Close stops the goroutine and closes j.
func OpenJournaledFile(j *Journal, encode Encoder, rewrite bool, logger *slog.Logger) *JournaledFile {
	f := &JournaledFile{
		journal: j, encode: encode, logger: logger,
		dirty: make(chan struct{}, 1), stop: make(chan struct{}), done: make(chan struct{}),
	}
	if rewrite {
		f.markDirty()
	}
	go f.run(rewrite)
	return f
}

// Append records a change that was made in memory; see Journal.Append.
func (f *JournaledFile) Append(record []byte) uint64 {
	n := f.journal.Append(record)
	f.markDirty()
	return n
}

func (f *JournaledFile) markDirty() {
	select {
	case f.dirty <- struct{}{}:
	default:
	}
}

// WaitDurable blocks until change n is durable; see Journal.WaitDurable.
func (f *JournaledFile) WaitDurable(n uint64) error { return f.journal.WaitDurable(n) }

// Durable reports whether change n is durable. It takes no lock.
func (f *JournaledFile) Durable(n uint64) bool { return f.journal.Durable(n) }

// Flush blocks until all changes appended so far are durable.
func (f *JournaledFile) Flush() error { return f.journal.Flush() }

// Close writes the file if it lacks a change, and closes the journal.
func (f *JournaledFile) Close() error {
	f.once.Do(func() {
		close(f.stop)
		<-f.done
		select {
		case <-f.dirty:
			f.err = f.journal.rewrite(f.encode)
		default:
		}
		f.err = errors.Join(f.err, f.journal.Close())
	})
	return f.err
}

// canPostpone syncs the journal of a large file, and reports whether the file need not be written yet.
func (f *JournaledFile) canPostpone() bool {
	j := f.journal
	return j.fileBytes.Load() >= SmallBytes(j.fs) && !j.SnapshotDue() && j.Flush() == nil
}

// run writes the file until Close is called. With force, the first write is not postponed.
func (f *JournaledFile) run(force bool) {
	defer close(f.done)
	pause, failed, postponed := rewriteAfter, false, false
	for {
		select {
		case <-f.stop:
			if postponed {
				f.markDirty() // for Close
			}
			return
		case <-f.dirty:
		}
		if !f.sleep(pause) {
			f.markDirty() // for Close
			return
		}
		select { // changes made during the pause are in memory, so encode will see them
		case <-f.dirty:
		default:
		}
		if postponed = !force && !failed && f.canPostpone(); postponed {
			pause = rewriteAfter
			continue
		}
		force = false
		began := time.Now()
		err := f.journal.rewrite(f.encode)
		switch {
		case err != nil:
			if !failed {
				f.logger.Error("cannot write state file; changes stay in its journal, and writing is retried", "err", err)
			}
			failed, pause = true, rewriteRetry
			f.markDirty()
		case failed:
			f.logger.Info("state file can be written again", "file", f.journal.path)
			failed = false
			fallthrough
		default:
			pause = max(rewriteAfter, rewritePause*time.Since(began))
		}
	}
}

// sleep waits for a duration, or less if the journal becomes large. It returns false if Close was called.
func (f *JournaledFile) sleep(d time.Duration) bool {
	t := time.NewTimer(d)
	defer t.Stop()
	tick := time.NewTicker(rewriteAfter)
	defer tick.Stop()
	for {
		select {
		case <-f.stop:
			return false
		case <-t.C:
			return true
		case <-tick.C:
			if d != rewriteRetry && f.journal.Size() > largeJournalSize {
				return true
			}
		}
	}
}
