// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package subgroup

import (
	"fmt"

	"github.com/goddard-mq/goddard/internal/broker/consume/canary/split"
	"github.com/goddard-mq/goddard/internal/store"
	"github.com/goddard-mq/goddard/internal/wire/message"
)

// StartOffset returns the offset of the first message of a queue that is stored at or above a physical offset, or the
// end of the queue if there is no such message. It may read the disk and the tiered store.
func (t *Table) StartOffset(topic string, queueID int32, physicalOffset int64) (int64, error) {
	low, high := t.d.Store.QueueRange(topic, queueID)
	// The first probe is the last message, because a new subgroup usually starts behind it.
	for probe := high - 1; low < high; probe = low + (high-low)/2 {
		position, found, err := t.positionAt(topic, queueID, probe)
		if err != nil {
			return 0, fmt.Errorf("search queue %d of topic %s: %w", queueID, topic, err)
		}
		if found && position < physicalOffset {
			low = probe + 1
		} else {
			high = probe
		}
	}
	return low, nil
}

// positionAt returns the split.Position of the first message at or behind an offset of a queue. Compaction and damage leave
// gaps in the offsets, so that message can have a higher offset.
func (t *Table) positionAt(topic string, queueID int32, offset int64) (position int64, found bool, err error) {
	entries := t.d.Store.Entries(topic, queueID, offset, 1)
	if len(entries) == 1 && !entries[0].Filler() {
		return entries[0].PhysicalOffset, true, nil
	}
	request := store.ReadRequest{Topic: topic, QueueID: queueID, Offset: offset, MaxCount: 1, Inspection: true}
	for {
		records, result := t.d.Store.Read(nil, &request)
		if result.Status == store.Found {
			var r message.Record
			_, err := message.DecodeRecord(records, &r, false)
			return split.Position(&r), err == nil, err
		}
		if result.Err != nil || result.Next <= request.Offset {
			return 0, false, result.Err
		}
		request.Offset = result.Next
	}
}
