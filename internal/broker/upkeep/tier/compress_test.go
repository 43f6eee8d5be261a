// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package tier

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/goddard-mq/goddard/internal/broker/state/statelog"
	"github.com/goddard-mq/goddard/internal/cluster/dataformat"
	"github.com/goddard-mq/goddard/internal/disk/vfs"
	"github.com/goddard-mq/goddard/internal/testcluster/virtual/testterm"
)

func TestObjectsAreCompressedOnlyWhenAllBrokersHaveTheFormat(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		slave, asked := dataformat.V10, 0
		format, err := dataformat.Open(dataformat.Options{FS: vfs.OS, Root: t.TempDir(), Members: func() ([]dataformat.Member, error) {
			asked++
			return []dataformat.Member{{Addr: "slave", Format: slave}}, nil
		}})
		if err != nil {
			t.Fatal(err)
		}
		refusal, records := errors.New("the log refuses the record"), 0
		master := testterm.New(t, format, func(k *statelog.Kind, _ []byte) error {
			if k == statelog.Compressed && refusal == nil {
				records++
			}
			return refusal
		})
		var gate compressionGate
		want := func(when string, allowed bool) {
			t.Helper()
			for range 2 {
				if gate.allows(master.Term) != allowed {
					t.Fatalf("%s: compression is allowed: %t", when, !allowed)
				}
				time.Sleep(formatPause / 2)
			}
		}
		want("before the upgrade is finished", false)
		format.Finish(dataformat.V11)
		want("with an older slave", false)
		if asked != 1 || format.Stored() != dataformat.Base {
			t.Errorf("the members were asked %d times, and the format is %d", asked, format.Stored())
		}
		slave = dataformat.V11
		want("while the slaves cannot learn of the format", false)
		refusal = nil
		want("afterwards", true)
		if records != 1 || format.Stored() != dataformat.V11 {
			t.Errorf("%d records were written, and the format is %d", records, format.Stored())
		}
	})
}
