// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package auth

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"
)

// Op is the kind of a Command.
type Op string

// The kinds of commands. Repeating a command changes nothing.
const (
	OpCreate Op = "create" // with Secret, and optionally Role and Entries
	OpUpdate Op = "update" // Role, Disabled or both
	OpRotate Op = "rotate" // makes Secret the newest key; the others end after Grace
	OpRetire Op = "retire" // ends all keys except the newest
	OpDelete Op = "delete"
	OpGrant  Op = "grant"  // Entries, see User.Grant. With Secret, it creates a user that does not exist
	OpRevoke Op = "revoke" // Entries, see User.Revoke
	OpRemove Op = "remove" // Entries, see User.Remove
	OpImport Op = "import" // replaces role, state, keys and entries
	// OpConfine replaces the role and the entries, see ConfinedEntries. With Secret, it creates a user that does not exist.
	OpConfine Op = "confine"
	// OpReplace replaces the entries, and sets Role and Disabled. With Secret, it also does what OpRotate does.
	OpReplace Op = "replace"
)

// Command is a change of a user: the body of CHANGE_USER.
type Command struct {
	Op       Op            `json:"op"`
	Name     string        `json:"name"`
	Role     *Role         `json:"role,omitempty"`
	Disabled *bool         `json:"disabled,omitempty"`
	Secret   string        `json:"secret,omitempty"`
	Grace    time.Duration `json:"grace,omitempty"`
	Entries  []Entry       `json:"entries,omitempty"`
	// KeepConfined refuses a change that would end the user's confinement.
	KeepConfined bool `json:"keepConfined,omitempty"`
	// Within refuses the change unless the user is confined to this namespace before and after it.
	Within string `json:"within,omitempty"`
}

// Outcome is the response to CHANGE_USER.
type Outcome struct {
	User      User `json:"user"`                // after the change, without secrets
	SecretSet bool `json:"secretSet,omitempty"` // Command.Secret is the newest key of the user
	Shared    bool `json:"shared"`              // the change applies to all servers of the cluster
}

// ListRequest is the optional body of LIST_USERS.
type ListRequest struct {
	Use
	// Check is a change to pass to Directory.Check, whose result replaces the users. In CHANGE_USER, version 1.5 would apply it.
	Check *Command `json:"check,omitempty"`
}

// Listing is the response to LIST_USERS.
type Listing struct {
	Users   []User `json:"users"`
	Shared  bool   `json:"shared"`
	LogOnly bool   `json:"logOnly,omitempty"`
	Caller  string `json:"caller,omitempty"` // the user who has asked
}

// DefaultGrace is the time for which tools keep a replaced key valid.
const DefaultGrace = 24 * time.Hour

// maxGrace is the longest time for which a replaced key stays valid.
const maxGrace = 366 * 24 * time.Hour

// Do makes the change of a command. by has the author.
func (d *Directory) Do(ctx context.Context, by Change, c *Command) (out Outcome, err error) {
	by.within = c.Within
	if by.Delegate != nil {
		by.within, _ = by.Delegate.Confinement()
	}
	if by.Name, by.What = c.Name, c.describe(); c.Op == OpDelete {
		err = d.Delete(ctx, by)
		return Outcome{User: User{Name: c.Name}, Shared: d.Shared()}, err
	}
	by.keepConfined = c.KeepConfined
	update := d.Update
	if c.Op == OpImport { // it may replace a user of a file
		update = d.update
	}
	err = update(ctx, by, func(u *User, exists bool) error {
		err := c.apply(u, exists, d.Now())
		out.User, out.SecretSet = u.WithoutSecrets(), c.Secret != "" && u.Secret() == c.Secret
		return err
	})
	out.Shared = d.Shared()
	return out, err
}

// Check returns the error of Do, and changes nothing. It accepts the loss of the last administrator, because an earlier
// command may create another.
func (d *Directory) Check(ctx context.Context, by Change, c *Command) error {
	by.onlyCheck = true
	_, err := d.Do(ctx, by, c)
	return err
}

func (c *Command) apply(u *User, exists bool, now time.Time) error {
	for _, e := range c.Entries {
		if err := e.Check(); err != nil {
			return invalidError{err}
		}
	}
	creates := c.Op == OpCreate || c.Op == OpImport || (c.Op == OpGrant || c.Op == OpConfine) && !exists && c.Secret != ""
	switch {
	case len(c.Entries) > MaxEntries:
		return Invalid("a user has at most %d entries: use prefixes such as Topic:orders*", MaxEntries)
	case c.Grace < 0:
		return Invalid("the time for which an old key stays valid must not be negative: 0s ends the key at once")
	case c.Grace > maxGrace:
		return Invalid("an old key can stay valid for at most %d days", maxGrace/(24*time.Hour))
	case !exists && !creates:
		return NoUser(c.Name)
	case exists && c.Op == OpCreate && len(u.Keys) > 0 && u.Secret() != c.Secret: // a user of the console gets its first key
		return fmt.Errorf("user %s %w", c.Name, ErrExists)
	case c.Op == OpImport, c.Op == OpReplace:
		u.Entries = nil
	case c.Op == OpConfine:
		u.Role = NoRole
		u.Entries = nil
	}
	if creates || c.Op == OpRotate || (c.Op == OpReplace && c.Secret != "") {
		u.SetSecret(c.Secret, now, c.Grace)
	}
	if c.Role != nil {
		u.Role = *c.Role
	}
	if c.Disabled != nil {
		u.Disabled = *c.Disabled
	}
	switch c.Op {
	case OpCreate, OpGrant, OpImport, OpConfine, OpReplace:
		for _, e := range c.Entries {
			u.Grant(e)
		}
	case OpRevoke:
		for _, e := range c.Entries {
			u.Revoke(e)
		}
	case OpRemove:
		for _, e := range c.Entries {
			u.Remove(e)
		}
	case OpRetire:
		u.Keys = u.Keys[:min(len(u.Keys), 1)]
	case OpUpdate, OpRotate:
	default:
		return Invalid("unknown change %.40q: the server may be older than this tool", c.Op)
	}
	return nil
}

// describe returns the change without its secret.
func (c *Command) describe() string {
	parts := []string{fmt.Sprintf("%.20s", c.Op)}
	if c.Role != nil {
		parts = append(parts, fmt.Sprintf("role %.20q", *c.Role))
	}
	if c.Disabled != nil {
		parts = append(parts, fmt.Sprintf("disabled=%v", *c.Disabled))
	}
	return describeWith(strings.Join(parts, ", "), c.Entries)
}

// describeWith adds the first entries to the description of a change.
func describeWith(what string, entries []Entry) string {
	const most = 10
	var texts []string
	for _, e := range entries[:min(len(entries), most)] {
		texts = append(texts, e.String())
	}
	if len(entries) > most {
		texts = append(texts, fmt.Sprintf("and %d more", len(entries)-most))
	}
	return strings.Join(slices.Insert(texts, 0, what), "; ")
}

// Now returns the time of day with which keys are dated.
func (d *Directory) Now() time.Time { return d.cfg.Store.Now() }
