// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package provenance tells the copy of a store from its original. Both have the same ids and refer to the same
// archives, so a copy would otherwise delete tiered objects and backups that the original needs.
//
// A store records the inode and the creation time of its directory. Renaming keeps them, and copying does not. A store
// that finds itself in another directory takes a token, with which it marks what it writes to an archive. It deletes
// only what has that mark. A store that has moved to another disk looks like a copy. It loses nothing by that, but
// frees no old objects until an operator declares it the original.
//
// A disk snapshot has the same inode, so a store also records the address of its broker. At another address, it may be a
// snapshot or the original. It is then unconfirmed: it takes a token, and deletes nothing until an operator has decided.
package provenance

import (
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"slices"

	"github.com/goddard-mq/goddard/internal/disk/statefile"
	"github.com/goddard-mq/goddard/internal/disk/vfs"
)

// FileName is the name of the Record in the directory of a store.
const FileName = "provenance.json"

// Record says as whom a store writes to archives. The zero value is that of an original.
type Record struct {
	Location Location `json:"location"`
	// Token marks what the store writes. It is "" for a store that was never copied.
	Token string `json:"token,omitempty"`
	// Ancestors has the tokens of the stores from which this one was copied, the oldest first.
	Ancestors []string `json:"ancestors,omitempty"`
	// Former has the tokens that the store used before it was declared the original.
	Former []string `json:"former,omitempty"`
	// Blank is true for a store that began empty, until it becomes a master or copies one. See Keeper.Restore.
	Blank bool `json:"blank,omitempty"`
	// Address is where the store was last served. It is zero after a declaration, which holds for the next address.
	Address Address `json:"address,omitzero"`
	// Unconfirmed is true if the address has changed since the store was last known to be an original or a copy.
	Unconfirmed bool `json:"unconfirmed,omitempty"`
}

// Address is the place of a running store.
type Address struct {
	Host string `json:"host"`
	Port int32  `json:"port"`
	Path string `json:"path"`
}

// mayRunBeside reports whether two brokers can have the addresses at the same time. On one host, they need different
// ports and different directories.
func (a Address) mayRunBeside(other Address) bool {
	return a.Host != other.Host || (a.Port != other.Port && a.Path != other.Path)
}

// Location identifies a directory. A field is 0 if the file system does not provide it.
type Location struct {
	Inode   uint64 `json:"inode"`
	Created int64  `json:"created"` // In nanoseconds since 1970.
}

func (l Location) differs(other Location) bool {
	return l.Inode != other.Inode || (l.Created != 0 && other.Created != 0 && l.Created != other.Created)
}

// IsCopy reports whether the store is a copy, or may be one.
func (r Record) IsCopy() bool { return r.Token != "" }

// Owns reports whether the store may delete what was written with a token.
func (r Record) Owns(token string) bool {
	return !r.Unconfirmed && (token == r.Token || slices.Contains(r.Former, token))
}

// Mark returns an id that differs between the store and its copies. An empty id stays empty. A change of address keeps
// the ids, so that the backups of a server that has only moved remain those of one cluster.
func (r Record) Mark(id string) string {
	token := r.Token
	if r.Unconfirmed && len(r.Ancestors) > 0 {
		token = r.Ancestors[len(r.Ancestors)-1]
	}
	if id == "" || token == "" {
		return id
	}
	return "copy-" + token + "-" + id
}

// at returns the Record of the store when it is served at an address. All replicas of a group get the same token from a
// change of address, so each can delete the uploads of the others once it is declared the original.
func (r Record) at(a Address) Record {
	if here := r.Location; r.Address != (Address{}) && r.Address.mayRunBeside(a) && !r.Unconfirmed && !r.Blank {
		r = r.copied(Location{}, fmt.Sprint(r.Former))
		r.Location = here
		r.Unconfirmed = true
	}
	r.Address = a
	return r
}

// copied returns the Record of a copy. Without salt the token is always the same, even if a full disk cannot save it.
func (r Record) copied(to Location, salt string) Record {
	sum := sha256.Sum256(fmt.Append(nil, r.Token, to, salt))
	return Record{
		Location:  to,
		Token:     hex.EncodeToString(sum[:8]),
		Ancestors: slices.Concat(r.Ancestors, r.Former, []string{r.Token}),
	}
}

func file(fsys vfs.FS, root string) statefile.Sealed {
	return statefile.Sealed{FS: fsys, Path: filepath.Join(root, FileName)}
}

// read returns the Record that applies now, and whether the file has it. An unreadable file counts as a copy's.
func read(fsys vfs.FS, root string) (r Record, saved bool) {
	here := locate(fsys, root)
	_, err := file(fsys, root).Read(func(content []byte) error {
		r = Record{}
		return json.Unmarshal(content, &r)
	})
	switch {
	case errors.Is(err, fs.ErrNotExist) && !statefile.IsDamage(err):
		return Record{Location: here}, false
	case err != nil:
		return Record{}.copied(here, ""), false
	case r.Location.differs(here):
		return r.copied(here, ""), false
	}
	return r, true
}

func (r Record) save(fsys vfs.FS, root string) error {
	content, err := json.Marshal(r)
	if err != nil {
		return err
	}
	return file(fsys, root).Write(content)
}

// Open returns the Record of the store in root, and saves or repairs its file. The caller must hold the store's lock.
// The Record is valid even after an error.
func Open(fsys vfs.FS, root string) (Record, error) {
	r, saved := read(fsys, root)
	if r.Location == (Location{}) {
		return r, nil
	}
	if saved {
		return r, file(fsys, root).Scrub(func() error { return r.save(fsys, root) }).Err
	}
	return r, r.save(fsys, root)
}

// DeclareCopy gives the store in root a new token. The caller must hold the store's lock.
func DeclareCopy(fsys vfs.FS, root string) error {
	r, _ := read(fsys, root)
	return r.copied(r.Location, rand.Text()).save(fsys, root)
}

// DeclareOriginal lets the store in root replace all stores from which it was copied. The caller must hold its lock.
func DeclareOriginal(fsys vfs.FS, root string) error {
	r, _ := read(fsys, root)
	former := slices.Concat(r.Ancestors, r.Former, []string{r.Token})
	former = slices.DeleteFunc(former, func(token string) bool { return token == "" })
	return Record{Location: r.Location, Former: former}.save(fsys, root)
}
