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

// Resume starts the checks of a transaction again. r is its half message, or the copy in TRANS_CHECK_MAX_TIME_TOPIC. If
// the transaction is pending, its count of checks begins at 0, and again is nil. If it was given up, again is a new
// half message, which must be in its queue before the next call. Resume refuses a transaction that has had another
// outcome since, or whose message was resent.
func (m *Manager) Resume(r *message.Record) (again *store.Message, err error) {
	h, err := decodeGivenUp(r)
	if err != nil {
		return nil, protocol.Errorf(protocol.SystemError, "%v", err)
	}
	lastHalf, lastCopy := h.asNewest(), h.asNewest()
	err = errors.Join(m.findNewest(protocol.TopicTransHalf, lastHalf),
		m.findNewest(protocol.TopicTransCheckMax, lastCopy))
	if err != nil {
		return nil, fmt.Errorf("find out whether the transaction was resumed before: %w", err)
	}
	// The newest record of the transaction decides.
	givenUp := lastCopy.physicalOffset > lastHalf.physicalOffset ||
		(string(r.Topic) == protocol.TopicTransCheckMax && lastHalf.physicalOffset == r.PhysicalOffset)
	if !givenUp {
		if givenUp, err = m.pending.restartChecks(lastHalf.position); !givenUp {
			return nil, err
		}
	} else if m.resends().Find(0, lastCopy.queueOffset) != nil {
		return nil, protocol.Errorf(protocol.SystemError,
			"the message of the transaction was resent, or it was resumed before, so a commit could deliver it twice")
	}
	properties := appendWithout(nil, r.Properties, message.PropCheckTimes, message.PropPreparedQueueOff, message.PropCRC32)
	copied := h.copyTo(protocol.TopicTransHalf, 0, appendWithout(nil, properties, propUnasked, "", ""))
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
		return false, protocol.Errorf(protocol.SystemError, "the transaction has ended with a commit or a rollback")
	default:
		return false, protocol.Errorf(protocol.SystemError, "%s%s before", protocol.ErrDecided, decision)
	}
}
