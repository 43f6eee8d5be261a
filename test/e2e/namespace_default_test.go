// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package e2e

import (
	"testing"

	"github.com/goddard-mq/goddard/internal/testcluster/virtual"
)

func wantNamespaces(t *testing.T, s *server, want string) {
	t.Helper()
	s.routable("TBW102")
	if got := s.setting("enableNamespaces"); got != want {
		t.Errorf("enableNamespaces is %s, want %s", got, want)
	}
}

func TestNewClusterHasNamespacesUnlessTheOperatorHasChosen(t *testing.T) {
	for want, settings := range map[string][]string{"true": nil, "false": {"enableNamespaces=false"}} {
		virtual.Run(t, want, func(t *testing.T) {
			c := newCluster(t, 3, setup{groups: 1, set: settings})
			c.startAll()
			c.awaitSharing(c.servers, brokerName)
			for _, s := range c.servers {
				wantNamespaces(t, s, want)
			}
		})
	}
}

// The restored servers have no flag, so each stands for existing data whose operator has never chosen.
func TestDataKeepsItsChoiceOfNamespaces(t *testing.T) {
	for want, settings := range map[string][]string{"true": nil, "false": {"enableNamespaces=false"}} {
		t.Run(want, func(t *testing.T) {
			t.Parallel()
			original := start(t, setup{command: "server", set: settings})
			wantNamespaces(t, original, want)
			original.restart()
			wantNamespaces(t, original, want)
			url := "file://" + t.TempDir()
			createBackup(t, original, url)
			wantNamespaces(t, start(t, setup{command: "server", data: restoreBackup(t, url)}), want)
			c := newCluster(t, 1, setup{groups: 1, data: restoreBackup(t, url)})
			c.startAll()
			wantNamespaces(t, c.servers[0], want)
		})
	}
}
