// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package backup

import (
	"strings"
	"testing"

	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

func TestOnlyBackupsOfTheSameClusterReplaceEachOther(t *testing.T) {
	t.Parallel()
	manifest := func(origins string) *Manifest { // CLUSTER/STORE for each group
		m := &Manifest{Cluster: "DefaultCluster"}
		for origin := range strings.FieldsSeq(origins) {
			cluster, store, _ := strings.Cut(origin, "/")
			m.Groups = append(m.Groups, Group{Origin: protocol.BackupOrigin{Cluster: cluster, Store: store}})
		}
		return m
	}
	for name, tt := range map[string]struct {
		older, newer string
		want         bool
	}{
		"one server":                      {"/a", "/a", true},
		"two servers":                     {"/a", "/b", false},
		"a master was added":              {"/a", "/b /a", true},
		"a server has become a cluster":   {"/a", "C/a", true},
		"failover":                        {"C/a", "C/b", true},
		"two clusters":                    {"C/a", "D/b", false},
		"recovered from a copy of a disk": {"C/a", "D/a", false},
		"before the upgrade":              {"/", "C/a", false},
		"both before the upgrade":         {"/", "/", false},
	} {
		older, newer := manifest(tt.older), []Listed{{Manifest: manifest(tt.newer)}}
		if got, byName := replaced(older, newer, 1, Identity.Owns), replaced(older, newer, 1, sameName); got != tt.want || !byName {
			t.Errorf("%s: replaced: %t, by name: %t", name, got, byName)
		}
	}
}
