// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package offset

import (
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

func TestResetHoldsUntilTheConsumerFollows(t *testing.T) {
	t.Parallel()
	topic, group := []byte("T"), []byte("G")
	for _, c := range []struct {
		steps   string // after a reset from 5 to 2. A pull that gets the reset commits its offset, and a query names its connection
		pending bool
		offset  int64
	}{
		{"pull=5 pull=5 commit=5", true, 2},
		{"pull=2", true, 2},
		{"commit=2", true, 2},
		{"pull=5 pull=2", false, 2},
		{"pull=5 commit=2", false, 2},
		{"pull=5 reset=2 pull=2", true, 2},
		{"pull=5 query=2", true, 2},
		{"pull=5 wait=3 query=1", true, 2},
		{"pull=5 query=1", false, 5},
	} {
		synctest.Test(t, func(t *testing.T) {
			table := open(t, options(t.TempDir()))
			for step := range strings.FieldsSeq("commit=5 reset=2 " + c.steps) {
				name, value, _ := strings.Cut(step, "=")
				switch n, _ := strconv.ParseInt(value, 10, 64); name {
				case "reset":
					table.Reset("T", "G", 0, n)
				case "pull":
					if _, moved := table.ResetForPull(topic, group, 0, Pull{Next: n, At: time.Now(), By: 1}); moved {
						table.CommitBytes(topic, group, 0, n)
					}
				case "commit":
					if !table.ResetOverrules(topic, group, 0, n, 1) {
						table.CommitBytes(topic, group, 0, n)
					}
				case "query":
					table.Queried(topic, group, 0, uint64(n))
				case "wait":
					time.Sleep(time.Duration(n) * time.Second)
				}
			}
			if at, _ := table.Query("T", "G", 0); at != c.offset || table.PendingReset(topic, group, 0) != c.pending {
				t.Errorf("%s: offset %d, pending %v", c.steps, at, table.PendingReset(topic, group, 0))
			}
		})
	}
}
