// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package transaction

import (
	"errors"
	"fmt"

	"github.com/goddard-mq/goddard/internal/store"
	"github.com/goddard-mq/goddard/internal/wire/message"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Resume starts the checks of a transaction again. r is its half message, or the copy in TRANS_CHECK_MAX_TIME_TOPIC. If the transaction is
// pending, its count of checks begins at 0, and again is nil. If it was given up, the caller must append again, a new half message, before the
// next call.
func (m *Manager) Resume(r *message.Record) (again *store.Message, err error) {
	givenUp, asHalf := string(r.Topic) == protocol.TopicTransCheckMax, *r
	if givenUp {
		asHalf.Topic = []byte(protocol.TopicTransHalf)
	}
	h, err := Decode(&asHalf)
	if err != nil {
		return nil, protocol.Errorf(protocol.SystemError, "%v", err)
	}
	if !givenUp {
		if givenUp, err = m.pending.restartChecks(position{h.First.QueueOffset, h.First.PhysicalOffset}); !givenUp {
			return nil, err
		}
	}
	resumed, found, err := m.findResumed(&h)
	if err != nil {
		return nil, fmt.Errorf("read the pending transactions: %w", err)
	}
	if found { // a second half message would be delivered, too
		if givenUp, err = m.pending.restartChecks(resumed); !givenUp {
			return nil, err
		}
	}
	copied := h.copyTo(protocol.TopicTransHalf, 0, appendWithout(nil, r.Properties, message.PropCheckTimes, message.PropPreparedQueueOff, message.PropCRC32))
	copied.SysFlag = message.WithTransaction(r.SysFlag, 0)
	return &copied, nil
}

// restartChecks sets the count of checks of a pending transaction to 0. It returns an error if the transaction has ended, unless it was given up.
func (p *pending) restartChecks(first position) (givenUp bool, err error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	at := p.locateLocked(first)
	switch h, decision := p.halves[at.queueOffset], p.decisionLocked(at.queueOffset); {
	case h != nil && h.ending != 0:
		return false, protocol.Errorf(protocol.SystemError, "the transaction is being %s: try again", h.ending)
	case h != nil:
		h.checks = 0
		p.changes++
		return false, nil
	case decision == Discard:
		return true, nil
	case decision == 0:
		return false, protocol.Errorf(protocol.SystemError, "the transaction has ended. If it was given up, use the offset id of its message in %s", protocol.TopicTransCheckMax)
	default:
		return false, protocol.Errorf(protocol.SystemError, "%s%s before", protocol.ErrDecided, decision)
	}
}

// findResumed returns the pending half message that an earlier Resume has made of a transaction.
func (m *Manager) findResumed(of *Half) (at position, found bool, err error) {
	id := of.identity()
	var later []position
	m.pending.each(func(h *half) {
		if a := h.about; h.physicalOffset > of.Record.PhysicalOffset && (a == nil || a.topic == id.topic && a.group == id.group) {
			later = append(later, position{h.queueOffset, h.physicalOffset})
		}
	})
	var r record
	for _, at := range later {
		h, err := m.read(&r, at.physicalOffset)
		if err != nil && !errors.Is(err, store.ErrNoMessage) {
			return at, false, err
		}
		if err == nil && h.identity() == id && r.BornTimestamp == of.Record.BornTimestamp {
			return at, true, nil
		}
	}
	return position{}, false, nil
}
