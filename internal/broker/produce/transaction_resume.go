// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package produce

import (
	"github.com/goddard-mq/goddard/internal/broker/deferred/relocate"
	"github.com/goddard-mq/goddard/internal/store"
	"github.com/goddard-mq/goddard/internal/wire/message"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// ResumeChecks restarts the checks of the transaction whose message is at a physical offset, see transaction.Manager.Resume.
// It blocks until the transaction is pending. It is safe for concurrent use.
func (h *Sender) ResumeChecks(physicalOffset int64) error {
	h.resuming.Lock()
	defer h.resuming.Unlock()
	if err := h.admit(); err != nil {
		return err
	}
	if h.d.Store.Released() < h.resumedEnd { // Resume would not find the half message of the last call.
		return protocol.Errorf(protocol.SystemBusy, "the last resumed transaction is not stored safely yet: try again")
	}
	var r message.Record
	_, err := h.d.Store.ViewRecord(nil, h.d.Transactions.Locate(physicalOffset), &r)
	if err != nil || !h.isQueued(&r) { // the body of a message can look like a record
		return protocol.Errorf(protocol.SystemError, "%s, %d", protocol.ErrNoMessageAt, physicalOffset)
	}
	again, err := h.d.Transactions.Resume(&r)
	if again == nil {
		return err
	}
	name, _ := message.FindProperty(r.Properties, message.PropRealTopic)
	first, _ := relocate.OriginOf(&r)
	if t := h.d.Topics.GetBytes(name); t == nil || t.Since > first.PhysicalOffset {
		return topicMissing(string(name))
	}
	h.inFlight.Add(1)
	defer h.inFlight.Add(-1)
	result := make(appendResult, 1)
	h.d.Store.Append(again, result)
	h.d.Store.Commit()
	appended := <-result
	if appended.Status.Stored() || appended.Unconfirmed() {
		h.resumedEnd = appended.PhysicalOffset + 1
	}
	if code, remark := h.outcome(&appended); code != protocol.Success {
		return &protocol.Error{Code: code, Remark: remark}
	}
	return nil
}

// isQueued reports whether the queue of a record has it, in the log or in a segment.
func (h *Sender) isQueued(r *message.Record) bool {
	entries := h.d.Store.Entries(string(r.Topic), r.QueueID, r.QueueOffset, 1)
	return len(entries) == 1 && entries[0].PhysicalOffset == r.PhysicalOffset
}

// appendResult is a store.Waiter for a caller that blocks.
type appendResult chan store.Appended

func (c appendResult) Appended(a *store.Appended) { c <- *a }
func (appendResult) Flush()                       {}
