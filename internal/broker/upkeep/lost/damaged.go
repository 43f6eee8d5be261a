// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package lost

// This file records the damaged messages that readers skip. Each reader meets them again, and they must count once.

import (
	"context"
	"slices"

	"github.com/goddard-mq/goddard/internal/broker/background"
	"github.com/goddard-mq/goddard/internal/store"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// maxDamagedParts limits the parts that are remembered. Messages of a forgotten part may count again.
const maxDamagedParts = 1024

// damagedPart is a run of damaged messages. Those below the offset recorded are in the entries.
type damagedPart struct {
	store.Removal
	recorded int64
}

// Unreadable notes damaged messages for Run, see store.State. It does not block.
func (l *Ledger) Unreadable(r store.Removal) {
	l.mu.Lock()
	defer l.mu.Unlock()
	adjoining := -1
	for i, p := range l.damaged {
		switch {
		case p.Topic != r.Topic || p.QueueID != r.QueueID:
		case p.From <= r.From && r.From < p.To:
			return
		case p.To == r.From:
			adjoining = i
		}
	}
	if adjoining >= 0 {
		l.damaged[adjoining].To = r.To
	} else {
		if len(l.damaged) == maxDamagedParts {
			l.damaged = slices.Delete(l.damaged, 0, 1)
		}
		l.damaged = append(l.damaged, damagedPart{r, r.From})
	}
	background.Notify(l.wake)
}

// Run records what Unreadable has noted, until ctx ends. It is a task of the master.
func (l *Ledger) Run(ctx context.Context) error {
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-l.wake:
			l.Record(protocol.LostByDamage, l.takeDamaged()...)
		}
	}
}

// takeDamaged returns the damaged messages that are not recorded yet.
func (l *Ledger) takeDamaged() (parts []Part) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for i := range l.damaged {
		if p := &l.damaged[i]; p.recorded < p.To {
			parts = append(parts, Part{Topic: p.Topic, QueueID: p.QueueID, From: p.recorded, To: p.To})
			p.recorded = p.To
		}
	}
	return parts
}
