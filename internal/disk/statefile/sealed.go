// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package statefile

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"syscall"

	"github.com/goddard-mq/goddard/internal/disk/vfs"
	"github.com/goddard-mq/goddard/internal/text/textfile"
)

// Sealed is a small state file that has a checksum (see seal.go), and whose backup has the same content as the file.
// So damage to one of the two copies is noticed, and loses nothing.
type Sealed struct {
	FS     vfs.FS
	Path   string
	Syntax Syntax
	// Editable is true if an operator may edit the file. A disk does not insert or remove bytes, so the file then
	// counts as edited, and not as damaged, if its size has changed. Deleting the seal also marks an edit.
	// For other edits, see AcceptEdit.
	Editable bool
}

var errChecksum = errors.New("its checksum is wrong")

// IsDamage reports whether an error of reading a state file or its journals means that the content is lost. After any
// other error, such as a missing permission, the content may be intact.
func IsDamage(err error) bool {
	var content *contentError
	return errors.As(err, &content) || vfs.DataLost(err)
}

// Read is like Peek, but also uses the backup if the checksum of the file is wrong. decode does not get the seal.
func (f Sealed) Read(decode func([]byte) error) (from string, err error) {
	return Peek(f.FS, f.Path, f.checking(decode))
}

// ReadBackup is like Read, but reads only the backup. Read does not try the backup after an I/O error.
func (f Sealed) ReadBackup(decode func([]byte) error) error {
	return loadFile(f.FS, f.Path+backupSuffix, f.checking(decode))
}

// checking returns a function that verifies and removes the seal, and then calls decode.
func (f Sealed) checking(decode func([]byte) error) func([]byte) error {
	return func(file []byte) error {
		content, condition := f.Syntax.Unseal(file)
		if f.refuses(condition) {
			return errChecksum
		}
		return decode(content)
	}
}

// refuses reports whether the content of a file in this condition must not be used.
func (f Sealed) refuses(c Condition) bool { return c == Changed || (c == Resized && !f.Editable) }

// Write is like the function Write, but seals content, and writes it to the backup too. If the disk has space for only
// one copy, the backup keeps its old content until Scrub replaces it.
func (f Sealed) Write(content []byte) error {
	file := f.Syntax.Seal(content)
	if err := vfs.WriteFile(f.FS, f.Path+tempSuffix, file); err != nil {
		return abandon(f.FS, f.Path, err)
	}
	backup := f.Path + backupSuffix
	_ = f.FS.Remove(backup + tempSuffix) // After a crash in backUp, it is a second name of the file.
	if vfs.WriteFile(f.FS, backup+tempSuffix, file) != nil || f.FS.Rename(backup+tempSuffix, backup) != nil {
		_ = f.FS.Remove(backup + tempSuffix)
	}
	return install(f.FS, f.Path, false)
}

// Finding is the result of scrubbing one state file, together with its backup and its journals.
type Finding struct {
	Path   string
	Bytes  int64 // is the number of bytes that were read
	Damage error // describes the damage that was found; nil if there was none
	Err    error // is the reason why the files could not be read, or could not be written again

	// Outdated is true if the files should be written again although they are not damaged. For example, another
	// program has written them without a seal.
	Outdated bool
}

// NeedsRewrite reports whether the owner of the files should write them again.
func (r *Finding) NeedsRewrite() bool { return r.Damage != nil || r.Outdated }

// Scrub verifies the file and its backup. If a copy is damaged, has no seal or differs from the other copy, Scrub calls
// rewrite, which must call Write. A damaged file is kept as <file>.damaged. Scrub must not run concurrently with Write.
func (f Sealed) Scrub(rewrite func() error) Finding {
	r := Finding{Path: f.Path}
	file, backup := f.verifyCopies(&r)
	if r.Err == nil && !bytes.Equal(file, backup) {
		r.Outdated = true
	}
	if r.NeedsRewrite() {
		f.keepIfDamaged(file)
		r.Err = rewrite()
	}
	return r
}

// keepIfDamaged gives the file a second name if it is damaged. The damage may be an operator's edit.
func (f Sealed) keepIfDamaged(file []byte) {
	if _, condition := f.Syntax.Unseal(file); f.refuses(condition) {
		KeepDamaged(f.FS, f.Path)
	}
}

// KeepDamaged makes a file available as <file>.damaged for inspection, before the caller replaces or removes the file.
// It ignores errors, because the repair is more important than the evidence.
func KeepDamaged(fsys vfs.FS, path string) {
	if _, err := fsys.Stat(path); err == nil {
		_ = fsys.Remove(path + damagedSuffix)
		_ = fsys.Link(path, path+damagedSuffix)
	}
}

// verifyCopies verifies the file and its backup, adds the result to r, and returns the bytes of both.
func (f Sealed) verifyCopies(r *Finding) (file, backup []byte) {
	file, hasFile := f.verifyCopy(f.Path, r)
	backup, hasBackup := f.verifyCopy(f.Path+backupSuffix, r)
	switch {
	case hasBackup && !hasFile:
		r.Damage = errors.Join(r.Damage, fmt.Errorf("%s is missing", f.Path))
	case hasFile && !hasBackup:
		r.Outdated = true
	}
	return file, backup
}

// verifyCopy verifies the file or its backup, and adds the result to r.
func (f Sealed) verifyCopy(path string, r *Finding) (file []byte, exists bool) {
	file, exists, ok := r.read(f.FS, path)
	if !ok {
		return nil, exists
	}
	content, condition := f.Syntax.Unseal(file)
	switch {
	case f.refuses(condition), condition == SealDamaged:
		r.Damage = errors.Join(r.Damage, fmt.Errorf("%s: %w", path, errChecksum))
	case condition == Intact:
	case blank(file), f.Syntax == JSON && !validJSON(content):
		r.Damage = errors.Join(r.Damage, fmt.Errorf("%s cannot be decoded", path))
	case !bytes.Equal(f.Syntax.Seal(content), file):
		r.Outdated = true
	}
	return file, true
}

// validJSON reports whether a file has JSON, in any encoding that an editor may have chosen.
func validJSON(file []byte) bool {
	text, err := textfile.Decode(file)
	return err == nil && json.Valid(text)
}

// read returns the bytes of a file, and counts them. If ok is false, the file is missing, or r has the error.
func (r *Finding) read(fsys vfs.FS, path string) (b []byte, exists, ok bool) {
	b, err := vfs.ReadFile(fsys, path)
	r.Bytes += int64(len(b))
	switch {
	case errors.Is(err, fs.ErrNotExist), errors.Is(err, syscall.ENOTDIR):
		return nil, false, false
	case vfs.DataLost(err):
		r.Damage = errors.Join(r.Damage, err)
	case err != nil:
		r.Err = cmp.Or(r.Err, err)
	}
	return b, true, err == nil
}
