// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package recordsum

import (
	"encoding/binary"
	"hash/crc32"
)

const (
	// slotSpan is the number of log bytes for each slot. It is the size of the shortest header of a record. So bytes in
	// a message body that look like a record never fall into the slot of a real record.
	slotSpan     = 88
	pageSize     = 4096
	slotsPerPage = pageSize/4 - 1
	pageSpan     = slotSpan * slotsPerPage // is the number of log bytes for each page
)

// page holds the checksums of the records that begin in one range of the log. An empty slot is 0.
//
//	 0        4        8             4092     4096
//	+--------+--------+-------------+--------+
//	| slot 0 | slot 1 | ...         | crc    |
//	+--------+--------+-------------+--------+
//
// The crc is the CRC-32C of the slots, with the number of the page as its initial value. So a page that the disk has
// written to a wrong place is invalid.
type page [pageSize]byte

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// locate returns the number of the page and the slot for a physical offset.
func locate(offset int64) (number int64, slot int) {
	return offset / pageSpan, int(offset % pageSpan / slotSpan)
}

func (p *page) get(slot int) uint32 { return binary.BigEndian.Uint32(p[4*slot:]) }

func (p *page) set(slot int, sum uint32) { binary.BigEndian.PutUint32(p[4*slot:], sum) }

// slots returns the page without its crc.
func (p *page) slots() []byte { return p[:4*slotsPerPage] }

func (p *page) crc(number int64) uint32 { return crc32.Update(uint32(number), castagnoli, p.slots()) }

// seal sets the checksum of the page.
func (p *page) seal(number int64) { p.set(slotsPerPage, p.crc(number)) }

// valid reports whether the checksum of the page is right.
func (p *page) valid(number int64) bool { return p.get(slotsPerPage) == p.crc(number) }
