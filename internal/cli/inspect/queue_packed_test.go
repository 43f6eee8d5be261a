// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package inspect

import (
	"errors"
	"fmt"
	"log/slog"
	"math"
	"path/filepath"
	"slices"
	"testing"

	"github.com/goddard-mq/goddard/internal/disk/segment"
	"github.com/goddard-mq/goddard/internal/store"
)

func TestPackedIndex(t *testing.T) {
	t.Parallel()
	dir := writeStore(t)
	units := func() (list []string) {
		queues, err := FindQueues(dir)
		for _, q := range queues {
			if !exists(q.Location()) {
				t.Errorf("%s does not exist", q.Location())
			}
			err = errors.Join(err, q.Walk(t.Context(), 0, math.MaxInt64, func(u *Units) error {
				if u.Kind != UnusedUnits {
					list = append(list, fmt.Sprint(q.Topic, q.ID, u.First, u.Unit))
				}
				return nil
			}))
		}
		if err != nil {
			t.Fatal(err)
		}
		return list
	}
	want, cfg := units(), testConfig(dir)
	cfg.QueueIndex = store.QueuePacked
	closeStore(t, openStore(t, cfg))
	wantRight(t, verifyDir(t, dir))

	flip(t, filepath.Join(dir, store.PackedDir, segment.Name(0)), 100)
	o := options(t, dir)
	res, err := Rebuild(t.Context(), o, RebuildOptions{Config: testConfig(dir), Logger: slog.New(slog.DiscardHandler)})
	if err != nil || res.After == nil || !o.Store.packed() {
		t.Fatalf("the packed index is not rebuilt: %+v, %v", res, err)
	}
	wantRight(t, res.After)
	if got := units(); !slices.Equal(got, want) {
		t.Errorf("the packed index has %d units that differ from the %d in the files", len(got), len(want))
	}
}
