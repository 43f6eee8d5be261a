// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package store

import (
	"encoding/binary"
	"hash/crc32"

	"github.com/goddard-mq/goddard/internal/wire/message"
)

// The checksum in a record covers only its body. Recovery builds queues from its other fields, so the mark has a sum of their checksums, for
// the records after the checkpoint. If it differs, a broker in a group is not elected, and copies these records again.

// fieldChecksum returns a checksum of a record without its body. It returns 0 if there is no record, as for a message in a damaged part.
func fieldChecksum(record []byte) int64 {
	be := binary.BigEndian
	if len(record) < message.BodyPos(0) || be.Uint32(record) != uint32(len(record)) {
		return 0
	}
	body := message.BodyPos(int32(be.Uint32(record[message.PosSysFlag:])))
	if body > len(record) {
		return 0
	}
	topic := min(int64(body)+int64(be.Uint32(record[body-4:])), int64(len(record)))
	return int64(crc32.Update(crc32.Checksum(record[:body], castagnoli), castagnoli, record[topic:]))
}

// addChecksum is called with each record that the scan finds.
func (r *recovery) addChecksum(record []byte, physicalOffset int64) {
	if physicalOffset < r.mark.Dispatched || physicalOffset >= r.visible {
		return
	}
	sum := fieldChecksum(record)
	r.dispatched.sum += sum
	if physicalOffset < r.mark.SumEnd {
		r.sum += sum
	}
}

// compareChecksum reports damage if the scan has found all records that the sum in the mark covers, but they have changed.
func (r *recovery) compareChecksum(logEnd int64) error {
	m := &r.mark
	if m.SumEnd == 0 || r.sum == m.Sum || m.SumEnd > min(logEnd, r.visible) || max(r.lastBad, r.log.Min()) > m.Dispatched {
		return nil
	}
	r.changed = true
	r.dispatched.sum += m.Sum - r.sum // so that another start before the next checkpoint finds it, too
	r.logger.Error("commit log is damaged in a header, topic or properties; a message may be lost unless another broker has it",
		"file", r.log.Files().Path(m.Dispatched), "offset", m.Dispatched, "bytes", m.SumEnd-m.Dispatched)
	return r.reportDamage(m.Dispatched)
}
