// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package activity

// Each file is a ZIP archive of JSON texts, and is replaced as a whole. The file of a table has an entry for each user, so a query
// unpacks only one of them.

import (
	"archive/zip"
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"io/fs"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/goddard-mq/goddard/internal/disk/vfs"
)

const (
	stateFile  = "state.zip"
	stateEntry = "state"
	tableName  = "2006-01-02T15.zip" // is the layout of a file's name after its number
	maxEntry   = 256 << 20           // bytes
)

// state is the content of stateFile.
type state struct {
	Since   time.Time   `json:"since"`
	Crashes []time.Time `json:"crashes"`
	Stopped bool        `json:"stopped"` // is true if the server has saved everything, and has then stopped
	Uses    []Row       `json:"uses"`
}

// file is the file of a table. Its number orders the files, whatever the clock has shown.
type file struct {
	name   string
	number int
	hour   time.Time // in which the table has begun
}

func (l *Log) path(name string) string { return filepath.Join(l.cfg.Dir, name) }

// files returns the files of the tables, the oldest first.
func (l *Log) files() (files []file, err error) {
	entries, err := l.cfg.FS.ReadDir(l.cfg.Dir)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	for _, e := range entries {
		digits, rest, _ := strings.Cut(e.Name(), "_")
		number, noNumber := strconv.Atoi(digits)
		if hour, noHour := time.Parse(tableName, rest); noNumber == nil && noHour == nil {
			files = append(files, file{e.Name(), number, hour})
		}
	}
	return files, err
}

// addFiles adds the files to a sum, the newest first, except those of the tables in memory. It returns the number of unreadable ones.
func (l *Log) addFiles(sum *Sum, current, ended *table) (damaged int) {
	if l.cfg.Dir == "" {
		return 0
	}
	files, err := l.files()
	if err != nil {
		damaged++
	}
	for _, f := range slices.Backward(files) {
		if f.name == current.file || (ended != nil && f.name == ended.file) {
			continue
		}
		rows, err := l.readTable(f.name, &sum.Query)
		if err != nil {
			damaged++
		}
		sum.Add(rows)
	}
	return damaged
}

// readTable returns the rows of a file that q may select. With an error, it still returns those that it could read.
func (l *Log) readTable(name string, q *Query) (rows []Row, err error) {
	err = l.readFile(name, func(e *zip.File) error {
		unwanted := (q.User != "" && e.Name != entryName(q.User)) || e.Modified.Unix() < q.From.Unix()
		if unwanted && e.Comment == labelOf(&e.FileHeader) {
			return nil
		}
		var own []Row
		err := readEntry(e, &own)
		rows = append(rows, own...)
		return err
	})
	return rows, err
}

func (l *Log) readState() (st state, err error) {
	err = l.readFile(stateFile, func(e *zip.File) error { return readEntry(e, &st) })
	return st, err
}

// readFile calls read for each entry of a file.
func (l *Log) readFile(name string, read func(*zip.File) error) error {
	f, err := l.cfg.FS.Open(l.path(name), os.O_RDONLY)
	if err != nil {
		return err
	}
	defer func() { _ = f.Close() }()
	size, err := f.Size()
	if err != nil {
		return err
	}
	archive, err := zip.NewReader(f, size)
	if err != nil {
		return fmt.Errorf("read %s: %w", l.path(name), err)
	}
	for _, e := range archive.File {
		err = errors.Join(err, read(e))
	}
	return err
}

// readEntry decodes an entry. It leaves v alone if the checksum is wrong.
func readEntry(e *zip.File, v any) error {
	r, err := e.Open()
	if err != nil {
		return err
	}
	defer func() { _ = r.Close() }()
	text, err := io.ReadAll(io.LimitReader(r, maxEntry))
	if err != nil {
		return err
	}
	return json.Unmarshal(text, v)
}

func entryName(user string) string { return url.PathEscape(user) + ".json" }

// writeTable replaces the file of a table with the given rows.
func (l *Log) writeTable(t *table, rows []Row) error {
	if t.file == "" {
		files, err := l.files()
		if err != nil {
			return err
		}
		number := 1
		if len(files) > 0 {
			number += files[len(files)-1].number
		}
		t.file = fmt.Sprintf("%09d_%s", number, t.begun.UTC().Format(tableName))
	}
	slices.SortFunc(rows, latestFirst)
	byUser := map[string][]Row{}
	for _, r := range rows {
		byUser[r.User] = append(byUser[r.User], r)
	}
	return l.writeFile(t.file, func(archive *zip.Writer) (err error) {
		for user, own := range byUser {
			err = errors.Join(err, writeEntry(archive, user, own[0].Last, own))
		}
		return err
	})
}

func (l *Log) writeState(st *state) error {
	return l.writeFile(stateFile, func(archive *zip.Writer) error { return writeEntry(archive, stateEntry, l.cfg.Now(), st) })
}

func (l *Log) writeFile(name string, fill func(*zip.Writer) error) error {
	var content bytes.Buffer
	archive := zip.NewWriter(&content)
	if err := errors.Join(fill(archive), archive.Close(), vfs.CreateDir(l.cfg.FS, l.cfg.Dir)); err != nil {
		return err
	}
	return vfs.ReplaceFile(l.cfg.FS, l.path(name), content.Bytes())
}

// writeEntry adds an entry whose newest row has the time last.
func writeEntry(archive *zip.Writer, name string, last time.Time, v any) error {
	e := &zip.FileHeader{Name: entryName(name), Method: zip.Deflate, Modified: last}
	e.Comment = labelOf(e)
	w, err := archive.CreateHeader(e)
	if err != nil {
		return err
	}
	return json.NewEncoder(w).Encode(v)
}

// labelOf returns the comment of an entry. It is a checksum of the name and the time, which ZIP itself does not protect.
func labelOf(e *zip.FileHeader) string {
	return fmt.Sprintf("%08x", crc32.ChecksumIEEE(fmt.Append(nil, e.Name, e.Modified.Unix())))
}
