// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package replication

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/goddard-mq/goddard/internal/disk/vfs"
)

// The store of a broker is opened with other names, or the file with its identity is damaged.
func TestOpenIdentity(t *testing.T) {
	t.Parallel()
	for _, row := range []struct{ situation, text, cluster, name, fault string }{
		{"the same names", "C#broker-a#7", "C", "broker-a", ""},
		{"another brokerName", "C#broker-a#7", "C", "other", "belong to a broker with brokerClusterName=C and brokerName=broker-a"},
		{"another brokerClusterName", "C#broker-a#7", "D", "broker-a", "brokerClusterName=C"},
		{"a name with the separator", "C#a#b#7", "C", "a#b", ""},
		{"no id", "C#broker-a#", "C", "broker-a", "is damaged"},
		{"only an id", "7", "C", "broker-a", "is damaged"},
		{"empty", "", "C", "broker-a", "is damaged"},
	} {
		dir := t.TempDir()
		if err := os.WriteFile(filepath.Join(dir, "brokerIdentity"), []byte(row.text), 0o600); err != nil {
			t.Fatal(err)
		}
		i, err := OpenIdentity(vfs.OS, dir, row.cluster, row.name)
		if row.fault == "" && (err != nil || i.ID != 7) || row.fault != "" && (err == nil || !strings.Contains(err.Error(), row.fault)) {
			t.Errorf("%s: %+v, error %v, want %q", row.situation, i, err, row.fault)
		}
	}
}
