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
			created := Change{Line: u.line, Kind: "user", Name: name, New: true}
			plan.Missing = append(plan.Missing, UserChange{Change: created, Command: u.create})
		default:
			plan.compare(&u, old)
		}
	}
	return plan, faults.orNil()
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
		Command: auth.Command{Op: auth.OpReplace, Name: old.Name, Role: &want.Role, Entries: want.Entries},
	}
	var texts []string
	differs := func(part, text string) {
		c.Differs = append(c.Differs, part)
		texts = append(texts, text)
	}
	gains := want.Gains(old)
	// A key that is being replaced counts, so that a file does not undo a rotation.
	hasKey := slices.ContainsFunc(old.Keys, func(k auth.Key) bool { return k.Secret == u.create.Secret })
	if !hasKey && !u.hasPlaceholder() {
		c.Command.Secret = u.create.Secret
		c.Command.Grace = auth.DefaultGrace
		differs("secret key", "another secret key, while an old one works for "+textvalue.FormatHours(int64(auth.DefaultGrace.Hours())))
		gains = append(gains, "another secret key")
	}
	if want.Role != old.Role {
		differs("role", fmt.Sprintf("role %s -> %s", cmp.Or(old.Role, "none"), cmp.Or(want.Role, "none")))
	}
	if rights := describeRights(old.Entries, want.Entries); rights != "" {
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
