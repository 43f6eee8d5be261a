// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package definitions

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/goddard-mq/goddard/internal/access/auth"
	"github.com/goddard-mq/goddard/internal/text/textvalue"
)

// UserChange creates a user, or makes it what the file says.
type UserChange struct {
	Change
	Command auth.Command
	// Differs names the parts of an existing user that change, such as "role".
	Differs []string
}

// UserPlan compares the users of a file with those that exist. Its texts have no secret key.
type UserPlan struct {
	Missing, Differing []UserChange
	Unchanged          int
	Warnings           Faults
}

// PlanUsers compares the users of the file with the existing ones, which come with their secret keys. The error is Faults.
func (f *File) PlanUsers(existing []auth.User) (plan UserPlan, err error) {
	byName := map[string]*auth.User{}
	for i := range existing {
		byName[existing[i].Name] = &existing[i]
	}
	var faults Faults
	for _, u := range f.users {
		name := u.create.Name
		old := byName[name]
		switch {
		case old == nil && u.hasPlaceholder():
			faults.add(u.line, "user %s: %s: write the key itself after secretKey, or into the file that secretKeyFile names", name, notReplaced)
		case old == nil:
			plan.Missing = append(plan.Missing, u.creation())
		case f.Namespace != "" && !old.IsIn(f.Namespace):
			faults.add(u.line, "user %s exists, and is not confined to the namespace %s: choose another name", name, f.Namespace)
		default:
			plan.compare(&u, old)
		}
	}
	return plan, faults.orNil()
}

// creation returns the change that creates the user.
func (u *user) creation() UserChange {
	c := UserChange{Change: Change{Line: u.line, Kind: "user", Name: u.create.Name, New: true}, Command: u.create}
	if u.create.Secret == "" {
		c.Text = "its key is random: 'goddard user rotate' prints a new one"
		c.Command.Secret = auth.NewSecret()
		c.Command.Op = auth.OpGrant // Unlike OpCreate, it succeeds if another server has just chosen another key.
	}
	return c
}

// compare adds a user that exists.
func (p *UserPlan) compare(u *user, old *auth.User) {
	if u.hasPlaceholder() {
		p.Warnings.add(u.line, "user %s: %s: if that text is the user's key, run 'goddard user rotate'", old.Name, notReplaced)
	}
	if c := u.changeFrom(old); len(c.Differs) > 0 {
		p.Differing = append(p.Differing, c)
	} else {
		p.Unchanged++
	}
}

// wanted returns the user as the file defines it, without a key.
func (u *user) wanted() *auth.User {
	want := &auth.User{Name: u.create.Name}
	if u.create.Role != nil {
		want.Role = *u.create.Role
	}
	if u.create.Disabled != nil {
		want.Disabled = *u.create.Disabled
	}
	for _, e := range u.create.Entries {
		want.Grant(e)
	}
	return want
}

// changeFrom returns the change that makes old what the file says.
func (u *user) changeFrom(old *auth.User) UserChange {
	want := u.wanted()
	c := UserChange{
		Change:  Change{Line: u.line, Kind: "user", Name: old.Name},
		Command: auth.Command{Op: auth.OpReplace, Name: old.Name, Role: &want.Role, Entries: want.Entries, Within: u.create.Within},
	}
	var texts []string
	differs := func(part, text string) {
		c.Differs = append(c.Differs, part)
		texts = append(texts, text)
	}
	gains := want.Gains(old)
	if _, role := want.Confinement(); role != auth.NoRole && len(gains) > 0 && roleOf(want) != roleOf(old) {
		gains = []string{"the role " + roleOf(want)}
	}
	// A key that is being replaced counts, so that a file does not undo a rotation.
	hasKey := slices.ContainsFunc(old.Keys, func(k auth.Key) bool { return k.Secret == u.create.Secret })
	if !hasKey && u.create.Secret != "" && !u.hasPlaceholder() {
		c.Command.Secret = u.create.Secret
		c.Command.Grace = auth.DefaultGrace
		differs("secret key", "another secret key, while an old one works for "+textvalue.FormatHours(int64(auth.DefaultGrace.Hours())))
		gains = append(gains, "another secret key")
	}
	// The entries of a role in a namespace are named only if that role stays.
	before, after := old.Entries, want.Entries
	if roleOf(want) != roleOf(old) {
		differs("role", fmt.Sprintf("role %s -> %s", roleOf(old), roleOf(want)))
		before, after = beyondRole(old), beyondRole(want)
	}
	if rights := describeRights(before, after); rights != "" {
		differs("rights", rights)
	}
	if want.Disabled != old.Disabled {
		c.Command.Disabled = &want.Disabled
		differs("disabled", fmt.Sprintf("disabled %t -> %t", old.Disabled, want.Disabled))
	}
	c.Text = strings.Join(texts, ", ")

	var objections []string
	if old.Disabled && !want.Disabled {
		objections = append(objections, "is disabled, and would be enabled")
	}
	if len(gains) > 0 {
		objections = append(objections, "would get "+strings.Join(gains, ", "))
	}
	c.Objection = strings.Join(objections, ", and ")
	return c
}

// roleOf returns a text such as "none", "admin" or "operator in test".
func roleOf(u *auth.User) string {
	if name, role := u.Confinement(); name != "" {
		return fmt.Sprintf("%s in %s", cmp.Or(role, "none"), name)
	}
	return string(cmp.Or(u.Role, "none"))
}

// beyondRole returns the entries of a user, without those that its confinement has given it.
func beyondRole(u *auth.User) []auth.Entry {
	rest := auth.User{Entries: slices.Clone(u.Entries)}
	if name, role := u.Confinement(); name != "" {
		for _, e := range auth.ConfinedEntries(name, role) {
			rest.Remove(e)
		}
	}
	return rest.Entries
}

// describeRights returns the entries that end and those that begin, or "" if both lists have the same ones.
func describeRights(old, next []auth.Entry) string {
	var parts []string
	add := func(verb string, entries, others []auth.Entry) {
		known := map[string]bool{}
		for _, e := range others {
			known[e.String()] = true
		}
		for _, e := range entries {
			if !known[e.String()] {
				parts = append(parts, verb+" '"+e.String()+"'")
			}
		}
	}
	add("loses", old, next)
	add("gets", next, old)
	return strings.Join(parts, ", ")
}
