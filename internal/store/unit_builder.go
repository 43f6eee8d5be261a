// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package store

import (
	"strconv"
	"time"

	"github.com/goddard-mq/goddard/internal/wire/message"
)

// unitBuilder computes the content of the unit of a record. A unit is the entry of a message in a consume queue.
type unitBuilder struct {
	delayOf    func(level int) time.Duration                            // is Deps.DelayOf
	filterBits func(dst []byte, topic string, properties []byte) []byte // is Deps.FilterBits, and may be nil
}

// tagsCode returns the tags code for the unit of a message, which is normally the hash of the message's tags. For a
// message that waits with a delay level, it returns the delay in milliseconds instead. The tags code of such a message
// is its store time plus that delay.
func (ub *unitBuilder) tagsCode(topic, properties []byte) (code, delay int64, delayed bool) {
	if string(topic) == scheduleTopic {
		if text, ok := message.FindProperty(properties, message.PropDelay); ok {
			if level, err := strconv.Atoi(string(text)); err == nil && level > 0 {
				return 0, ub.delayOf(level).Milliseconds(), true
			}
		}
	}
	if tags, ok := message.FindProperty(properties, message.PropTags); ok {
		return message.TagsCode(tags), 0, false
	}
	return 0, 0, false
}

// tagsCodeOf returns the tags code of a stored record.
func (ub *unitBuilder) tagsCodeOf(r *message.Record) int64 {
	code, delay, delayed := ub.tagsCode(r.Topic, r.Properties)
	if delayed {
		return r.StoreTimestamp + delay
	}
	return code
}

// queueRecordOf returns the fields of a record that its queue stores.
func (ub *unitBuilder) queueRecordOf(rec *message.Record) queueRecord {
	first, next := OffsetsOf(rec)
	return queueRecord{
		physicalOffset: rec.PhysicalOffset,
		queueOffset:    first,
		size:           rec.Size,
		messages:       int32(next - first),
		tagsCode:       ub.tagsCodeOf(rec),
		storeTime:      rec.StoreTimestamp,
	}
}

// addExt completes r with the data for ConsumeQueueExt, if the queue uses that extension. dst is scratch memory for the
// filter bits. addExt returns the memory to pass as dst in the next call.
func (ub *unitBuilder) addExt(q *queue, r *queueRecord, properties, dst []byte) []byte {
	r.ext = q.HasExt()
	if !r.ext || ub.filterBits == nil {
		return dst
	}
	if bits := ub.filterBits(dst[:0], q.name().Topic, properties); len(bits) > 0 {
		r.filterBits = bits
		return bits
	}
	return dst
}
