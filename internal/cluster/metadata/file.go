// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package metadata

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"path/filepath"
	"time"

	"github.com/goddard-mq/goddard/internal/disk/statefile"
	"github.com/goddard-mq/goddard/internal/disk/vfs"
	"github.com/goddard-mq/goddard/internal/observe/events"
)

// file is the disk of a Store. Each part is an Update as JSON:
//
//	table.json            the whole table at some moment, with a checksum
//	table.json.journal    later updates, see statefile.Journal
//	replaced-TIME.json    entries that differed from the cluster's at an import. It is never read
//
// The journal may begin with updates that table.json contains. They have a lower number.
type file struct {
	fs  vfs.FS
	dir string // "": nothing is stored
	log *slog.Logger
	// replaceable is Options.Replaceable.
	replaceable bool
	// lost is true if open has set damaged files aside.
	lost bool

	lock    io.Closer
	journal *statefile.SealedJournal // nil: not open
	number  int64                    // of the last update
	stale   bool                     // a write has failed, so the files may differ from the table
	closed  bool
}

// Record is an Update in table.json or in its journal.
type Record struct {
	Number int64 `json:"number"`
	Update
}

// DecodeRecord decodes table.json or a record of its journal. It returns an error if the update is invalid.
func DecodeRecord(b []byte) (*Record, error) {
	r := new(Record)
	if err := json.Unmarshal(b, r); err != nil {
		return nil, err
	}
	if err := r.check(); err != nil {
		return nil, err
	}
	return r, nil
}

// IsNewer reports whether r must be applied to a table whose last record had the given number.
func (r *Record) IsNewer(number int64) bool { return r.Number > number }

// maxJournal is the size of the journal, in bytes, at which table.json is written again, unless that file is larger.
const maxJournal = 4 << 20

func (f *file) path() string { return filepath.Join(f.dir, "table.json") }

// open passes the stored updates to apply, if the directory exists. If it sets f.lost, the caller must discard them.
func (f *file) open(apply func(*Update)) error {
	if f.dir == "" {
		return nil
	}
	if _, err := f.fs.Stat(f.dir); err != nil {
		return nil // the first write reports what is wrong
	}
	return f.load(apply)
}

// load locks the directory, passes the stored updates to apply, and opens the journal.
func (f *file) load(apply func(*Update)) (err error) {
	f.lock, err = f.fs.Lock(filepath.Join(f.dir, "lock"))
	if errors.Is(err, vfs.ErrLocked) {
		return fmt.Errorf("%s is in use by another server: stop it, or set --data to another directory", f.dir)
	}
	if err != nil {
		return err
	}
	read := f.decoder(apply)
	var from string
	f.journal, from, err = statefile.OpenSealedJournal(f.fs, f.path(), read, read)
	if errors.Is(err, statefile.ErrOnlyJournal) && f.journalHasFirstUpdate() {
		f.journal, err = statefile.OpenSealedJournalAlone(f.fs, f.path(), read)
	}
	if statefile.IsDamage(err) && f.replaceable { // The lost change may have taken a right from a user.
		f.log.Warn("the copy of the metadata is damaged, so this server copies it again from the controllers; "+
			"replace the disk if this happens again", "err", err, events.Health.Attr())
		from, err = "", f.startEmpty()
	}
	if err != nil {
		err = fmt.Errorf("%w: restore %s from a backup. "+
			"A server of a cluster copies the metadata again if you remove this directory", err, f.dir)
		return errors.Join(err, f.lock.Close())
	}
	if from == "" {
		f.stale = true // so that table.json exists
	} else if from != f.path() {
		f.log.Warn("the file of the metadata is damaged or missing: its backup and its journals replace it", "file", f.path())
	}
	return nil
}

// journalHasFirstUpdate reports whether the journal begins with update 1, so that table.json was never written. Release
// 1.0 leaves such a journal if the directory existed without table.json, for example after a failed first write.
func (f *file) journalHasFirstUpdate() (found bool) {
	for _, path := range statefile.JournalPaths(f.path()) {
		_, _, _ = statefile.ReadJournal(f.fs, path, func(_ int64, record []byte) {
			var s Record
			found = found || (json.Unmarshal(record, &s) == nil && s.Number == 1)
		})
	}
	return found
}

// startEmpty sets the damaged files aside, and opens an empty journal.
func (f *file) startEmpty() (err error) {
	if err := statefile.SetAside(f.fs, f.path()); err != nil {
		return err
	}
	f.lost = true
	f.number = 0
	nothing := func([]byte) error { return nil }
	f.journal, _, err = statefile.OpenSealedJournal(f.fs, f.path(), nothing, nothing)
	return err
}

// decoder returns a function that decodes the file or a record of its journal, and calls apply unless an earlier call had the update.
func (f *file) decoder(apply func(*Update)) func([]byte) error {
	return func(b []byte) error {
		s, err := DecodeRecord(b)
		if err != nil {
			return err
		}
		if s.IsNewer(f.number) {
			f.number = s.Number
			apply(&s.Update)
		}
		return nil
	}
}

// create opens the files if that has not happened yet.
func (f *file) create() error {
	switch {
	case f.closed:
		return errors.New("the server is stopping")
	case f.journal != nil:
		return nil
	}
	if err := vfs.CreateDir(f.fs, f.dir); err != nil {
		return err
	}
	f.stale = true // so that table.json exists
	return f.load(func(*Update) {})
}

// write makes an update durable. whole returns the table before the update.
func (f *file) write(u *Update, whole func() Update) error {
	if f.dir == "" {
		return nil
	}
	err := f.create()
	if err == nil {
		err = f.repair(whole)
	}
	if err == nil && f.journal.Size() > maxJournal && f.journal.SnapshotDue() {
		err = f.save(whole, f.journal.Save)
	}
	var b []byte
	if err == nil {
		f.number++
		b, err = json.Marshal(Record{f.number, *u})
	}
	if err == nil {
		err = f.journal.WaitDurable(f.journal.Append(b))
	}
	f.stale = err != nil
	return err
}

// repair writes table.json and its backup if the files are stale.
func (f *file) repair(whole func() Update) error {
	if !f.stale {
		return nil
	}
	if err := f.create(); err != nil {
		return err
	}
	return f.save(whole, f.journal.SaveBoth)
}

// save encodes the whole table, and passes it to write.
func (f *file) save(whole func() Update, write func(content []byte) error) error {
	f.number++
	b, err := json.Marshal(Record{f.number, whole()})
	if err == nil {
		err = write(b)
	}
	f.stale = err != nil
	return err
}

// scrub verifies the files, and writes them again if they are damaged or have no checksum.
func (f *file) scrub(whole func() Update) statefile.Finding {
	if f.journal == nil || f.stale { // Stale files are written again with the next update.
		return statefile.Finding{}
	}
	found := f.journal.Verify()
	if found.NeedsRewrite() {
		found.Err = f.save(whole, f.journal.SaveBoth)
	}
	return found
}

// keep writes entries to a new file and returns its path.
func (f *file) keep(u *Update) (string, error) {
	if f.dir == "" {
		return "", nil
	}
	b, err := json.MarshalIndent(u, "", "  ")
	if err != nil {
		return "", err
	}
	path := filepath.Join(f.dir, "replaced-"+time.Now().UTC().Format("20060102-150405")+".json")
	return path, statefile.Write(f.fs, path, b)
}

func (f *file) close() error {
	journal := f.journal
	f.closed, f.journal = true, nil
	if journal == nil {
		return nil
	}
	return errors.Join(journal.Close(), f.lock.Close())
}
