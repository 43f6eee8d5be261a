// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package redelivery

import (
	"context"
	"fmt"
	"time"

	"github.com/goddard-mq/goddard/internal/broker/deferred/relocate"
	"github.com/goddard-mq/goddard/internal/disk/vfs"
	"github.com/goddard-mq/goddard/internal/sleep"
	"github.com/goddard-mq/goddard/internal/wire/message"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Delivered is a set of messages that waited in a system topic and were delivered, by the physical offset at which they waited.
//
// A delivered message has this offset in the field for the offset of a half message (message.Record.PreparedOffset). So a broker that
// becomes the master of its broker group finds out what the last master has delivered after it saved its progress.
type Delivered map[int64]struct{}

// Log is the part of store.Store that is searched for messages that were already delivered.
type Log interface {
	EachRecord(from int64, use func(r *message.Record) bool) error
}

const (
	// findPatience is how long FindDelivered waits for an unreadable log. All due messages wait with it.
	findPatience = time.Minute
	// findRetry is the time between two attempts of FindDelivered.
	findRetry = time.Second
)

// FindDelivered returns the messages whose delivery, or whose moved copy, is in the log between two physical offsets.
//
// A message that the result lacks is delivered twice. So after a temporary read error, FindDelivered tries again for
// findPatience, or until ctx ends. With an error, it returns the messages that it has found so far.
func FindDelivered(ctx context.Context, log Log, from, to int64) (Delivered, error) {
	found := Delivered{}
	began := time.Now()
	for {
		err := found.addFrom(log, from, to)
		if err == nil {
			return found, nil
		}
		temporary := !vfs.DataLost(err) && time.Since(began) < findPatience
		if !temporary || !sleep.For(ctx, findRetry) {
			return found, fmt.Errorf("find out which delayed messages were delivered: %w", err)
		}
	}
}

// addFrom adds the deliveries that the log has between two physical offsets.
func (d Delivered) addFrom(log Log, from, to int64) error {
	return log.EachRecord(from, func(r *message.Record) bool {
		if r.PhysicalOffset >= to {
			return false
		}
		if r.PreparedOffset > 0 && string(r.Topic) != protocol.TopicWheelTimer { // there it is the time at which the message is due
			d[r.PreparedOffset] = struct{}{}
		}
		if origin, moved := relocate.OriginOf(r); moved {
			d[origin.Previous] = struct{}{}
		}
		return true
	})
}

// Has reports whether the message at a physical offset was delivered.
func (d Delivered) Has(physicalOffset int64) bool {
	_, ok := d[physicalOffset]
	return ok
}
