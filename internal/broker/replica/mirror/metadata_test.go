// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package mirror

import (
	"slices"
	"testing"

	"github.com/goddard-mq/goddard/internal/access/auth"
	"github.com/goddard-mq/goddard/internal/cluster/metadata"
)

func TestMetadataFollowsTheSource(t *testing.T) {
	t.Parallel()
	source, mirror := metadata.InMemory(), metadata.InMemory()
	change := func(s *metadata.Store, ops ...metadata.Op) {
		t.Helper()
		if _, err := s.Change(t.Context(), ops...); err != nil {
			t.Fatal(err)
		}
	}
	login := func(user, salt string) []metadata.Op {
		return []metadata.Op{metadata.Put(auth.Users, user, auth.User{Name: user}), metadata.Put(auth.Passwords, user+"/"+salt, auth.Password{User: user})}
	}
	copies := func(situation string, guarded bool, want ...string) {
		t.Helper()
		change(mirror, metadataChanges(copiedEntries(mirror), copiedEntries(source), guarded)...)
		var keys []string
		for _, e := range copiedEntries(mirror) {
			keys = append(keys, e.Key)
		}
		if again := metadataChanges(copiedEntries(mirror), copiedEntries(source), guarded); !slices.Equal(keys, want) || len(again) > 0 {
			t.Errorf("%s: the mirror has %q, want %q; the next copy makes %d changes", situation, keys, want, len(again))
		}
	}
	change(mirror, slices.Concat(login("admin", "own"), login("local", "own"))...)
	copies("the source has no users", false, "admin", "local", "admin/own", "local/own")
	change(source, append(login("admin", "old"), metadata.Put(metadata.Settings, "a/brokerPermission", 4), metadata.Put(metadata.Quotas, "quota", 1))...)
	copies("only the mirror has access control", true, "admin", "local", "admin/own", "local/own", "quota")
	copies("neither has", false, "admin", "admin/old", "admin/own", "quota")
	change(source, append(login("admin", "new"), metadata.Delete(auth.Passwords, "admin/old"), metadata.Delete(metadata.Quotas, "quota"))...)
	copies("a password has changed", false, "admin", "admin/new", "admin/own")
}
