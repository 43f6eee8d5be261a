// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package auth

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/goddard-mq/goddard/internal/cluster/metadata"
	"github.com/goddard-mq/goddard/internal/transport/signing"
)

// withTeams returns a directory with users in and outside the namespace media. The admin limited may not use one topic.
func withTeams(t *testing.T) *Directory {
	guard := NewGuard(Config{Inner: signing.Credentials{AccessKey: "inner", SecretKey: "between the servers"}})
	d := NewDirectory(DirectoryConfig{Store: metadata.InMemory(), Guard: guard})
	payroll := Entry{Resource: Resource{Kind: Topic, Name: "media%payroll"}, Actions: All, Deny: true}
	for _, c := range []Command{
		{Name: "root", Role: new(Admin)},
		{Name: "lead", Entries: ConfinedEntries("media", Admin)},
		{Name: "limited", Entries: append(ConfinedEntries("media", Admin), payroll)},
		{Name: "cutter", Entries: ConfinedEntries("media", Operator)},
		{Name: "seller", Entries: ConfinedEntries("shop", Admin)},
		{Name: "loose", Entries: []Entry{{Resource: Resource{Kind: Topic, Name: "media%clips"}, Actions: Pub}}},
	} {
		c.Op, c.Secret = OpCreate, "the key of "+c.Name
		if _, err := d.Do(t.Context(), Change{}, &c); err != nil {
			t.Fatal(err)
		}
	}
	return d
}

func TestAdminOfANamespaceChangesOnlyItsUsers(t *testing.T) {
	t.Parallel()
	const key, foreign, unconfined, more = "a new secret key", "not confined to the namespace media", "must be confined", "would get more than"
	in := func(role Role) []Entry { return ConfinedEntries("media", role) }
	pub := func(topic string) []Entry {
		return []Entry{{Resource: Resource{Kind: Topic, Name: topic}, Actions: Pub}}
	}
	for _, tt := range []struct {
		situation, by string
		command       Command
		refusal       string
	}{
		{"a second admin", "lead", Command{Op: OpCreate, Name: "new", Secret: key, Entries: in(Admin)}, ""},
		{"single rights", "lead", Command{Op: OpCreate, Name: "new", Secret: key, Entries: append(in(NoRole), pub("media%clips")...)}, ""},
		{"a new key", "lead", Command{Op: OpRotate, Name: "cutter", Secret: key}, ""},
		{"its own key", "lead", Command{Op: OpRotate, Name: "lead", Secret: key}, ""},
		{"a deletion", "lead", Command{Op: OpDelete, Name: "cutter"}, ""},
		{"an operator", "cutter", Command{Op: OpCreate, Name: "new", Secret: key, Entries: in(Viewer)}, "has no permission"},
		{"a user without confinement", "lead", Command{Op: OpCreate, Name: "new", Secret: key, Entries: pub("media%clips")}, unconfined},
		{"a role in the cluster", "lead", Command{Op: OpUpdate, Name: "cutter", Role: new(Viewer)}, unconfined},
		{"a right elsewhere", "lead", Command{Op: OpGrant, Name: "cutter", Entries: pub("shop%orders")}, unconfined},
		{"a move to another team", "lead", Command{Op: OpConfine, Name: "cutter", Entries: ConfinedEntries("shop", Viewer), Within: "shop"}, unconfined},
		{"the user of another team", "lead", Command{Op: OpConfine, Name: "seller", Entries: in(Viewer)}, foreign},
		{"a look at such a user", "lead", Command{Op: OpUpdate, Name: "seller"}, foreign},
		{"the deletion of such a user", "lead", Command{Op: OpDelete, Name: "seller"}, foreign},
		{"a user who only has rights here", "lead", Command{Op: OpImport, Name: "loose", Secret: key, Entries: in(Viewer)}, foreign},
		{"the name of the servers", "lead", Command{Op: OpImport, Name: "inner", Secret: key, Entries: in(Viewer)}, foreign},
		{"the name of the first user", "lead", Command{Op: OpCreate, Name: FirstUser, Secret: key, Entries: in(Viewer)}, foreign},
		{"a topic that is denied to the admin", "limited", Command{Op: OpCreate, Name: "new", Secret: key, Entries: in(Viewer)}, more},
		{"the end of its own denial", "limited", Command{Op: OpConfine, Name: "limited", Entries: in(Admin)}, more},
		{"the key of a stronger user", "limited", Command{Op: OpRotate, Name: "lead", Secret: key}, more},
		{"its own deletion", "lead", Command{Op: OpDelete, Name: "lead"}, "its own role"},
		{"its own demotion", "lead", Command{Op: OpConfine, Name: "lead", Entries: in(Operator)}, "its own role"},
		{"a team's file, applied for the team", "root", Command{Op: OpReplace, Name: "seller", Entries: in(Viewer), Within: "media"}, foreign},
	} {
		d := withTeams(t)
		before := fmt.Sprint(d.List())
		delegate, err := d.Guard().Delegate(Caller{User: tt.by})
		if err == nil {
			checked := d.Check(t.Context(), Change{Delegate: delegate}, &tt.command)
			same := fmt.Sprint(d.List()) == before
			if _, err = d.Do(t.Context(), Change{Delegate: delegate}, &tt.command); fmt.Sprint(checked) != fmt.Sprint(err) || !same {
				t.Errorf("%s: the check gave %v instead of %v, and has changed nothing: %t", tt.situation, checked, err, same)
			}
		}
		changed := fmt.Sprint(d.List()) != before
		if changed != (tt.refusal == "") || (err == nil) != changed || !strings.Contains(fmt.Sprint(err), tt.refusal) {
			t.Errorf("%s: got %v, and changed: %t; want %q", tt.situation, err, changed, tt.refusal)
		}
	}
}

func TestAdminOfANamespaceSeesNoKeyOfAStrongerUser(t *testing.T) {
	t.Parallel()
	d := withTeams(t)
	for admin, want := range map[string][]string{
		"lead":    {"cutter: the key of cutter", "lead: the key of lead", "limited: the key of limited"},
		"limited": {"cutter: ", "lead: ", "limited: the key of limited"},
	} {
		u, _ := d.Find(admin)
		var got []string
		for _, member := range u.Team(d.List()) {
			got = append(got, member.Name+": "+member.Secret())
		}
		if !slices.Equal(got, want) {
			t.Errorf("%s sees %q, want %q", admin, got, want)
		}
	}
}

func TestEndedKeyNeverReturns(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		d := withTeams(t)
		set := func(op Op, secret string, grace time.Duration, allowed bool) {
			t.Helper()
			_, err := d.Do(t.Context(), Change{}, &Command{Op: op, Name: "loose", Secret: secret, Grace: grace})
			if (err == nil) != allowed || (err != nil && !strings.Contains(err.Error(), "has ended this secret key")) {
				t.Errorf("%s to %q: %v", op, secret, err)
			}
		}
		set(OpRotate, "second", 0, true)
		for _, op := range []Op{OpRotate, OpReplace, OpImport} {
			set(op, "the key of loose", time.Hour, false)
		}
		set(OpRotate, "third", time.Hour, true)
		set(OpRotate, "second", time.Hour, true) // It is still valid.
		time.Sleep(2 * time.Hour)
		set(OpRotate, "third", 0, false)
		set(OpRetire, "", 0, true)
		set(OpRotate, "third", 0, false)
		for i := range 2 * maxEnded {
			set(OpRotate, fmt.Sprint(i), 0, true)
		}
		set(OpRotate, fmt.Sprint(maxEnded), 0, false)
		if u, _ := d.Find("loose"); len(u.Ended) != maxEnded || u.WithoutSecrets().Ended != nil {
			t.Errorf("%d ended keys are stored, and %q shown", len(u.Ended), u.WithoutSecrets().Ended)
		}
	})
}

func TestConfinementWithoutARoleGivesNoRight(t *testing.T) {
	t.Parallel()
	u := User{Name: "app", Entries: ConfinedEntries("media", NoRole)}
	if name, role := u.Confinement(); name != "media" || role != NoRole || u.HasRole() {
		t.Errorf("confined to %q as %q", name, role)
	}
	if guardOf(u).May(Caller{User: "app"}, All, Topic, "media%clips") {
		t.Error("the user has a right")
	}
}
