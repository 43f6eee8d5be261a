// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package sso

import (
	"testing"
)

func TestRoleInANamespace(t *testing.T) {
	t.Parallel()
	c := DefaultConfig()
	c.Viewers = []string{"staff"}
	c.NamespaceRoles = []string{"test:viewer=a", "prod:admin=cn=b:1", "test:operator=c"}
	for want, groups := range map[string][]any{
		"viewer test":   {"cn=b:1", "a"},
		"admin prod":    {"cn=b:1"},
		"operator test": {"a", "c"},
		"viewer ":       {"c", "staff"},
	} {
		if p, err := c.personOf(claims{"sub": "1", "groups": groups}); err != nil || string(p.Role)+" "+p.Namespace != want {
			t.Errorf("%v: got %+v, %v; want %s", groups, p, err, want)
		}
	}
	for _, text := range []string{"", "test=a", ":admin=a", "test:admin=", "test:boss=a", "a%b:admin=a", "*:admin=a"} {
		if _, err := parseGrant(text); err == nil {
			t.Errorf("%q is accepted", text)
		}
	}
}
