// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package activity

import (
	"context"
	"errors"
	"io/fs"
	"log/slog"
	"slices"
	"time"

	"github.com/goddard-mq/goddard/internal/observe/faultlog"
	"github.com/goddard-mq/goddard/internal/sleep"
)

// SaveInterval is the time between two saves.
const SaveInterval = 30 * time.Second

const (
	keptHours  = 30 * 24
	maxFiles   = 3 * keptHours // Each start begins a file, too.
	maxCrashes = 20
)

// saver is the state of Log.Run.
type saver struct {
	*Log
	stateSaved bool // is true if the state file has the last uses and the gaps, and says that the server runs
	failed     faultlog.Fault
}

// Run loads the log, and saves it at intervals and when ctx ends. Errors are logged, and are part of each Answer.
func (l *Log) Run(ctx context.Context) error {
	s := saver{Log: l}
	l.load()
	for {
		s.save(false)
		now := l.cfg.Now()
		if !sleep.For(ctx, now.Truncate(SaveInterval).Add(SaveInterval).Sub(now)) {
			s.save(true)
			return nil
		}
	}
}

// load reads the last uses and the gaps. Without a readable state file, it derives them from the other files.
func (l *Log) load() {
	l.disk.Lock()
	defer l.disk.Unlock()
	files, _ := l.files() // The first save reports the same error.
	st, err := l.readState()
	switch {
	case err == nil:
		files = files[max(len(files)-1, 0):] // The state file has the uses of all earlier files.
	case len(files) > 0:
		st = state{Since: files[0].hour.Add(time.Hour)}
	case errors.Is(err, fs.ErrNotExist):
		return
	}
	if err != nil {
		l.cfg.Logger.Warn("cannot read the last uses of keys, so they are derived from the activity of users", "err", err)
	}
	for _, f := range files {
		rows, _ := l.readTable(f.name, &Query{}) // An answer reports the damage.
		st.Uses = lastUses(append(st.Uses, rows...), time.Time{})
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if !st.Stopped {
		st.Crashes = append(st.Crashes, l.current.begun)
	}
	l.last = st.Uses
	l.gaps.Crashes = st.Crashes[max(len(st.Crashes)-maxCrashes, 0):]
	if !st.Since.IsZero() && st.Since.Before(l.gaps.Since) {
		l.gaps.Since = st.Since
	}
}

// save writes what has changed, if the upgrade is finished, and notes the outcome.
func (s *saver) save(stopping bool) {
	s.disk.Lock()
	defer s.disk.Unlock()
	var failure string
	// A state file proves that the upgrade is finished, even while the process cannot tell.
	_, noState := s.cfg.FS.Stat(s.path(stateFile))
	upgrading := noState != nil && !s.stateSaved && !s.cfg.MaySave()
	if !upgrading {
		if err := s.write(stopping); err != nil {
			failure = err.Error()
			s.failed.FailedBecause(s.cfg.Logger, slog.LevelWarn, "cannot save the activity of users, so a restart would lose the newest", err)
		} else {
			s.failed.Resolved(s.cfg.Logger, "the activity of users is saved again")
		}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.gaps.Upgrading = upgrading
	s.gaps.SaveError = failure
}

// write begins a new table if the hour is over, and writes the files. The order of the writes is what load relies on.
func (s *saver) write(stopping bool) error {
	now := s.cfg.Now()
	s.mu.Lock()
	if s.ended == nil && !now.Truncate(time.Hour).Equal(s.current.begun.Truncate(time.Hour)) {
		s.ended, s.current = s.current, newTable(now)
		s.now = 0
	}
	current, ended := s.current, s.ended
	s.mu.Unlock()
	if ended != nil {
		if err := s.close(ended, now); err != nil {
			return err
		}
	}
	if !s.stateSaved {
		if err := s.saveState(false); err != nil {
			return err
		}
	}
	if err := s.saveTable(current); err != nil || !stopping {
		return err
	}
	return s.saveState(true)
}

// close saves a table whose hour is over, and keeps only its last uses in memory.
func (s *saver) close(t *table, now time.Time) error {
	since, err := s.expire(now)
	if err != nil {
		s.cfg.Logger.Warn("cannot remove the old activity of users", "err", err)
	}
	if err := s.saveTable(t); err != nil {
		return err
	}
	uses := lastUses(append(t.rows(), s.last...), since) // Only this goroutine changes t and s.last.
	s.mu.Lock()
	defer s.mu.Unlock()
	s.ended = nil
	s.last = uses
	s.stateSaved = s.stateSaved && len(t.tallies) == 0
	return nil
}

// expire removes old files. If it has removed one, it returns the new beginning of the record.
func (s *saver) expire(now time.Time) (since time.Time, err error) {
	files, err := s.files()
	for i := range expired(files, now) {
		if err := s.cfg.FS.Remove(s.path(files[i].name)); err != nil {
			return since, err
		}
		since = files[i+1].hour
		s.mu.Lock()
		s.gaps.Since = since
		s.gaps.Crashes = slices.DeleteFunc(slices.Clone(s.gaps.Crashes), since.After)
		s.mu.Unlock()
		s.stateSaved = false
	}
	return since, err
}

// expired returns how many of the first files may be removed. A file ends where the next one begins. The newest keptHours files stay
// whatever the time is, so that a wrong clock cannot erase the record.
func expired(files []file, now time.Time) (n int) {
	for n < len(files)-keptHours && (n < len(files)-maxFiles || now.Sub(files[n+1].hour) > (keptHours+1)*time.Hour) {
		n++
	}
	return n
}

func (s *saver) saveTable(t *table) error {
	var rows []Row
	s.mu.Lock()
	if t.changed {
		rows = t.rows()
		t.changed = false
	}
	s.mu.Unlock()
	if len(rows) == 0 {
		return nil
	}
	err := s.writeTable(t, rows)
	if err != nil {
		s.mu.Lock()
		t.changed = true
		s.mu.Unlock()
	}
	return err
}

func (s *saver) saveState(stopped bool) error {
	s.mu.Lock()
	st := state{Since: s.gaps.Since, Crashes: s.gaps.Crashes, Stopped: stopped, Uses: s.last}
	s.mu.Unlock()
	err := s.writeState(&st)
	s.stateSaved = err == nil
	return err
}
