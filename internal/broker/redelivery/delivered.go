// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package redelivery

import (
	"fmt"

	"github.com/goddard-mq/goddard/internal/broker/move"
	"github.com/goddard-mq/goddard/internal/wire/message"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Delivered is a set of messages that waited in a system topic and were delivered, by the physical offset at which they waited.
//
// A delivered message has this offset in the field for the offset of a half message (message.Record.PreparedOffset). So a broker that
// becomes the master of its replica group finds out what the last master has delivered after it saved its progress.
type Delivered map[int64]struct{}

// FindDelivered returns the messages whose delivery, or whose moved copy, is in the log between two physical offsets.
func FindDelivered(log interface {
	EachRecord(from int64, use func(r *message.Record) bool) error
}, from, to int64) (Delivered, error) {
	found := Delivered{}
	err := log.EachRecord(from, func(r *message.Record) bool {
		if r.PhysicalOffset >= to {
			return false
		}
		if r.PreparedOffset > 0 && string(r.Topic) != protocol.TopicWheelTimer { // there it is the time at which the message is due
			found[r.PreparedOffset] = struct{}{}
		}
		if origin, moved := move.OriginOf(r); moved {
			found[origin.Previous] = struct{}{}
		}
		return true
	})
	if err != nil {
		return nil, fmt.Errorf("find out which delayed messages were delivered: %w", err)
	}
	return found, nil
}

// Has reports whether the message at a physical offset was delivered.
func (d Delivered) Has(physicalOffset int64) bool {
	_, ok := d[physicalOffset]
	return ok
}
