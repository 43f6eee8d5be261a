// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package account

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
	"unicode/utf8"

	"github.com/goddard-mq/goddard/internal/access/auth"
	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/cluster/metadata"
	"github.com/goddard-mq/goddard/internal/console/apierror"
	"github.com/goddard-mq/goddard/internal/console/sso"
	"github.com/goddard-mq/goddard/internal/observe/faultlog"
	"github.com/goddard-mq/goddard/internal/sleep"
)

// Role is an auth.Role. Each role includes the ones before it.
type Role string

const (
	Viewer   = Role(auth.Viewer)   // sees everything but the users and the audit log
	Operator = Role(auth.Operator) // sends messages, resends dead letters, resets offsets, creates and changes topics and groups
	Manager  = Role(auth.Admin)    // deletes topics and groups, changes brokers and users
)

// May reports whether a user with the role r may do what needs the other.
func (r Role) May(needs Role) bool { return auth.Role(r).Includes(auth.Role(needs)) }

// User is a user of the console with one of its passwords.
type User struct {
	Name    string    `json:"name"`
	Role    Role      `json:"role"`
	Salt    []byte    `json:"salt"`
	Hash    []byte    `json:"hash"` // PBKDF2 with SHA-256
	Rounds  int       `json:"rounds"`
	Changed time.Time `json:"changed"` // identifies the password; sessions end with it

	Disabled bool   `json:"-"` // locked out
	ByKey    bool   `json:"-"` // authenticated by a secret key, see callerOf; only Name and KeyID are set
	KeyID    string `json:"-"` // identifies that key, see auth.Caller
	// Namespace is the one to which the user is confined, or "". Role then applies only within that namespace.
	Namespace string `json:"-"`
	// Person is set for a user of single sign-on. Of the other fields, only Name, Role and Namespace are set then.
	Person *sso.Person `json:"-"`
}

func (u *User) password() auth.Password {
	return auth.Password{User: u.Name, Salt: u.Salt, Hash: u.Hash, Rounds: u.Rounds, Changed: u.Changed}
}

// Users are the users of the cluster that have a role and a password.
type Users struct {
	fixed     func() error // see Config.Fixed
	Directory *auth.Directory
	own       *metadata.Store // that the console has opened; nil: none
	Local     *LocalUsers
	log       *slog.Logger
	Rounds    int           // of PBKDF2, for passwords that users choose
	hashes    chan struct{} // limits concurrent computations of hashes

	changing sync.Mutex // held during a change
}

const (
	minPassword = 10

	// PBKDF2 is slow on purpose, so that short passwords cannot be guessed from the file. Generated passwords have 80 random
	// bits and need no such protection; the first start must not wait for it.
	defaultRounds   = 600_000
	GeneratedRounds = 1000
)

// Config is the configuration of Open.
type Config struct {
	Dir    string          // the directory of the console
	Users  *auth.Directory // those of the cluster; if it is nil, the console has its own in Dir
	Fixed  func() error    // if set, returns why Users must not be changed now, or nil
	Logger *slog.Logger    // nil discards the log
	Rounds int             // of PBKDF2; 0 means defaultRounds
	// AccessBegins is true if the server has access control, and its last start has enforced none.
	AccessBegins bool
}

// Open reads the users. At the first start in a directory, it gives the first user a generated password and returns it.
// When access control begins, it replaces that password, because a server without access control prints it to its log.
func Open(cfg *Config) (u *Users, password string, err error) {
	u = &Users{
		Directory: cfg.Users, Local: &LocalUsers{Path: filepath.Join(cfg.Dir, UsersFile)}, log: cmp.Or(cfg.Logger, slog.New(slog.DiscardHandler)),
		Rounds: cmp.Or(cfg.Rounds, defaultRounds), hashes: make(chan struct{}, 2), fixed: cfg.Fixed,
	}
	if _, err = u.Local.pending(); errors.Is(err, os.ErrNotExist) {
		password, err = u.Local.generate(auth.FirstUser, fileUser{Private: cfg.AccessBegins})
	} else if err == nil && cfg.AccessBegins {
		password, err = u.replaceFirstPassword()
	}
	if err == nil && u.Directory == nil {
		if u.own, err = metadata.Open(metadata.Options{Dir: filepath.Join(cfg.Dir, "metadata"), Logger: cfg.Logger}); err == nil {
			u.Directory = auth.NewDirectory(auth.DirectoryConfig{Store: u.own})
		}
	}
	return u, password, err
}

// replaceFirstPassword returns the successor of the password of a first start without access control. It returns "" if
// that password no longer works.
func (u *Users) replaceFirstPassword() (string, error) {
	first, found := u.Local.printed()
	isFirst := func(p auth.Password) bool { return slices.Equal(p.Salt, first.Salt) }
	switch {
	case found && slices.ContainsFunc(u.Directory.Passwords(first.Name), isFirst):
		return u.Local.generate(first.Name, fileUser{Private: true, Replaces: first.Salt})
	case found && !first.Moved:
		return u.Local.generate(first.Name, fileUser{Private: true})
	}
	return "", nil
}

func (u *Users) Close() error {
	if u.own == nil {
		return nil
	}
	return u.own.Close()
}

// Run moves the users of the file to the metadata, until ctx ends.
func (u *Users) Run(ctx context.Context, log *slog.Logger) {
	var failed faultlog.Fault
	for {
		u.changing.Lock()
		err := u.MoveLocked(ctx)
		u.changing.Unlock()
		if err != nil && ctx.Err() == nil {
			failed.FailedBecause(log, slog.LevelWarn, "new passwords of this console do not work at other servers yet, retrying", err)
		}
		if !sleep.Beat(ctx, time.Second) {
			return
		}
	}
}

func (u *Users) MoveLocked(ctx context.Context) error {
	pending, _ := u.Local.pending()
	for _, x := range pending {
		var err error
		if p := x.password(); x.Reset {
			if err = u.Directory.ResetPassword(ctx, p, auth.Role(x.Role)); errors.Is(err, auth.ErrInvalid) {
				u.log.Warn("the password of 'goddard console password' is not used", "reason", err)
				x.Refused, err = err.Error(), nil
			}
		} else if x.Replaces != nil {
			err = u.Directory.ReplacePassword(ctx, x.Replaces, p)
		} else {
			p.Limit = auth.Role(x.Role)
			err = u.Directory.AddPassword(ctx, p)
		}
		if err == nil {
			err = u.Local.moved(x)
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

// ValidName reports whether a user with this name can have a password.
func ValidName(name string) bool { return userName.MatchString(name) }

// WithPassword returns a user without a role.
func WithPassword(name, password string, rounds int) (u User, err error) {
	switch {
	case !ValidName(name):
		return u, apierror.Invalid("a user name has 1 to 64 letters, digits or characters of . _ @ -")
	case password == "":
		return u, apierror.Invalid("a new user needs a password")
	case utf8.RuneCountInString(password) < minPassword:
		return u, apierror.Invalid("a password needs at least %d characters", minPassword)
	}
	u = User{Name: name, Salt: make([]byte, 16), Rounds: rounds, Changed: time.Now()}
	_, _ = rand.Read(u.Salt)
	u.Hash, err = hashOf(password, u.Salt, rounds)
	return u, err
}

// logins returns a user with each of its passwords, or all users for "". A user has several passwords if it existed on several servers.
// The result includes disabled users only if asked for.
func (u *Users) logins(name string, disabled bool) (list []User) {
	pending, _ := u.Local.pending() // before the metadata, to which they may be moving
	pending = u.usable(slices.DeleteFunc(pending, func(x fileUser) bool { return name != "" && x.Name != name }))
	for _, p := range u.Directory.Passwords(name) {
		stored, found := u.Directory.Find(p.User)
		confined, roleThere := stored.Confinement()
		stored.Role = cmp.Or(stored.Role, roleThere)
		replaced := slices.ContainsFunc(pending, func(x fileUser) bool { return x.Name == p.User && (x.Reset || x.adds(p.Salt)) })
		if !found || replaced || stored.Role == auth.NoRole || stored.Disabled && !disabled {
			continue
		}
		if i := slices.IndexFunc(pending, func(x fileUser) bool { return x.Name == p.User && slices.Equal(x.Replaces, p.Salt) }); i >= 0 {
			p.Salt, p.Hash, p.Changed = pending[i].Salt, pending[i].Hash, pending[i].Changed
		}
		if p.Limit != auth.NoRole && stored.Role.Includes(p.Limit) {
			stored.Role = p.Limit
		}
		list = append(list, User{
			Name: p.User, Role: Role(stored.Role), Disabled: stored.Disabled, Namespace: confined,
			Salt: p.Salt, Hash: p.Hash, Rounds: p.Rounds, Changed: p.Changed,
		})
	}
	for _, x := range pending {
		if x.Replaces == nil {
			list = append(list, x.User)
		}
	}
	return list
}

// usable returns the pending users with the roles that they will have in the metadata, and without those that it will refuse.
func (u *Users) usable(pending []fileUser) (list []fileUser) {
	for _, x := range pending {
		if x.Reset {
			r, err := u.Directory.RoleAfterReset(x.Name, auth.Role(x.Role))
			if err != nil {
				continue
			}
			x.Role = Role(r)
		}
		stored, _ := u.Directory.Find(x.Name)
		if confined, roleThere := stored.Confinement(); confined != "" {
			x.Namespace = confined
			if x.Reset || x.Role.May(Role(roleThere)) {
				x.Role = Role(roleThere)
			}
		}
		if x.Role != "" {
			list = append(list, x)
		}
	}
	return list
}

// All returns the users by name, each with its highest role.
func (u *Users) All() []User {
	list := u.logins("", true)
	slices.SortFunc(list, func(a, b User) int {
		higher := map[bool]int{true: -1, false: 1}[a.Role.May(b.Role)]
		if a.Role == b.Role {
			higher = b.Changed.Compare(a.Changed)
		}
		return cmp.Or(cmp.Compare(a.Name, b.Name), higher)
	})
	return slices.CompactFunc(list, func(a, b User) bool { return a.Name == b.Name })
}

func (u *Users) Exists(name string) bool { return name != "" && len(u.logins(name, true)) > 0 }

// Find returns a user if it still has the password that was set at a time.
func (u *Users) Find(name string, changed time.Time) (User, bool) {
	for _, x := range u.logins(name, false) {
		if x.Name == name && x.Changed.Equal(changed) {
			return x, true
		}
	}
	return User{}, false
}

// Verify returns the user with a name and password, and whether it may log in. A user who is locked out may not.
func (u *Users) Verify(name, password string) (User, bool) {
	list := slices.DeleteFunc(u.logins(name, true), func(x User) bool { return x.Name != name })
	if len(list) == 0 {
		list = []User{{Salt: make([]byte, 16), Rounds: u.Rounds}} // as slow as for a user that exists
	}
	u.hashes <- struct{}{}
	defer func() { <-u.hashes }()
	for _, x := range list {
		if hash, err := hashOf(password, x.Salt, x.Rounds); err == nil && subtle.ConstantTimeCompare(hash, x.Hash) == 1 {
			return x, !x.Disabled
		}
	}
	return User{}, false
}

func hashOf(password string, salt []byte, rounds int) ([]byte, error) {
	return pbkdf2.Key(sha256.New, password, salt, rounds, sha256.Size)
}

// Create creates a user. The name must be new also among the users without a password: their keys would get the role.
func (u *Users) Create(ctx context.Context, name string, r Role, password string) error {
	x, err := WithPassword(name, password, u.Rounds)
	if err != nil {
		return err
	}
	change := auth.Change{What: "create in the console", Name: name, Audited: true}
	return u.change(ctx, name, true, func() error {
		return u.Directory.SetPassword(ctx, change, x.password(), func(stored *auth.User, exists bool) error {
			// A restore without secrets leaves users that have neither a password nor a key.
			if exists && (len(stored.Keys)+len(stored.Entries) > 0 || u.Exists(name)) || u.Directory.CheckNewLogin(name) != nil {
				return apierror.Invalid("user %s exists already", name)
			}
			stored.Role = auth.Role(r)
			return nil
		})
	})
}

// Set creates or changes a user. The role or the password may be "": they do not change.
func (u *Users) Set(ctx context.Context, name string, r Role, password string) error {
	// The console writes its own entry to the audit log.
	change := auth.Change{What: "change in the console", Name: name, Audited: true}
	setRole := func(stored *auth.User, _ bool) error {
		// A role of the user itself would apply to all namespaces.
		if confined, roleThere := stored.Confinement(); confined != "" {
			if r != "" && auth.Role(r) != roleThere {
				return apierror.Invalid("user %s is confined to a namespace: change its role with 'goddard user confine'", name)
			}
			return nil
		}
		stored.Role = cmp.Or(auth.Role(r), stored.Role)
		return nil
	}
	if password == "" && u.Exists(name) {
		return u.change(ctx, name, r == "" || r == Manager, func() error { return u.Directory.Update(ctx, change, setRole) })
	}
	x, err := WithPassword(name, password, u.Rounds)
	if err != nil {
		return err
	}
	if !u.Exists(name) && u.Directory.CheckNewLogin(name) != nil {
		return apierror.Invalid("user %s exists already", name)
	}
	return u.change(ctx, name, r == "" || r == Manager, func() error { return u.Directory.SetPassword(ctx, change, x.password(), setRole) })
}

// SetOwn replaces the passwords of a user who is logged in. One whose password gives a lower role than others must not replace these.
func (u *Users) SetOwn(ctx context.Context, x User, password string) error {
	if stored, _ := u.Directory.Find(x.Name); !x.Role.May(Role(stored.Role)) {
		return apierror.Refused(http.StatusForbidden, "this needs the role %s; user %s has the role %s", stored.Role, x.Name, x.Role)
	}
	return u.Set(ctx, x.Name, "", password)
}

// Remove removes a user, with its keys and entries.
func (u *Users) Remove(ctx context.Context, name string) error {
	if !u.Exists(name) {
		return apierror.Missing("there is no user %s", name)
	}
	return u.change(ctx, name, false, func() error {
		return u.Directory.Delete(ctx, auth.Change{What: "delete in the console", Name: name, Audited: true})
	})
}

// change changes a user, unless nobody could manage the users afterwards. keeps is whether the user does not lose the role admin.
func (u *Users) change(ctx context.Context, name string, keeps bool, change func() error) error {
	if u.fixed != nil {
		if err := u.fixed(); err != nil {
			return err
		}
	}
	u.changing.Lock()
	defer u.changing.Unlock()
	if !keeps && !slices.ContainsFunc(u.logins("", false), func(x User) bool { return x.Name != name && x.Role == Manager && x.Namespace == "" }) {
		return apierror.Invalid("at least one user must have the role admin")
	}
	err := u.MoveLocked(ctx)
	if err == nil {
		err = change()
	}
	switch {
	case errors.Is(err, auth.ErrInvalid):
		return apierror.Invalid("%v", err)
	case errors.Is(err, metadata.ErrUnavailable):
		return apierror.Refused(http.StatusServiceUnavailable, "%v", err)
	}
	return err
}

func UserFor(p sso.Person) User {
	return User{Name: p.Name, Role: Role(p.Role), Namespace: p.Namespace, Person: &p}
}

// SingleSignOn reports whether the identity provider has authenticated the user. The console stores no password for
// such a user.
func (u User) SingleSignOn() bool { return u.Person != nil }

// Attribute adds the user's name to ctx. Requests that are sent with the returned context carry that name, and the
// brokers write it to their audit logs.
func (u User) Attribute(ctx context.Context) context.Context {
	return admin.OnBehalfOf(ctx, u.Name)
}
