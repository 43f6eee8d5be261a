// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package auth

import (
	"crypto/rand"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"

	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Role is a predefined list of entries. They apply if none of the user's own entries does.
type Role string

// The roles. Each includes the ones before it.
const (
	NoRole   Role = ""
	Viewer   Role = "viewer"   // sees state, settings and messages
	Operator Role = "operator" // sends and consumes; creates and changes topics and groups
	Admin    Role = "admin"    // may do everything, whatever the entries say (RocketMQ: Super)
)

// ParseRole returns the role with a name. "none" is NoRole.
func ParseRole(name string) (Role, error) {
	switch r := Role(strings.ToLower(name)); r {
	case NoRole, Viewer, Operator, Admin:
		return r, nil
	case "none":
		return NoRole, nil
	}
	return NoRole, fmt.Errorf("unknown role %.40q: want viewer, operator, admin or none", name)
}

// Entries returns the entries of a role.
func (r Role) Entries() []Entry {
	switch r {
	case Viewer:
		return []Entry{
			{Resource: Every(AnyKind), Actions: Get | List},
			{Resource: Every(Topic), Actions: Sub},
			{Resource: Resource{Topic, protocol.DeadLetterPrefix, true}, Actions: Sub},
			{Resource: Resource{Topic, protocol.RetryPrefix, true}, Actions: Sub},
			{Resource: Resource{Group, protocol.GroupTools, false}, Actions: Sub},
		}
	case Operator:
		return []Entry{
			{Resource: Every(AnyKind), Actions: Get | List},
			{Resource: Every(Topic), Actions: Pub | Sub | Create | Update},
			{Resource: Every(Group), Actions: Sub | Create | Update},
		}
	case Admin:
		return []Entry{{Resource: Every(AnyKind), Actions: All}}
	}
	return nil
}

// Key is a secret key. The server needs the secret itself to verify signatures.
type Key struct {
	Secret  string    `json:"secret,omitempty"`
	Created time.Time `json:"created,omitzero"`
	Expires time.Time `json:"expires,omitzero"` // zero: never
}

// NewSecret returns a secret key with 130 random bits.
func NewSecret() string { return rand.Text() }

// User is who can be authenticated. The name is the access key of RocketMQ's clients.
type User struct {
	Name     string  `json:"name"`
	Role     Role    `json:"role,omitempty"`
	Disabled bool    `json:"disabled,omitempty"`
	Keys     []Key   `json:"keys,omitempty"` // the newest first; the others are being replaced
	Entries  []Entry `json:"entries,omitempty"`
	// CreatedAt lists the brokers that have answered AUTH_CREATE_USER for this user. mqadmin sends the request to each.
	CreatedAt []string `json:"createdAt,omitempty"`
	// Ended has the keyID of the latest keys that have left Keys. Version 1.5 ignores it, and drops it when it changes the user.
	Ended []string `json:"endedSecrets,omitempty"`

	// File is the path of the plain_acl.yml that defines the user; "" for a user in the metadata.
	File string `json:"file,omitempty"`
	// Trusted has the addresses from which the user of a file needs no valid signature (RocketMQ: whiteRemoteAddress).
	Trusted string `json:"trusted,omitempty"`
}

// ServerUser is the name with which a process signs requests to itself. No User can have it.
const ServerUser = "goddard:server"

// Limits of a user.
const (
	maxName    = 128 // bytes
	maxSecret  = 256 // bytes
	maxKeys    = 4
	maxEnded   = 32
	MaxEntries = 500
)

// CheckName returns an error if no user can have this name.
func CheckName(name string) error {
	if name == "" || len(name) > maxName || !isPrintable(name) || strings.ContainsAny(name, " :,/=") {
		return fmt.Errorf("invalid user name %.80q: want 1 to %d bytes without blanks and without : , / =", name, maxName)
	}
	return nil
}

func isPrintable(text string) bool {
	return utf8.ValidString(text) && !strings.ContainsFunc(text, func(r rune) bool { return !unicode.IsPrint(r) })
}

// check returns an error if a user cannot be stored.
func (u *User) check() error {
	if err := CheckName(u.Name); err != nil {
		return err
	}
	switch role, err := ParseRole(string(u.Role)); {
	case err != nil || role != u.Role:
		return fmt.Errorf("unknown role %.40q: want viewer, operator or admin", u.Role)
	case len(u.Keys) > maxKeys:
		return fmt.Errorf("user %s would have more than %d valid keys: end the old keys first", u.Name, maxKeys)
	case len(u.Entries) > MaxEntries:
		return fmt.Errorf("user %s would have more than %d entries: use prefixes such as Topic:orders*", u.Name, MaxEntries)
	}
	for _, k := range u.Keys {
		if k.Secret == "" || len(k.Secret) > maxSecret || !utf8.ValidString(k.Secret) {
			return fmt.Errorf("a secret key is a text of 1 to %d bytes", maxSecret)
		}
	}
	var faults []error
	for _, e := range u.Entries {
		faults = append(faults, e.Check())
	}
	return errors.Join(faults...)
}

// Secret returns the newest secret key, or "".
func (u *User) Secret() string {
	if len(u.Keys) == 0 {
		return ""
	}
	return u.Keys[0].Secret
}

// WithoutSecrets returns a copy whose keys have only their times.
func (u User) WithoutSecrets() User {
	u.Keys, u.CreatedAt, u.Ended = slices.Clone(u.Keys), nil, nil
	for i := range u.Keys {
		u.Keys[i].Secret = ""
	}
	return u
}

// SetSecret makes a secret the newest key. The other keys stay valid for grace at most.
func (u *User) SetSecret(secret string, now time.Time, grace time.Duration) {
	keys, end := []Key{{Secret: secret, Created: now}}, now.Add(grace)
	for _, k := range u.Keys {
		if k.Expires.IsZero() || k.Expires.After(end) {
			k.Expires = end
		}
		if k.Secret == secret {
			keys[0].Created = k.Created
		} else if k.Expires.After(now) {
			keys = append(keys, k)
		}
	}
	u.Keys = keys
}

// keepKeysEnded adds the keys that a change has removed to u.Ended. It returns an error if the change brings an ended key back,
// because that key may have leaked.
func (u *User) keepKeysEnded(before *User, now time.Time) error {
	revives := slices.Contains(before.Ended, keyID(u.Secret()))
	for _, old := range before.Keys {
		revives = revives || (old.Secret == u.Secret() && !old.Expires.IsZero() && !old.Expires.After(now))
		if !slices.ContainsFunc(u.Keys, func(k Key) bool { return k.Secret == old.Secret }) {
			u.Ended = append(u.Ended, keyID(old.Secret))
		}
	}
	u.Ended = u.Ended[max(0, len(u.Ended)-maxEnded):]
	if revives && u.Secret() != before.Secret() {
		return Invalid("a rotation has ended this secret key of user %s, so it cannot be used again: use the key that the "+
			"rotation has printed, or a new one from 'goddard key create'", u.Name)
	}
	return nil
}

// Grant adds the actions of an entry to the entry that differs only in its actions, or else adds the entry. The opposite entry loses them.
func (u *User) Grant(e Entry) {
	added := false
	for i := range u.Entries {
		switch old := &u.Entries[i]; {
		case old.Resource != e.Resource || old.Default != e.Default || !slices.Equal(old.Sources, e.Sources):
		case old.Deny == e.Deny:
			old.Actions, added = old.Actions|e.Actions, true
		default:
			old.Actions &^= e.Actions
		}
	}
	if u.dropEmpty(); !added {
		u.Entries = append(u.Entries, e)
	}
}

// Revoke removes the actions of an entry from the entries that it overlaps.
func (u *User) Revoke(e Entry) {
	for i := range u.Entries {
		if old := &u.Entries[i]; e.Overlaps(*old) {
			old.Actions &^= e.Actions
		}
	}
	u.dropEmpty()
}

// Remove is Revoke for only those entries that have the same addresses as e.
func (u *User) Remove(e Entry) {
	for i := range u.Entries {
		if old := &u.Entries[i]; e.Overlaps(*old) && slices.Equal(old.Sources, e.Sources) {
			old.Actions &^= e.Actions
		}
	}
	u.dropEmpty()
}

func (u *User) dropEmpty() {
	u.Entries = slices.DeleteFunc(u.Entries, func(e Entry) bool { return e.Actions == 0 })
}

// Replace replaces the entries with the same resource and type of policy in their places, as RocketMQ does. Other entries are appended.
func (u *User) Replace(entries []Entry) {
	old := u.Entries
	same := func(e Entry) func(Entry) bool {
		return func(other Entry) bool { return other.Resource == e.Resource && other.Default == e.Default }
	}
	place := func(e Entry) int {
		if i := slices.IndexFunc(old, same(e)); i >= 0 {
			return i
		}
		return len(old)
	}
	kept := slices.DeleteFunc(slices.Clone(old), func(e Entry) bool { return slices.ContainsFunc(entries, same(e)) })
	u.Entries = append(kept, entries...)
	slices.SortStableFunc(u.Entries, func(a, b Entry) int { return place(a) - place(b) })
}
