// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package transaction

import (
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Admit returns a retriable refusal if a producer group may not begin another transaction. A group may have as many transactions as there
// is room left, which is half of the limit at most. So a producer that never ends its transactions stops only itself.
// Half messages that are not confirmed yet do not count.
func (m *Manager) Admit(group []byte, limit int) error {
	p := &m.pending
	p.mu.Lock()
	defer p.mu.Unlock()
	if own := p.byGroup[string(group)]; own >= limit-len(p.halves) {
		return protocol.Errorf(protocol.SystemBusy, "producer group %.128q has %d open transactions, and the broker has %d of at most %d: "+
			"commit or roll them back, see 'goddard transaction list', or raise maxOpenTransactions", group, own, len(p.halves), limit)
	}
	return nil
}

// setAboutLocked sets or, with nil, removes the description of a half message, and counts the message for its producer group.
func (p *pending) setAboutLocked(h *half, a *about) {
	if a != nil {
		p.byGroup[a.group]++
	}
	if old := h.about; old != nil {
		if p.byGroup[old.group]--; p.byGroup[old.group] == 0 {
			delete(p.byGroup, old.group)
		}
	}
	h.about = a
}
