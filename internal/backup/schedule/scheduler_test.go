// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package schedule

import (
	"testing"
	"time"

	"testing/synctest"

	"github.com/prometheus/client_golang/prometheus/testutil"

	"github.com/goddard-mq/goddard/internal/admin/clusteradmin"
	"github.com/goddard-mq/goddard/internal/backup"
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

func TestStalledBackupIsCancelled(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var p backup.Progress
		ctx, stop := whileProgressing(t.Context(), &p)
		defer stop()
		for range 10 {
			time.Sleep(stallTime / 3)
			p.Done.Add(1)
		}
		if ctx.Err() != nil {
			t.Error("a slow backup was cancelled")
		}
		if time.Sleep(2 * stallTime); ctx.Err() == nil {
			t.Error("a stalled backup goes on")
		}
	})
}

func TestIncompleteBackupIsNoSuccess(t *testing.T) {
	s := new(Scheduler)
	s.status.Store(&protocol.BackupSchedule{Backups: []protocol.BackupSummary{{Began: time.Unix(9, 0)}, {Began: time.Unix(7, 0), Complete: true}}})
	if got := testutil.ToFloat64(Metrics(s, "c")[0]); got != 7 {
		t.Errorf("the last success is at %v", got)
	}
}
