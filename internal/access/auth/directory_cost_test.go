// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package auth

import (
	"fmt"
	"slices"
	"testing"

	"github.com/goddard-mq/goddard/internal/cluster/metadata"
)

// manyUsers returns a directory, and a function that gives its user u0 a new key.
func manyUsers(t testing.TB, count int) (d *Directory, change func()) {
	t.Helper()
	d = NewDirectory(DirectoryConfig{Store: metadata.InMemory(), Guard: NewGuard(Config{})})
	users := make([]User, count)
	for i := range users {
		users[i] = User{Name: fmt.Sprint("u", i), Role: Viewer, Keys: []Key{{Secret: NewSecret()}}}
	}
	if err := d.ReplaceAll(t.Context(), users); err != nil {
		t.Fatal(err)
	}
	return d, func() {
		if err := d.Update(t.Context(), Change{Name: "u0"}, func(u *User, _ bool) error {
			u.Keys = []Key{{Secret: NewSecret()}}
			return nil
		}); err != nil {
			t.Fatal(err)
		}
	}
}

func BenchmarkChangeUser(b *testing.B) {
	for _, count := range []int{100, 1000, 10_000} {
		b.Run(fmt.Sprint(count), func(b *testing.B) {
			_, change := manyUsers(b, count)
			for b.Loop() {
				change()
			}
		})
	}
}

func TestChangeOfAUserPreparesOneAccount(t *testing.T) {
	t.Parallel()
	d, change := manyUsers(t, 1000)
	before := d.Guard().rules.Load()
	change()
	if err := d.Delete(t.Context(), Change{Name: "u1"}); err != nil {
		t.Fatal(err)
	}
	after := d.Guard().rules.Load()
	var replaced []string
	for a := range before.accounts.each {
		if after.accounts.get([]byte(a.Name)) != a {
			replaced = append(replaced, a.Name)
		}
	}
	if slices.Sort(replaced); !slices.Equal(replaced, []string{"u0", "u1"}) || len(d.Guard().Users()) != 999 {
		t.Errorf("replaced accounts: %v; %d users", replaced, len(d.Guard().Users()))
	}
}
