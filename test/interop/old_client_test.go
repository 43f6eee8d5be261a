// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package interop

import (
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/goddard-mq/goddard/test/interop/rig"
)

// rocketmq-client 4.5.2 sends batches, delayed messages and transactions, and consumes with a filter and a retry.
func TestOldJavaClient(t *testing.T) {
	rig.Long(t)
	t.Parallel()
	built := t.TempDir()
	runInExample(t, "oldclient", nil, "mvn", "-q", "-B", "dependency:copy-dependencies")
	runInExample(t, "oldclient", nil, "javac", "-Xlint:all,-path", "-Werror", "-proc:none", "-cp", "lib/*", "-d", built, "OldClient.java")
	nameServer, _ := rig.StartSingle(t)
	rig.GoddardWith(t, nil, "topic", "create", "orders", "-n", nameServer)

	want := []string{"batch-1:0", "batch-2:0", "committed:0", "delayed:0", "retried:1"}
	out := runInExample(t, "oldclient", nil, "java", "--add-opens=java.base/java.nio=ALL-UNNAMED", "--add-opens=java.base/sun.nio.ch=ALL-UNNAMED",
		"-Xmx256m", "-Duser.home="+built, "-cp", built+":lib/*", "OldClient", nameServer, strconv.Itoa(len(want)))
	var got []string
	for line := range strings.Lines(out) {
		if delivery, found := strings.CutPrefix(line, "consumed "); found {
			got = append(got, strings.TrimSpace(delivery))
		}
	}
	if slices.Sort(got); !slices.Equal(got, want) {
		t.Errorf("consumed %q, want %q:\n%s", got, want, out)
	}
}
