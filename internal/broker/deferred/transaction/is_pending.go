// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package transaction

import (
	"github.com/goddard-mq/goddard/internal/broker/deferred/relocate"
	"github.com/goddard-mq/goddard/internal/wire/message"
)

// IsPending reports whether the transaction of a readable half message has not ended. newest is the physical offset of the record, or of
// its newest copy.
func (m *Manager) IsPending(r *message.Record) (pending bool, newest int64) {
	first, _ := relocate.OriginOf(r)
	p := &m.pending
	p.mu.Lock()
	defer p.mu.Unlock()
	at, moved := p.moved[first.PhysicalOffset]
	if !moved {
		at = position{r.QueueOffset, r.PhysicalOffset}
	}
	return p.halves[at.queueOffset] != nil, at.physicalOffset
}
