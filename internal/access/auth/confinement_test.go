// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package auth

import (
	"testing"

	"github.com/goddard-mq/goddard/internal/cluster/metadata"
)

func TestConfinedUser(t *testing.T) {
	t.Parallel()
	g := NewGuard(Config{})
	var users []User
	for _, role := range []Role{Viewer, Operator, Admin} {
		u := User{Name: string(role), Entries: ConfinedEntries("test", role)}
		if name, got := u.Confinement(); name != "test" || got != role {
			t.Errorf("%s is confined to %q as %q", role, name, got)
		}
		users = append(users, u)
	}
	g.SetUsers(users)
	for _, c := range []struct {
		lowest  Role // NoRole: nobody may
		actions Actions
		kind    Kind
		name    string
	}{
		{Viewer, Sub, Topic, "test%orders"},
		{Viewer, Sub, Topic, "%DLQ%test%billing"},
		{Viewer, Get, Group, "test%billing"},
		{Viewer, Sub, Group, "TOOLS_CONSUMER"},
		{Operator, Pub, Topic, "test%orders"},
		{Operator, Pub, Topic, "%RETRY%test%billing"},
		{Operator, Sub, Group, "test%billing"},
		{Admin, Delete, Topic, "test%orders"},
		{NoRole, Sub, Topic, "orders"},
		{NoRole, Sub, Topic, "prod%orders"},
		{NoRole, Sub, Topic, "tester%orders"},
		{NoRole, Sub, Topic, "%RETRY%prod%billing_prod%orders"},
		{NoRole, Sub, Topic, "%DLQ%prod%billing"},
		{NoRole, Sub, Topic, "%LMQ%prod%inbox"},
		{NoRole, Sub, Topic, "%LMQ%$prod%chats$test%a"},
		{NoRole, Pub | Sub, Topic, "%RETRY%TOOLS_CONSUMER"},
		{NoRole, Get | Sub, Topic, "%RETRY%TOOLS_CONSUMER+prod%orders"},
		{NoRole, Pub | Sub, Topic, "%DLQ%TOOLS_CONSUMER"},
		{NoRole, Pub | Sub, Topic, "RMQ_SYS_TRACE_TOPIC"},
		{NoRole, Sub, Topic, "rmq_sys_wheel_timer"},
		{NoRole, Sub | List, Topic, ""},
		{NoRole, Get | Sub, Group, "prod%billing"},
		{NoRole, Get, Cluster, ""},
	} {
		for _, u := range users {
			want := c.lowest != NoRole && Role(u.Name).Includes(c.lowest)
			if got := g.May(Caller{User: u.Name}, c.actions, c.kind, c.name); got != want {
				t.Errorf("%s may %s %s:%s: %v, want %v", u.Name, c.actions, c.kind, c.name, got, want)
			}
		}
	}
}

func TestRightsOutsideEndConfinement(t *testing.T) {
	t.Parallel()
	for resource, stays := range map[string]bool{
		"Topic:test%orders": true,
		"Topic:test*":       false,
		"Topic:orders":      false,
		"Topic:%DLQ%*":      false,
		"Group:prod%*":      false,
		"Namespace:prod":    false,
		"Cluster:*":         false,
		"*":                 false,
	} {
		r, err := ParseResource(resource)
		if err != nil {
			t.Fatal(err)
		}
		u := User{Entries: ConfinedEntries("test", Viewer)}
		u.Grant(Entry{Resource: r, Actions: Get})
		if name, _ := u.Confinement(); (name != "") != stays {
			t.Errorf("with a right to %s, the user is confined to %q", resource, name)
		}
	}
	u := User{Role: Viewer, Entries: ConfinedEntries("test", Viewer)}
	if name, _ := u.Confinement(); name != "" {
		t.Error("a user with a role is confined")
	}
}

func TestConfinedUserOnlyReadsAsTheToolsGroup(t *testing.T) {
	t.Parallel()
	g := NewGuard(Config{})
	g.SetUsers([]User{{Name: "confined", Entries: ConfinedEntries("test", Admin)}, {Name: "viewer", Role: Viewer}})
	for request, allowed := range map[string]bool{
		"PULL_MESSAGE":                 true,
		"QUERY_CONSUMER_OFFSET":        true,
		"UPDATE_CONSUMER_OFFSET":       true,
		"GET_CONSUME_STATS":            false,
		"GET_CONSUMER_CONNECTION_LIST": false,
		"GET_CONSUMER_LIST_BY_GROUP":   false,
		"CONSUMER_SEND_MSG_BACK":       false,
		"HEART_BEAT":                   false,
		"POP_MESSAGE":                  false,
		"ReceiveMessage":               false,
	} {
		for user, want := range map[string]bool{"confined": allowed, "viewer": true} {
			k := g.Begin(Caller{User: user}, request)
			k.Need(Sub|Get, Group, []byte("TOOLS_CONSUMER"))
			if got := k.Passes(); got != want {
				t.Errorf("%s may send %s: %v, want %v", user, request, got, want)
			}
		}
	}
}

func TestKeepConfined(t *testing.T) {
	t.Parallel()
	reading := func(kind Kind, name string) []Entry {
		return []Entry{{Resource: Resource{Kind: kind, Name: name}, Actions: Sub | Get | List}}
	}
	for _, row := range []struct {
		change Command
		ends   bool
	}{
		{Command{Op: OpUpdate, Role: new(Viewer)}, true},
		{Command{Op: OpCreate, Role: new(Viewer), Secret: NewSecret()}, true},
		{Command{Op: OpImport, Entries: reading(Topic, "orders"), Secret: NewSecret()}, true},
		{Command{Op: OpGrant, Entries: reading(Topic, "orders")}, true},
		{Command{Op: OpRevoke, Entries: reading(Namespace, "test")}, true},
		{Command{Op: OpGrant, Entries: reading(Topic, "test%orders")}, false},
		{Command{Op: OpUpdate, Disabled: new(true)}, false},
		{Command{Op: OpConfine, Entries: ConfinedEntries("prod", Admin)}, false},
	} {
		d := withConfinedTeam(t)
		row.change.Name = "team"
		for _, keep := range []bool{true, false} {
			row.change.KeepConfined = keep
			_, err := d.Do(t.Context(), Change{}, &row.change)
			u, _ := d.Find("team")
			if (err != nil) != (keep && row.ends) || u.isConfined() != (keep || !row.ends) {
				t.Errorf("%s, keep %t: confined is %t, %v", row.change.describe(), keep, u.isConfined(), err)
			}
		}
	}
}

func TestPasswordOfAServerKeepsAUserConfined(t *testing.T) {
	t.Parallel()
	d := withConfinedTeam(t)
	err := d.AddPassword(t.Context(), Password{User: "team", Salt: []byte{1}, Limit: Admin})
	if u, _ := d.Find("team"); err != nil || !u.isConfined() {
		t.Errorf("role %q, %v", u.Role, err)
	}
}

// withConfinedTeam returns a directory with the user team, who has no key and is a viewer of the namespace test.
func withConfinedTeam(t *testing.T) *Directory {
	d := NewDirectory(DirectoryConfig{Store: metadata.InMemory()})
	err := d.Update(t.Context(), Change{Name: "team"}, func(u *User, _ bool) error {
		u.Entries = ConfinedEntries("test", Viewer)
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return d
}
