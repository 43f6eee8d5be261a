// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package auth

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/netip"
	"reflect"
	"slices"
	"sync/atomic"

	"github.com/goddard-mq/goddard/internal/cluster/metadata"
	"github.com/goddard-mq/goddard/internal/vsync"
)

// Users is the kind of the entries in the cluster's metadata that hold a User. The key is the name.
const Users = metadata.Users

// Change is a change of a user that was made at this server.
type Change struct {
	By   string // the user who has made it; "": a server, or a caller with the cluster key
	Addr netip.AddrPort
	What string // for example "create a user". It contains no secret
	Name string // of the changed user
	// OnBehalfOf is the person for whom the author claims to act, or "". See protocol.OnBehalfOfField.
	OnBehalfOf string
	// Audited is set if the author reports the change itself. OnChange is not called then.
	Audited bool

	// Delegate is the result of Guard.Delegate for the author.
	Delegate *User

	keepConfined bool   // see Command.KeepConfined
	within       string // see Command.Within
	onlyCheck    bool   // see Directory.Check
}

// DirectoryConfig is the configuration of a Directory.
type DirectoryConfig struct {
	Store    *metadata.Store
	Guard    *Guard       // gets the users; nil: access control is off
	Logger   *slog.Logger // nil: nothing is logged
	OnChange func(Change) // may be nil
	// AllowLocalAdmin is true if clients on this machine may manage users while access control is off.
	AllowLocalAdmin bool
}

// Directory reads and changes the users in the cluster's metadata. All methods may be called concurrently.
type Directory struct {
	cfg        DirectoryConfig
	unenforced atomic.Bool // see Notices

	mu       vsync.Mutex       // held while the guard gets the users, so that older ones do not replace newer ones
	changes  *metadata.Watcher // of the users; open as long as the store
	withKeys map[string]bool   // names of the users with keys, while access control is off
}

// NewDirectory returns a directory, and passes its users to the guard.
func NewDirectory(cfg DirectoryConfig) *Directory {
	cfg.Logger = cmp.Or(cfg.Logger, slog.New(slog.DiscardHandler))
	d := &Directory{cfg: cfg, changes: cfg.Store.Watch(Users), withKeys: map[string]bool{}}
	d.refresh()
	return d
}

// Guard returns the guard of the process, or nil if access control is off. d may be nil.
func (d *Directory) Guard() *Guard {
	if d == nil {
		return nil
	}
	return d.cfg.Guard
}

// AllowLocalAdmin returns DirectoryConfig.AllowLocalAdmin. d may be nil.
func (d *Directory) AllowLocalAdmin() bool { return d != nil && d.cfg.AllowLocalAdmin }

const unenforcedNotice = "there are users with keys, but this server runs without access control and serves everybody; --auth turns it on"

// Notices returns a sentence if access control is off although it was on before, or is on at other servers of the cluster.
func (d *Directory) Notices() []string {
	if d.unenforced.Load() {
		return []string{unenforcedNotice}
	}
	return nil
}

// Shared reports whether all servers of the cluster have the same users.
func (d *Directory) Shared() bool { return d.cfg.Store.Shared() }

// Run passes changes that other servers have made to the guard, until ctx ends.
func (d *Directory) Run(ctx context.Context) error {
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-d.changes.C:
			d.refresh()
		}
	}
}

// refresh applies the changes of users since its last call.
func (d *Directory) refresh() {
	d.mu.Lock()
	defer d.mu.Unlock()
	changed := map[string]User{}
	for _, e := range d.changes.Take() {
		changed[e.Key] = userIn(&e)
	}
	if d.cfg.Guard != nil {
		d.cfg.Guard.changeUsers(changed)
		return
	}
	for name, u := range changed {
		if d.withKeys[name] = true; len(u.Keys) == 0 {
			delete(d.withKeys, name)
		}
	}
	if unenforced := len(d.withKeys) > 0; !d.unenforced.Swap(unenforced) && unenforced {
		d.cfg.Logger.Warn(unenforcedNotice)
	}
}

// userIn returns the user of an entry, or the zero User for a deletion.
func userIn(e *metadata.Entry) (u User) {
	if !e.Deleted && (e.Decode(&u) != nil || u.Name != e.Key) { // it would replace the user with that name
		return User{Name: e.Key, Disabled: true}
	}
	return u
}

// List returns the users by name. A user that cannot be decoded is disabled.
func (d *Directory) List() []User {
	var users []User
	for _, e := range d.cfg.Store.List(Users) {
		users = append(users, userIn(&e))
	}
	return users
}

// Find returns a user.
func (d *Directory) Find(name string) (u User, found bool) {
	e, found := d.cfg.Store.Get(Users, name)
	if found && e.Decode(&u) != nil {
		return User{Name: name, Disabled: true}, true
	}
	return u, found
}

// Errors of changes. They are wrapped.
var (
	ErrNoUser  = errors.New("there is no user")
	ErrExists  = errors.New("exists already")
	ErrInvalid = errors.New("invalid change") // the text of such an error does not include this one
)

type invalidError struct{ error }

func (invalidError) Is(target error) bool { return target == ErrInvalid }

// Invalid returns an error that matches ErrInvalid.
func Invalid(format string, args ...any) error { return invalidError{fmt.Errorf(format, args...)} }

// NoUser returns the error for a user that does not exist.
func NoUser(name string) error { return fmt.Errorf("%w %.128s", ErrNoUser, name) }

// Update creates or changes the user c.Name. change gets the stored user, or one that has only the name. It may be called again if another
// change comes first. Update blocks until the change is durable, and this server applies it.
func (d *Directory) Update(ctx context.Context, c Change, change func(u *User, exists bool) error) error {
	if err := d.checkNotInFile(c.Name); err != nil {
		return err
	}
	return d.update(ctx, c, withNameCheck(c, change))
}

// withNameCheck returns change, preceded by a check that applies only to the names of new users.
func withNameCheck(c Change, change func(u *User, exists bool) error) func(u *User, exists bool) error {
	return func(u *User, exists bool) error {
		if !exists && (c.Name == "." || c.Name == "..") { // CheckName accepts these names, because stored and imported users may have them
			return Invalid("invalid user name %q: it cannot be part of a URL of the console", c.Name)
		}
		return change(u, exists)
	}
}

func (d *Directory) update(ctx context.Context, c Change, change func(u *User, exists bool) error) error {
	return d.apply(ctx, c, func(u *User, exists bool) ([]metadata.Op, error) {
		role := u.Role
		if err := change(u, exists); err != nil || u.Role == role {
			return nil, err
		}
		return d.withoutLimits(c.Name), nil
	})
}

// Delete deletes the user c.Name.
func (d *Directory) Delete(ctx context.Context, c Change) error {
	return d.apply(ctx, c, func(u *User, exists bool) ([]metadata.Op, error) {
		if !exists {
			return nil, cmp.Or(d.checkNotInFile(c.Name), NoUser(c.Name))
		}
		*u = User{}
		return d.withoutPasswords(c.Name), nil
	})
}

// errUnchanged ends a change that is not needed.
var errUnchanged = errors.New("nothing to change")

// maxAttempts limits how often a change is repeated because others came first.
const maxAttempts = 20

// apply stores a changed user together with further changes. A user without a name is deleted.
func (d *Directory) apply(ctx context.Context, c Change, change func(u *User, exists bool) ([]metadata.Op, error)) (err error) {
	for range maxAttempts {
		// Whether the user exists must not depend on how far this server is behind.
		if err = d.cfg.Store.Sync(ctx); err != nil {
			break
		}
		var changed bool
		if changed, err = d.attempt(ctx, c, change); errors.Is(err, metadata.ErrConflict) {
			continue
		}
		if d.refresh(); err == nil && changed {
			d.cfg.Logger.Info("user changed", "user", c.Name, "change", c.What, "by", c.By)
			if d.cfg.OnChange != nil && !c.Audited {
				d.cfg.OnChange(c)
			}
		}
		break
	}
	return err
}

func (d *Directory) attempt(ctx context.Context, c Change, change func(u *User, exists bool) ([]metadata.Op, error)) (changed bool, err error) {
	name := c.Name
	before, after, revision := User{Name: name}, User{Name: name}, int64(0)
	e, exists := d.cfg.Store.Get(Users, name)
	if exists {
		if revision = e.Revision; e.Decode(&before) != nil || e.Decode(&after) != nil {
			before, after = User{Name: name, Disabled: true}, User{Name: name, Disabled: true}
		}
	}
	if err := d.checkSubject(c, &before, exists); err != nil {
		return false, err
	}
	ops, err := change(&after, exists)
	if err == nil {
		err = c.checkResult(&after)
	}
	if err == errUnchanged || err == nil && exists && len(ops) == 0 && reflect.DeepEqual(before, after) {
		return false, nil
	}
	if err != nil {
		return false, err
	}
	op := metadata.Delete(Users, name)
	if after.Name != "" {
		if err := cmp.Or(after.check(), after.keepKeysEnded(&before, d.Now())); err != nil {
			return false, invalidError{err}
		}
		op = metadata.Put(Users, name, after)
	}
	if c.onlyCheck {
		return false, nil
	}
	if before.administers() && !after.administers() && !d.hasAdministrator(name) {
		return false, Invalid("%s is the last administrator with a key: give another user the role admin first", name)
	}
	left := endedConfinement(&before, &after)
	if left != "" && c.keepConfined {
		return false, Invalid("%w of user %s to the namespace %s: change its role there with 'goddard user confine', "+
			"and allow only names that begin with %[3]s%%", ErrEndsConfinement, name, left)
	}
	_, err = d.cfg.Store.Change(ctx, append(ops, op.If(revision))...)
	if left != "" && err == nil {
		d.cfg.Logger.Warn("user is no longer confined to its namespace: 'goddard user confine' confines it again",
			"user", name, "namespace", left, "change", c.What, "by", c.By)
	}
	return true, err
}

// checkNotInFile returns an error for a user that a file defines. A change in the metadata would replace it, or have no effect.
func (d *Directory) checkNotInFile(name string) error {
	if g := d.cfg.Guard; g != nil {
		if a := g.rules.Load().accounts.get([]byte(name)); a != nil && a.File != "" {
			return Invalid("user %s is defined in %s: change that file", name, a.File)
		}
	}
	return nil
}

// administers reports whether a user can manage the others with signed requests.
func (u *User) administers() bool { return u.Role == Admin && !u.Disabled && len(u.Keys) > 0 }

// hasAdministrator reports whether a user other than the named one can manage the users, or need not because access control is off. The
// keys with which servers sign do not count.
func (d *Directory) hasAdministrator(except string) bool {
	if d.cfg.Guard == nil {
		return true
	}
	d.refresh()
	return slices.ContainsFunc(d.cfg.Guard.Users(), func(u User) bool {
		return u.Name != except && u.administers() && (u.Name != d.cfg.Guard.cfg.Inner.AccessKey || d.isStored(u.Name))
	})
}

func (d *Directory) isStored(name string) bool {
	_, found := d.cfg.Store.Get(Users, name)
	return found
}

// Visible returns the stored users, and those of files that have another name, by name.
func (d *Directory) Visible() []User {
	users := d.List()
	if g := d.cfg.Guard; g != nil {
		for _, u := range g.Users() {
			if i := slices.IndexFunc(users, func(stored User) bool { return stored.Name == u.Name }); u.File != "" && i >= 0 {
				users[i] = u
			} else if u.File != "" {
				users = append(users, u)
			}
		}
	}
	slices.SortFunc(users, func(a, b User) int { return cmp.Compare(a.Name, b.Name) })
	return users
}

// ReplaceAll makes the users with keys a copy of those of another server.
func (d *Directory) ReplaceAll(ctx context.Context, users []User) error {
	old := map[string]User{}
	for _, u := range d.List() {
		old[u.Name] = u
	}
	var ops []metadata.Op
	for _, u := range users {
		if len(u.Keys) == 0 {
			continue // a user of the console of that server
		}
		if !reflect.DeepEqual(u, old[u.Name]) {
			ops = append(ops, metadata.Put(Users, u.Name, u))
		}
		delete(old, u.Name)
	}
	for name, u := range old {
		if len(u.Keys) > 0 {
			ops = append(append(ops, metadata.Delete(Users, name)), d.withoutPasswords(name)...)
		}
	}
	if len(ops) == 0 {
		return nil
	}
	_, err := d.cfg.Store.Change(ctx, ops...)
	d.refresh()
	return err
}
