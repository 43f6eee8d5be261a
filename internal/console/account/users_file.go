// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package account

// users.json has the users of earlier releases, the first password, and the passwords of 'goddard console password'. The console moves them to
// the cluster's metadata. Until then they work at this console, so that a new password also helps while the cluster has no quorum.

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"github.com/goddard-mq/goddard/internal/access/auth"
	"github.com/goddard-mq/goddard/internal/disk/statefile"
	"github.com/goddard-mq/goddard/internal/disk/vfs"
	"github.com/goddard-mq/goddard/internal/sleep"
)

const UsersFile = "users.json"

// fileUser is a user in the file.
type fileUser struct {
	User
	Reset bool `json:"reset,omitempty"` // the password replaces all others of the user
	Moved bool `json:"moved,omitempty"` // to the metadata. Only earlier releases still use the entry
	// Refused is the reason why the user cannot log in with a password that was reset. The entry then counts as moved, and has no hash.
	Refused string `json:"refused,omitempty"`
	// Private is true for a first password that was generated with access control, and so is in no log.
	Private bool `json:"private,omitempty"`
	// Replaces is the salt of the password in the metadata whose place and rights this one takes.
	Replaces []byte `json:"replaces,omitempty"`
}

// adds reports whether x is the password with a salt, and gives its own role while it is pending.
func (x *fileUser) adds(salt []byte) bool { return x.Replaces == nil && slices.Equal(x.Salt, salt) }

// LocalUsers reads and writes the file. Another process may replace it, see ResetPassword.
type LocalUsers struct {
	Path string

	mu       sync.Mutex // guards the following fields and changes of the file
	list     []fileUser
	modified time.Time // of the file when it was read
}

// sealedUsers returns the file of the users. It is private, because the directory may be open to others.
func sealedUsers(path string) statefile.Sealed {
	return statefile.Sealed{FS: vfs.PrivateFiles, Path: path, Editable: true}
}

// ReadUsers returns the users in the file at path, or in its backup.
func ReadUsers(path string) (list []fileUser, err error) {
	_, err = sealedUsers(path).Read(func(data []byte) error {
		list = nil
		return json.Unmarshal(data, &list)
	})
	return list, err
}

// Scrub verifies the file of the users, and replaces a damaged copy.
func (u *Users) Scrub() statefile.Finding {
	f := u.Local
	f.mu.Lock()
	defer f.mu.Unlock()
	return sealedUsers(f.Path).Scrub(func() error {
		_ = f.reloadLocked() // If both copies are damaged, the users that were read before are still valid.
		return f.writeLocked(f.list)
	})
}

// ResetPassword sets a generated password for a user of the console with a directory and returns it. A user that does not exist
// is created with the role admin. A running console uses the new password immediately, or refuses it: see AwaitReset.
func ResetPassword(dir, name string) (string, error) {
	f := &LocalUsers{Path: filepath.Join(dir, UsersFile)}
	if _, err := os.Stat(f.Path); err != nil {
		return "", fmt.Errorf("no console has run with this data directory: %w", err)
	}
	return f.Generate(name, true)
}

// AwaitReset waits until a running console has accepted the password of ResetPassword, or until ctx ends. The error is the reason for
// which the console has refused the password.
func AwaitReset(ctx context.Context, dir, name string) (accepted bool, err error) {
	for {
		list, _ := ReadUsers(filepath.Join(dir, UsersFile))
		if i := slices.IndexFunc(list, func(x fileUser) bool { return x.Name == name && x.Moved }); i >= 0 {
			if why := list[i].Refused; why != "" {
				return false, errors.New(why)
			}
			return true, nil
		}
		if !sleep.For(ctx, 50*time.Millisecond) {
			return false, nil
		}
	}
}

// Generate adds a user with a generated password, which it returns.
func (f *LocalUsers) Generate(name string, reset bool) (password string, err error) {
	return f.generate(name, fileUser{Reset: reset})
}

// printed returns the password of the first start, if a log may have it.
func (f *LocalUsers) printed() (fileUser, bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, x := range f.list {
		if x.Name == auth.FirstUser && x.Rounds == GeneratedRounds && !x.Reset && !x.Private {
			return x, true
		}
	}
	return fileUser{}, false
}

// generate is Generate for an entry that lacks only its User.
func (f *LocalUsers) generate(name string, entry fileUser) (password string, err error) {
	password = newPassword()
	u, err := WithPassword(name, password, GeneratedRounds)
	if err != nil {
		return "", err
	}
	u.Role = Manager
	return password, f.change(func(list []fileUser) []fileUser {
		if i := slices.IndexFunc(list, func(x fileUser) bool { return x.Name == name }); i >= 0 {
			u.Role, list = list[i].Role, slices.Delete(list, i, i+1)
		}
		entry.User = u
		list = append(list, entry)
		slices.SortFunc(list, func(a, b fileUser) int { return cmp.Compare(a.Name, b.Name) }) // earlier releases search by name
		return list
	})
}

// reloadLocked reads the file if it has changed.
func (f *LocalUsers) reloadLocked() error {
	info, err := os.Stat(f.Path)
	if err != nil || info.ModTime().Equal(f.modified) {
		return err
	}
	list, err := ReadUsers(f.Path)
	if err != nil {
		return fmt.Errorf("read the users of the console: %w; the next start creates a new file after you have removed this one", err)
	}
	f.list, f.modified = list, info.ModTime()
	return nil
}

// pending returns the users that are not in the metadata yet. With an unreadable file, those that were read before stay valid.
func (f *LocalUsers) pending() ([]fileUser, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	err := f.reloadLocked()
	return slices.DeleteFunc(slices.Clone(f.list), func(x fileUser) bool { return x.Moved }), err
}

// moved notes that a user is in the metadata, or was refused.
func (f *LocalUsers) moved(u fileUser) error {
	return f.change(func(list []fileUser) []fileUser {
		for i := range list {
			if x := &list[i]; x.Name == u.Name && slices.Equal(x.Salt, u.Salt) {
				if x.Moved, x.Refused = true, u.Refused; x.Refused != "" {
					x.Hash = nil // earlier releases would accept the password
				}
			}
		}
		return list
	})
}

// change replaces the users in the file.
func (f *LocalUsers) change(change func([]fileUser) []fileUser) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.modified = time.Time{} // two changes may have the same time
	if err := f.reloadLocked(); err != nil && !errors.Is(err, os.ErrNotExist) {
		return err
	}
	return f.writeLocked(change(slices.Clone(f.list)))
}

// writeLocked replaces the file.
func (f *LocalUsers) writeLocked(list []fileUser) error {
	data, err := json.MarshalIndent(list, "", "  ")
	if err == nil {
		err = sealedUsers(f.Path).Write(data)
	}
	f.modified = time.Time{}
	return err
}
