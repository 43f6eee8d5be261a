// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package broker

import (
	"context"
	"path/filepath"

	"github.com/goddard-mq/goddard/internal/broker/upkeep/scrub"
	"github.com/goddard-mq/goddard/internal/store"
)

// openScrubber creates the part that checks all data at intervals.
func (b *Broker) openScrubber(_ context.Context, d *Deps) error {
	files := &b.cfg.Load().Store
	b.scrubber = scrub.Open(scrub.Deps{
		Logger:    b.log,
		FS:        d.FS,
		Path:      filepath.Join(files.Root, "scrub.json"),
		Config:    func() *scrub.Config { return &b.cfg.Load().Scrub },
		Log:       b.store.LogChecker(),
		FileSize:  files.LogFileBytes,
		OtherLogs: b.role.OtherLogs,
		Parts:     b.scrubParts(d),
	})
	return nil
}

// scrubParts returns what a pass checks after the log, in that order.
func (b *Broker) scrubParts(d *Deps) []scrub.Part {
	derived := b.store.DerivedChecker()
	parts := []scrub.Part{
		scrub.SmallFile("checkpoint file", b.store.LogChecker().CheckCheckpoint),
		scrub.SmallFile("epoch file", b.role.CheckEpochs),
		{Name: "state files", Check: func(ctx context.Context, p *scrub.Progress) error { return b.inventory.Scrub(ctx, p) }},
		partOf("consume queues", derived.CheckQueues),
		partOf("key index", derived.CheckIndex),
		partOf("timer files", b.timers.Check),
		partOf("compacted topics", b.tier.Compactor.Check),
	}
	return append(parts, d.ScrubParts...)
}

// partOf returns the part of a pass that a function checks.
func partOf(name string, check func(context.Context, store.CheckProgress) error) scrub.Part {
	return scrub.Part{Name: name, Check: func(ctx context.Context, p *scrub.Progress) error { return check(ctx, p) }}
}
