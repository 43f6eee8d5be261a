// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package schedule

import (
	"testing"
	"time"

	"github.com/goddard-mq/goddard/internal/admin/clusteradmin"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

func TestWhenBackupIsDue(t *testing.T) {
	now := time.Now()
	for age, want := range map[time.Duration]bool{time.Minute: false, time.Hour: true, -time.Second: false, -time.Hour: true} {
		if got := isDue([]protocol.BackupSummary{{Began: now.Add(-age)}}, time.Hour, now); got != want {
			t.Errorf("age %s: %t", age, got)
		}
	}
}

func TestWhoMakesTheBackup(t *testing.T) {
	for want, states := range map[string][2]protocol.BackupSchedule{
		"first":          {{Process: "first"}, {}},
		"":               {{Process: "first"}, {Process: "busy", Running: true}},
		"never failed":   {{FailedAt: time.Unix(1, 0)}, {Process: "never failed"}},
		"failed earlier": {{FailedAt: time.Unix(2, 0)}, {Process: "failed earlier", FailedAt: time.Unix(1, 0)}},
	} {
		if got := nextWorker([]clusteradmin.ServerSchedule{{BackupSchedule: states[0]}, {BackupSchedule: states[1]}}); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
