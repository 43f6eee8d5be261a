// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package purge

import (
	"log/slog"
	"testing"
	"testing/synctest"
	"time"

	"github.com/goddard-mq/goddard/internal/disk/faultfs"
	"github.com/goddard-mq/goddard/internal/store"
	_ "github.com/goddard-mq/goddard/internal/testcluster/testrun" // makes tests independent of how full the disk is
)

// ignoredResult is a store.Waiter that does nothing.
type ignoredResult struct{ store.Patient }

func (ignoredResult) Appended(*store.Appended) {}
func (ignoredResult) Flush()                   {}

// A new message waits for the replicas when the plan begins, and becomes readable before the plan is complete.
func TestPlanByTimeKeepsAMessageThatBecomesReadable(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cfg := store.DefaultConfig()
		cfg.Root = "/data"
		cfg.LogFileBytes, cfg.QueueFileBytes = 1<<20, 20*1000
		cfg.Files.TailBytes, cfg.Files.AheadBytes = 1<<20, 64<<10
		cfg.Index.Enable = false
		deps := store.Deps{FS: faultfs.NewDisk(), Logger: slog.New(slog.DiscardHandler), State: store.NoState{}}
		st, err := store.Open(t.Context(), cfg, deps)
		if err != nil {
			t.Fatal(err)
		}
		defer func() { _ = st.Close() }()
		send := func(body string) {
			st.Append(&store.Message{Topic: "T", Body: []byte(body)}, ignoredResult{})
			st.Commit()
			time.Sleep(time.Second)
		}
		send("old")
		before := time.Now()
		st.SetRelease(store.Release{Wait: true, Keep: true})
		send("new")

		position, err := positionOfTime(st, "T", before.UnixMilli())
		if err != nil {
			t.Fatal(err)
		}
		st.Confirm(st.LogEnd())
		synctest.Wait()
		plan, err := planBelow(st, "T", position)
		if err != nil {
			t.Fatal(err)
		}
		if removed, kept := plan.Count(); removed != 1 || kept != 1 {
			t.Errorf("the plan removes %d messages and keeps %d, want 1 and 1", removed, kept)
		}
	})
}
