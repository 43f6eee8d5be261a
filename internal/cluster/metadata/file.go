// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package metadata

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"log/slog"
	"path/filepath"
	"time"

	"github.com/goddard-mq/goddard/internal/disk/statefile"
	"github.com/goddard-mq/goddard/internal/disk/vfs"
)

// file is the disk of a Store. Each part is an Update as JSON:
//
//	table.json            the whole table at some moment
//	table.json.journal    later updates, see statefile.Journal
//	replaced-TIME.json    entries that differed from the cluster's at an import. It is never read
//
// The journal may begin with updates that table.json contains. They have a lower number.
type file struct {
	fs  vfs.FS
	dir string // "": nothing is stored
	log *slog.Logger

	lock    io.Closer
	journal *statefile.Journal // nil: not open
	number  int64              // of the last update
	stale   bool               // a write has failed, so the files may differ from the table
	closed  bool
}

// stored is an Update in a file.
type stored struct {
	Number int64 `json:"number"`
	Update
}

// maxJournal is the size of the journal, in bytes, at which table.json is written again, unless that file is larger.
const maxJournal = 4 << 20

func (f *file) path() string { return filepath.Join(f.dir, "table.json") }

// open passes the stored updates to apply, if the directory exists.
func (f *file) open(apply func(*Update)) error {
	if f.dir == "" {
		return nil
	}
	if _, err := f.fs.Stat(f.dir); err != nil {
		return nil // the first write reports what is wrong
	}
	return f.load(apply)
}

func (f *file) load(apply func(*Update)) (err error) {
	f.lock, err = f.fs.Lock(filepath.Join(f.dir, "lock"))
	if errors.Is(err, vfs.ErrLocked) {
		return fmt.Errorf("%s is in use by another server: stop it, or set --data to another directory", f.dir)
	}
	if err != nil {
		return err
	}
	read := f.decoder(apply)
	from, err := statefile.Load(f.fs, f.path(), read)
	if err == nil && from != f.path() {
		f.log.Warn("the file of the metadata is damaged or missing: its backup and its journals replace it", "file", f.path())
	}
	if err == nil || errors.Is(err, fs.ErrNotExist) {
		f.journal, err = statefile.OpenJournal(f.fs, f.path(), read)
	}
	if err == nil {
		if err = f.journal.Damaged(); err != nil { // the lost change may have taken a right from a user
			err = errors.Join(err, f.journal.Close())
		}
	}
	if err != nil {
		f.journal = nil
		return errors.Join(fmt.Errorf("%w: restore %s from a backup. A server of a cluster copies the metadata again if you remove this directory", err, f.dir), f.lock.Close())
	}
	return nil
}

// decoder returns a function that decodes the file or a record of its journal, and calls apply unless an earlier call had the update.
func (f *file) decoder(apply func(*Update)) func([]byte) error {
	return func(b []byte) error {
		var s stored
		if err := json.Unmarshal(b, &s); err != nil {
			return err
		}
		if err := s.check(); err != nil {
			return err
		}
		if s.Number > f.number {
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
		f.stale = f.stale || f.journal.Size() > maxJournal && f.journal.SnapshotDue()
		err = f.repair(whole)
	}
	var b []byte
	if err == nil {
		f.number++
		b, err = json.Marshal(stored{f.number, *u})
	}
	if err == nil {
		err = f.journal.WaitDurable(f.journal.Append(b))
	}
	f.stale = err != nil
	return err
}

// repair writes table.json if the files are stale.
func (f *file) repair(whole func() Update) error {
	if !f.stale {
		return nil
	}
	if err := f.create(); err != nil {
		return err
	}
	f.number++
	b, err := json.Marshal(stored{f.number, whole()})
	if err == nil {
		err = f.journal.Rewrite(func() []byte { return b })
	}
	f.stale = err != nil
	return err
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
