// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package console

import (
	"encoding/json"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/goddard-mq/goddard/internal/access/auth"
	"github.com/goddard-mq/goddard/internal/cluster/metadata"
)

// Each server of an earlier release has its own users.json.
func TestUsersOfSeveralServersAreMerged(t *testing.T) {
	t.Parallel()
	directory := auth.NewDirectory(auth.DirectoryConfig{Store: metadata.InMemory()})
	type login struct {
		name, password string
		role           role
	}
	all := []login{{"admin", "at the first", manager}, {"bob", "viewer at the first", viewer}, {"admin", "at the second", manager}, {"bob", "admin at the second", manager}}
	var consoles []*users
	for logins := range slices.Chunk(all, 2) {
		var list []user
		for _, l := range logins {
			u, err := withPassword(l.name, l.password, 1)
			if err != nil {
				t.Fatal(err)
			}
			u.Role = l.role
			list = append(list, u)
		}
		data, _ := json.Marshal(list)
		cfg := &Config{Dir: t.TempDir(), Users: directory, passwordRounds: 1, Logger: slog.New(slog.DiscardHandler)}
		if err := os.WriteFile(filepath.Join(cfg.Dir, usersFile), data, 0o600); err != nil {
			t.Fatal(err)
		}
		u, generated, err := openUsers(cfg)
		if _, works := u.verify(logins[0].name, logins[0].password); err != nil || generated != "" || !works {
			t.Fatalf("before the move: the password works=%v, generated %q, %v", works, generated, err)
		}
		if err := u.moveLocked(t.Context()); err != nil {
			t.Fatal(err)
		}
		consoles = append(consoles, u)
	}
	for _, u := range consoles {
		for _, l := range all {
			if got, ok := u.verify(l.name, l.password); !ok || got.Role != l.role {
				t.Errorf("%+v: works=%v with the role %s", l, ok, got.Role)
			}
		}
	}
	if limited, _ := consoles[0].verify("bob", all[1].password); consoles[0].setOwn(t.Context(), limited, "now an admin") == nil {
		t.Error("a viewer has replaced the password of an admin")
	}
	if err := consoles[0].set(t.Context(), "admin", "", "the only one"); err != nil {
		t.Fatal(err)
	}
	for password, want := range map[string]bool{"at the first": false, "at the second": false, "the only one": true} {
		if _, ok := consoles[1].verify("admin", password); ok != want {
			t.Errorf("after a change, %q works=%v", password, ok)
		}
	}
}

func TestResetPasswordOfAConfinedUser(t *testing.T) {
	t.Parallel()
	directory := auth.NewDirectory(auth.DirectoryConfig{Store: metadata.InMemory()})
	entries := auth.ConfinedEntries("test", auth.Operator)
	confine := &auth.Command{Op: auth.OpConfine, Name: "team", Secret: auth.NewSecret(), Entries: entries}
	if _, err := directory.Do(t.Context(), auth.Change{}, confine); err != nil {
		t.Fatal(err)
	}
	cfg := &Config{Dir: t.TempDir(), Users: directory, passwordRounds: 1}
	u, _, err := openUsers(cfg)
	if err != nil {
		t.Fatal(err)
	}
	password, err := ResetPassword(cfg.Dir, "team")
	if err != nil {
		t.Fatal(err)
	}
	for _, place := range []string{"file", "metadata"} {
		if got, ok := u.verify("team", password); !ok || got.Role != operator || got.namespace != "test" {
			t.Errorf("password in the %s: works=%t, as %q in %q", place, ok, got.Role, got.namespace)
		}
		if err := u.moveLocked(t.Context()); err != nil {
			t.Fatal(err)
		}
	}
}
