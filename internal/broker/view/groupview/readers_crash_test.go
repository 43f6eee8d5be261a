// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package groupview

import (
	"fmt"
	"testing"

	"github.com/goddard-mq/goddard/internal/disk/faultfs"
	"github.com/goddard-mq/goddard/internal/store"
	"github.com/goddard-mq/goddard/internal/testcluster/virtual/brokerparts"
)

// A power cut can take the retry of a message that has failed, and leave the message and the group's offset.
func TestPowerCutCanHideAFailure(t *testing.T) {
	t.Parallel()
	for _, flush := range []store.FlushDiskType{store.SyncFlush, store.AsyncFlush} {
		brokerparts.Run(t, fmt.Sprint(flush), func(p *brokerparts.Parts) {
			cfg := storeConfig()
			cfg.Flush = flush
			open := func(disk *faultfs.Disk) *store.Store {
				st, err := store.Open(p.Context(), cfg, store.Deps{FS: disk, Logger: p.Logger, State: store.NoState{}})
				p.Must(err)
				p.Cleanup(func() { _ = st.Close() }) // The first store has lost its disk.
				return st
			}
			keepsRetries := func(st *store.Store) bool {
				return (&View{Store: st, State: p.State}).copiesKeptFrom("billing", "orders") == 0
			}
			disk := faultfs.NewDisk()
			st := open(disk)
			p.Must(send(st, "stable"))
			p.Must(st.Sync())
			p.Want("all retries are kept before the power cut", keepsRetries(st), "true")
			p.Want("they are kept afterwards", keepsRetries(open(disk.AfterPowerCut(1))), fmt.Sprint(flush == store.SyncFlush))
		})
	}
}
