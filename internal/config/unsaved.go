// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package config

import "github.com/goddard-mq/goddard/internal/disk/vfs"

// Unsaved has the keys of settings whose change is in effect, but could not be saved. A request that repeats the change must save it, although
// the value stays the same. The zero value is empty. It is not safe for concurrent use.
type Unsaved struct {
	// Sealed makes Save call SaveSealedChanges.
	Sealed bool

	keys map[string]bool
}

// Has reports whether the last change of a setting is not saved.
func (u *Unsaved) Has(key string) bool { return u.keys[key] }

// Save calls SaveChanges, and records its result.
func (u *Unsaved) Save(fsys vfs.FS, path string, changes []KV) error {
	if u.keys == nil {
		u.keys = map[string]bool{}
	}
	var err error
	if u.Sealed {
		err = SaveSealedChanges(fsys, path, changes)
	} else {
		err = SaveChanges(fsys, path, changes)
	}
	for _, kv := range changes {
		u.keys[kv.Key] = err != nil
	}
	return err
}
