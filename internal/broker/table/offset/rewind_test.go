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

// Connection 1 owns a queue, and has committed 50 and pulled up to 55. Connection 2 belongs to another member.
// Connection 3 is new, and pulls after the steps of a row. A step has the form ACTION=VALUE@CONNECTION.
// The action "pull" also commits its offset, and "read" does not.
func TestOwnerThatMissedAResetIsResetAgain(t *testing.T) {
	t.Parallel()
	topic, group := []byte("T"), []byte("G")
	const takeover = "reset=10 query=0@2 pull=10@2 pull=10@2 "
	for situation, row := range map[string]struct {
		steps      string
		pull, want int64
	}{
		"the owner returns":                {takeover, 55, 10},
		"it has lost a response":           {takeover, 50, 10},
		"it has lost the reset":            {"reset=10 pull=55@1 pull=10@2", 55, 10},
		"it commits first":                 {takeover + "commit=55@3", 55, 10},
		"the reset was requested twice":    {"reset=20 " + takeover, 55, 10},
		"the other has consumed a part":    {takeover + "read=55@2 commit=30@2", 55, 30},
		"the other has consumed all":       {takeover + "read=55@2 commit=55@2", 55, 55},
		"the other reconnects":             {takeover + "pull=30@3", 55, 55},
		"a pull beyond the old position":   {takeover, 56, 56},
		"the owner has followed":           {"reset=10 pull=55@1 pull=10@1", 55, 55},
		"a tool has undone the reset":      {takeover + "commit=55@4 query=0@5", 55, 55},
		"a later reset goes forwards":      {takeover + "reset=55 pull=10@2 pull=55@2", 55, 55},
		"a reset forwards skips nothing":   {"reset=90 pull=90@2 pull=90@2", 55, 55},
		"a connection is moved only once":  {takeover + "pull=55@3", 55, 55},
		"the second reset is lost":         {takeover + "pull=55@4", 55, 10},
		"the other commits with its pulls": {takeover + "pull=30@2", 55, 30},
		"a consumer that does not commit":  {takeover + "read=55@3", 55, 55},
		"the others are not moved":         {takeover + "commit=50@4 query=0@5 pull=55@4", 20, 20},
		"the reset is forgotten":           {takeover + "minutes=11", 55, 55},
	} {
		synctest.Test(t, func(t *testing.T) {
			table := open(t, options(t.TempDir()))
			pull := func(at int64, connection uint64, commits bool) int64 {
				p := Pull{Next: at, At: time.Now(), By: connection, Commits: commits, Commit: at}
				if to, moved := table.ResetForPull(topic, group, 0, p); moved {
					return to
				}
				table.SetPulled(topic, group, 0, p)
				return at
			}
			for step := range strings.FieldsSeq("commit=50@1 pull=55@1 " + row.steps) {
				action, rest, _ := strings.Cut(step, "=")
				value, by, _ := strings.Cut(rest, "@")
				n, _ := strconv.ParseInt(value, 10, 64)
				connection, _ := strconv.ParseUint(by, 10, 64)
				switch action {
				case "reset":
					table.Reset("T", "G", 0, n)
				case "pull":
					pull(n, connection, true)
				case "read":
					if got := pull(n, connection, false); got != n {
						t.Errorf("%s: %s is moved to %d", situation, step, got)
					}
				case "commit":
					if !table.ResetOverrules(topic, group, 0, n, connection) {
						table.CommitBytes(topic, group, 0, n)
					}
				case "query":
					table.Queried(topic, group, 0, connection)
				case "minutes":
					time.Sleep(time.Duration(n) * time.Minute)
				}
			}
			if got := pull(row.pull, 3, true); got != row.want {
				t.Errorf("%s: a pull at %d continues at %d, want %d", situation, row.pull, got, row.want)
			}
		})
	}
}
