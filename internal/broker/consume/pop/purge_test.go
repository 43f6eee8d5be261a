// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package pop

import (
	"log/slog"
	"testing"
	"testing/synctest"
	"time"

	"github.com/goddard-mq/goddard/internal/disk/faultfs"
	"github.com/goddard-mq/goddard/internal/store"
	_ "github.com/goddard-mq/goddard/internal/testcluster/testrun" // makes tests independent of how full the disk is
	"github.com/goddard-mq/goddard/internal/wire/message"
)

// noRepairs is a broker group that fails the test if the store asks it for a repair.
type noRepairs struct {
	store.NoGroup
	t *testing.T
}

func (g noRepairs) Repair(offset int64) error {
	g.t.Errorf("the store asks the replicas to repair physical offset %d", offset)
	return store.ErrNoMessage
}

// ignoredResult is a store.Waiter that does nothing.
type ignoredResult struct{ store.Patient }

func (ignoredResult) Appended(*store.Appended) {}
func (ignoredResult) Flush()                   {}

func TestPullRetryStartsNoRepairAfterAPurge(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cfg := store.DefaultConfig()
		cfg.Root = "/data"
		cfg.LogFileBytes, cfg.QueueFileBytes = 1<<20, 20*1000
		cfg.Files.TailBytes, cfg.Files.AheadBytes = 1<<20, 64<<10
		cfg.Index.Enable = false
		st, err := store.Open(t.Context(), cfg, store.Deps{
			FS:     faultfs.NewDisk(),
			Logger: slog.New(slog.DiscardHandler),
			State:  store.NoState{},
			Group:  noRepairs{t: t},
		})
		if err != nil {
			t.Fatal(err)
		}
		defer func() { _ = st.Close() }()
		retry := message.Record{Topic: []byte("%RETRY%G")}
		for _, body := range []string{"purged", "kept", "delayed copy"} {
			retry.PreparedOffset = st.LogEnd()
			st.Append(&store.Message{Topic: "T", Body: []byte(body)}, ignoredResult{})
			st.Commit()
			time.Sleep(time.Second)
		}
		st.SetPurges(map[string]store.Purge{"T": {Position: 1}})
		s := &Service{d: Deps{Store: st}}
		if s.RetriesPurged("T", &retry) {
			t.Error("the retry of the kept message counts as purged")
		}
	})
}
