// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package cli

import (
	"bytes"
	"strings"
	"testing"

	"github.com/goddard-mq/goddard/internal/testcluster"
)

func TestBackupListAsksTheClusterForItsURL(t *testing.T) {
	t.Parallel()
	url := "file://" + t.TempDir()
	nameServer := start(t, quiet(t, "server", "--set", "backupURL="+url)...).says["name server"]
	eventually(t, "a backup exists", func() bool {
		return printed(t, "backup", "create", url, "-n", nameServer).code == exitOK
	})
	got := printed(t, "backup", "list", "-n", nameServer)
	if got.code != exitOK || !strings.Contains(got.out, "DefaultCluster") || !strings.Contains(got.err, url) {
		t.Errorf("with backupURL: %+v", got)
	}
	got = run(t, testcluster.Start(t, testcluster.Config{}), "", "backup", "list")
	if got.code != exitFailed || !strings.Contains(got.err, "no setting backupURL") {
		t.Errorf("without backupURL: %+v", got)
	}
}

func TestInvalidArgumentsOfBackupCommands(t *testing.T) {
	t.Parallel()
	for _, words := range []string{
		"prune file://x", "prune file://x --keep 0", "prune x --keep 1", "create /tmp/x", "create s3://", "list gs://x", "verify file://", "verify",
		"restore file://x", "restore x --data y", "restore file://x --data y --tiered-store z",
	} {
		var said bytes.Buffer
		if code := Run(t.Context(), strings.Fields("backup "+words), nil, &said, &said); code != exitUsage {
			t.Errorf("%s: exit code %d, %s", words, code, &said)
		}
	}
}
