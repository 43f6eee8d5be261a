// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package auth

import (
	"strings"
	"testing"
)

func TestGains(t *testing.T) {
	t.Parallel()
	may := func(actions Actions, resources ...string) (u User) {
		for _, text := range resources {
			r, err := ParseResource(text)
			if err != nil {
				t.Fatal(err)
			}
			u.Entries = append(u.Entries, Entry{Resource: r, Actions: actions})
		}
		return u
	}
	fromOneHost := may(Pub, "Topic:orders")
	fromOneHost.Entries[0].Sources = []string{"192.0.2.1"}
	withDenial := may(Sub, "Topic:*", "Topic:salaries")
	withDenial.Entries[1].Deny = true
	for _, c := range []struct {
		situation string
		old, next User
		want      string
	}{
		{"a topic less", may(Sub, "Topic:a", "Topic:b"), may(Sub, "Topic:a"), ""},
		{"a topic more", may(Sub, "Topic:a"), may(Sub, "Topic:a", "Topic:b"), "Sub on Topic:b"},
		{"an action more", may(Sub, "Topic:a"), may(Pub|Sub, "Topic:a"), "Pub on Topic:a"},
		{"a group with the name of a topic", may(Sub, "Topic:a"), may(Sub, "Group:a"), "Sub on Group:a"},
		{"names instead of their prefix", may(Sub, "Topic:a*"), may(Sub, "Topic:a", "Topic:ab*"), ""},
		{"a prefix instead of a name", may(Sub, "Topic:a"), may(Sub, "Topic:a*"), "Sub on Topic:a*"},
		{"dead letters instead of all topics", may(Sub, "Topic:*"), may(Sub, "Topic:%DLQ%g"), "Sub on Topic:%DLQ%g"},
		{"all addresses instead of one", fromOneHost, may(Pub, "Topic:orders"), "Pub on Topic:orders"},
		{"a denial less", withDenial, may(Sub, "Topic:*"), "the end of Deny Sub on Topic:salaries"},
		{"a lower role", User{Role: Operator}, User{Role: Viewer}, ""},
		{"a higher role", User{Role: Viewer}, User{Role: Operator}, "the role operator"},
		{"a first role", may(All, "*"), User{Role: Viewer}, "the role viewer"},
		{"rights instead of a role that has them", User{Role: Operator}, may(Pub, "Topic:a"), ""},
		{"rights instead of a role that lacks them", User{Role: Viewer}, may(Pub, "Topic:a"), "Pub on Topic:a"},
		{"anything for an administrator", User{Role: Admin}, may(All, "*"), ""},
	} {
		if got := strings.Join(c.next.Gains(&c.old), "; "); got != c.want {
			t.Errorf("%s: %q, want %q", c.situation, got, c.want)
		}
	}
}
