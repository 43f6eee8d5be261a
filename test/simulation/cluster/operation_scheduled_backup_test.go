// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package cluster

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/goddard-mq/goddard/internal/backup"
)

const scheduledURL = "s3://simulated/scheduled"

// The servers back up and prune during all faults. Afterwards they still make backups, and the newest one is whole.
var _ = register(feature{
	name: "scheduled-backup", share: 0.1,
	settings: map[string]string{"backupURL": scheduledURL, "backupInterval": "10s", "backupKeep": "2"},
	check: func(w *world) {
		a, since := w.archive(scheduledURL), time.Now()
		w.do("wait for a scheduled backup", func() error {
			m, err := backup.Find(w.ctx, a, "")
			if err != nil {
				return err
			}
			if m.Began.Before(since) {
				return fmt.Errorf("the newest backup is %s", m.ID())
			}
			damage, err := backup.Verify(w.ctx, a, []*backup.Manifest{m}, nil, new(backup.Progress))
			w.must(errors.Join(slices.Concat(damage...)...))
			return err
		})
	},
})
