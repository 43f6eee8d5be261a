// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package console

import (
	"cmp"
	"context"
	"crypto/pbkdf2"
	"crypto/rand"
	"crypto/sha256"
	"crypto/subtle"
	"errors"
	"log/slog"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"sync"
	"time"

	"github.com/goddard-mq/goddard/internal/access/auth"
	"github.com/goddard-mq/goddard/internal/cluster/metadata"
	"github.com/goddard-mq/goddard/internal/console/sso"
	"github.com/goddard-mq/goddard/internal/observe/faultlog"
)

// role is an auth.Role. Each role includes the ones before it.
type role string

const (
	viewer   = role(auth.Viewer)   // sees everything but the users and the audit log
	operator = role(auth.Operator) // sends messages, resends dead letters, resets offsets, creates and changes topics and groups
	manager  = role(auth.Admin)    // deletes topics and groups, changes brokers and users
)

// may reports whether a user with the role r may do what needs the other.
func (r role) may(needs role) bool { return auth.Role(r).Includes(auth.Role(needs)) }

// user is a user of the console with one of its passwords.
type user struct {
	Name    string    `json:"name"`
	Role    role      `json:"role"`
	Salt    []byte    `json:"salt"`
	Hash    []byte    `json:"hash"` // PBKDF2 with SHA-256
	Rounds  int       `json:"rounds"`
	Changed time.Time `json:"changed"` // identifies the password; sessions end with it

	byKey bool // authenticated by a secret key, see callerOf; only Name is set
	// namespace is the one to which the user is confined, or "". Role then applies only within that namespace.
	namespace string
	// person is set for a user of single sign-on. Of the other fields, only Name, Role and namespace are set then.
	person *sso.Person
}

func (u *user) password() auth.Password {
	return auth.Password{User: u.Name, Salt: u.Salt, Hash: u.Hash, Rounds: u.Rounds, Changed: u.Changed}
}

// users are the users of the cluster that have a role and a password.
type users struct {
	fixed     func() error // see Config.UsersFixed
	directory *auth.Directory
	own       *metadata.Store // that the console has opened; nil: none
	local     *localUsers
	log       *slog.Logger
	rounds    int           // of PBKDF2, for passwords that users choose
	hashes    chan struct{} // limits concurrent computations of hashes

	changing sync.Mutex // held during a change
}

const (
	minPassword = 10

	// PBKDF2 is slow on purpose, so that short passwords cannot be guessed from the file. Generated passwords have 80 random
	// bits and need no such protection; the first start must not wait for it.
	defaultRounds   = 600_000
	generatedRounds = 1000
)

// openUsers reads the users. At the first start in a directory, it gives the first user a generated password and returns it.
func openUsers(cfg *Config) (u *users, password string, err error) {
	u = &users{
		directory: cfg.Users, local: &localUsers{path: filepath.Join(cfg.Dir, usersFile)}, log: cmp.Or(cfg.Logger, slog.New(slog.DiscardHandler)),
		rounds: cmp.Or(cfg.passwordRounds, defaultRounds), hashes: make(chan struct{}, 2), fixed: cfg.UsersFixed,
	}
	if _, err = u.local.pending(); errors.Is(err, os.ErrNotExist) {
		password, err = u.local.generate(auth.FirstUser, false)
	}
	if err == nil && u.directory == nil {
		if u.own, err = metadata.Open(metadata.Options{Dir: filepath.Join(cfg.Dir, "metadata"), Logger: cfg.Logger}); err == nil {
			u.directory = auth.NewDirectory(auth.DirectoryConfig{Store: u.own})
		}
	}
	return u, password, err
}

func (u *users) close() error {
	if u.own == nil {
		return nil
	}
	return u.own.Close()
}

// run moves the users of the file to the metadata, until ctx ends.
func (u *users) run(ctx context.Context, log *slog.Logger) {
	var failed faultlog.Fault
	for {
		u.changing.Lock()
		err := u.moveLocked(ctx)
		u.changing.Unlock()
		if err != nil && ctx.Err() == nil {
			failed.FailedBecause(log, slog.LevelWarn, "new passwords of this console do not work at other servers yet, retrying", err)
		}
		select {
		case <-ctx.Done():
			return
		case <-time.After(time.Second):
		}
	}
}

func (u *users) moveLocked(ctx context.Context) error {
	pending, _ := u.local.pending()
	for _, x := range pending {
		var err error
		if p := x.password(); x.Reset {
			if err = u.directory.ResetPassword(ctx, p, auth.Role(x.Role)); errors.Is(err, auth.ErrInvalid) {
				u.log.Warn("the password of 'goddard console password' is not used", "reason", err)
				x.Refused, err = err.Error(), nil
			}
		} else {
			p.Limit = auth.Role(x.Role)
			err = u.directory.AddPassword(ctx, p)
		}
		if err == nil {
			err = u.local.moved(x)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// newPassword returns 16 characters, in groups of four, that are not mistaken for each other.
func newPassword() string {
	const letters = "abcdefghijkmnpqrstuvwxyz23456789"
	random := make([]byte, 16)
	_, _ = rand.Read(random) // never fails
	var text []byte
	for i, b := range random {
		if i > 0 && i%4 == 0 {
			text = append(text, '-')
		}
		text = append(text, letters[b%32])
	}
	return string(text)
}

var userName = regexp.MustCompile(`^[A-Za-z0-9._@-]{1,64}$`)

// withPassword returns a user without a role.
func withPassword(name, password string, rounds int) (u user, err error) {
	switch {
	case !userName.MatchString(name):
		return u, invalid("a user name has 1 to 64 letters, digits or characters of . _ @ -")
	case password == "":
		return u, invalid("a new user needs a password")
	case len(password) < minPassword:
		return u, invalid("a password needs at least %d characters", minPassword)
	}
	u = user{Name: name, Salt: make([]byte, 16), Rounds: rounds, Changed: time.Now()}
	_, _ = rand.Read(u.Salt)
	u.Hash, err = hashOf(password, u.Salt, rounds)
	return u, err
}

// logins returns a user with each of its passwords, or all users for "". A user has several passwords if it existed on several servers.
// The result includes disabled users only if asked for.
func (u *users) logins(name string, disabled bool) (list []user) {
	pending, _ := u.local.pending() // before the metadata, to which they may be moving
	pending = u.usable(slices.DeleteFunc(pending, func(x fileUser) bool { return name != "" && x.Name != name }))
	for _, p := range u.directory.Passwords(name) {
		stored, found := u.directory.Find(p.User)
		confined, roleThere := stored.Confinement()
		stored.Role = cmp.Or(stored.Role, roleThere)
		replaced := slices.ContainsFunc(pending, func(x fileUser) bool { return x.Name == p.User && (x.Reset || slices.Equal(x.Salt, p.Salt)) })
		if !found || replaced || stored.Role == auth.NoRole || stored.Disabled && !disabled {
			continue
		}
		if p.Limit != auth.NoRole && stored.Role.Includes(p.Limit) {
			stored.Role = p.Limit
		}
		list = append(list, user{Name: p.User, Role: role(stored.Role), Salt: p.Salt, Hash: p.Hash, Rounds: p.Rounds, Changed: p.Changed, namespace: confined})
	}
	for _, x := range pending {
		list = append(list, x.user)
	}
	return list
}

// usable returns the pending users with the roles that they will have in the metadata, and without those that it will refuse.
func (u *users) usable(pending []fileUser) (list []fileUser) {
	for _, x := range pending {
		if x.Reset {
			r, err := u.directory.RoleAfterReset(x.Name, auth.Role(x.Role))
			if err != nil {
				continue
			}
			x.Role = role(r)
		}
		stored, _ := u.directory.Find(x.Name)
		if confined, roleThere := stored.Confinement(); confined != "" {
			x.namespace = confined
			if x.Reset || x.Role.may(role(roleThere)) {
				x.Role = role(roleThere)
			}
		}
		if x.Role != "" {
			list = append(list, x)
		}
	}
	return list
}

// all returns the users by name, each with its highest role.
func (u *users) all() []user {
	list := u.logins("", true)
	slices.SortFunc(list, func(a, b user) int {
		higher := map[bool]int{true: -1, false: 1}[a.Role.may(b.Role)]
		if a.Role == b.Role {
			higher = b.Changed.Compare(a.Changed)
		}
		return cmp.Or(cmp.Compare(a.Name, b.Name), higher)
	})
	return slices.CompactFunc(list, func(a, b user) bool { return a.Name == b.Name })
}

func (u *users) exists(name string) bool { return name != "" && len(u.logins(name, true)) > 0 }

// find returns a user if it still has the password that was set at a time.
func (u *users) find(name string, changed time.Time) (user, bool) {
	for _, x := range u.logins(name, false) {
		if x.Name == name && x.Changed.Equal(changed) {
			return x, true
		}
	}
	return user{}, false
}

// verify returns the user with a name and password.
func (u *users) verify(name, password string) (user, bool) {
	list := slices.DeleteFunc(u.logins(name, false), func(x user) bool { return x.Name != name })
	if len(list) == 0 {
		list = []user{{Salt: make([]byte, 16), Rounds: u.rounds}} // as slow as for a user that exists
	}
	u.hashes <- struct{}{}
	defer func() { <-u.hashes }()
	for _, x := range list {
		if hash, err := hashOf(password, x.Salt, x.Rounds); err == nil && subtle.ConstantTimeCompare(hash, x.Hash) == 1 {
			return x, true
		}
	}
	return user{}, false
}

func hashOf(password string, salt []byte, rounds int) ([]byte, error) {
	return pbkdf2.Key(sha256.New, password, salt, rounds, sha256.Size)
}

// create creates a user. The name must be new also among the users without a password: their keys would get the role.
func (u *users) create(ctx context.Context, name string, r role, password string) error {
	x, err := withPassword(name, password, u.rounds)
	if err != nil {
		return err
	}
	change := auth.Change{What: "create in the console", Name: name, Audited: true}
	return u.change(ctx, name, true, func() error {
		return u.directory.SetPassword(ctx, change, x.password(), func(stored *auth.User, exists bool) error {
			// A restore without secrets leaves users that have neither a password nor a key.
			if exists && (len(stored.Keys)+len(stored.Entries) > 0 || u.exists(name)) || u.directory.CheckNewLogin(name) != nil {
				return invalid("user %s exists already", name)
			}
			stored.Role = auth.Role(r)
			return nil
		})
	})
}

// set creates or changes a user. The role or the password may be "": they do not change.
func (u *users) set(ctx context.Context, name string, r role, password string) error {
	// The console writes its own entry to the audit log.
	change := auth.Change{What: "change in the console", Name: name, Audited: true}
	setRole := func(stored *auth.User, _ bool) error {
		// A role of the user itself would apply to all namespaces.
		if confined, roleThere := stored.Confinement(); confined != "" {
			if r != "" && auth.Role(r) != roleThere {
				return invalid("user %s is confined to a namespace: change its role with 'goddard user confine'", name)
			}
			return nil
		}
		stored.Role = cmp.Or(auth.Role(r), stored.Role)
		return nil
	}
	if password == "" && u.exists(name) {
		return u.change(ctx, name, r == "" || r == manager, func() error { return u.directory.Update(ctx, change, setRole) })
	}
	x, err := withPassword(name, password, u.rounds)
	if err != nil {
		return err
	}
	if !u.exists(name) && u.directory.CheckNewLogin(name) != nil {
		return invalid("user %s exists already", name)
	}
	return u.change(ctx, name, r == "" || r == manager, func() error { return u.directory.SetPassword(ctx, change, x.password(), setRole) })
}

// setOwn replaces the passwords of a user who is logged in. One whose password gives a lower role than others must not replace these.
func (u *users) setOwn(ctx context.Context, x user, password string) error {
	if stored, _ := u.directory.Find(x.Name); !x.Role.may(role(stored.Role)) {
		return refused(http.StatusForbidden, "this needs the role %s; user %s has the role %s", stored.Role, x.Name, x.Role)
	}
	return u.set(ctx, x.Name, "", password)
}

// remove removes a user, with its keys and entries.
func (u *users) remove(ctx context.Context, name string) error {
	if !u.exists(name) {
		return missing("there is no user %s", name)
	}
	return u.change(ctx, name, false, func() error {
		return u.directory.Delete(ctx, auth.Change{What: "delete in the console", Name: name, Audited: true})
	})
}

// change changes a user, unless nobody could manage the users afterwards. keeps is whether the user does not lose the role admin.
func (u *users) change(ctx context.Context, name string, keeps bool, change func() error) error {
	if u.fixed != nil {
		if err := u.fixed(); err != nil {
			return err
		}
	}
	u.changing.Lock()
	defer u.changing.Unlock()
	if !keeps && !slices.ContainsFunc(u.logins("", false), func(x user) bool { return x.Name != name && x.Role == manager && x.namespace == "" }) {
		return invalid("at least one user must have the role admin")
	}
	err := u.moveLocked(ctx)
	if err == nil {
		err = change()
	}
	switch {
	case errors.Is(err, auth.ErrInvalid):
		return invalid("%v", err)
	case errors.Is(err, metadata.ErrUnavailable):
		return refused(http.StatusServiceUnavailable, "%v", err)
	}
	return err
}
