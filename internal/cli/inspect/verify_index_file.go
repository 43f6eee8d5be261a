// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package inspect

import (
	"encoding/binary"
	"fmt"
	"math"

	"github.com/goddard-mq/goddard/internal/store/keyindex"
	"github.com/goddard-mq/goddard/internal/wire/message"
)

// indexFileCheck checks an index file: first its entries in order, then header and slots.
type indexFileCheck struct {
	x      *IndexFile
	before *IndexFile // nil: it is the first one
	newest []int32    // newest entry of each slot, computed from the entries
	used   int32      // number of slots with an entry
	last   keyindex.Entry
	faults []indexFault
}

// indexFault is a kind of fault that occurs once or repeatedly in a file.
type indexFault struct {
	kind  string
	n     int32 // number of the first entry with the fault
	what  string
	count int64
}

func (c *indexFileCheck) begin(x, before *IndexFile) {
	c.x, c.before, c.used, c.last, c.faults = x, before, 0, keyindex.Entry{}, nil
	if int64(cap(c.newest)) < int64(x.Slots) {
		c.newest = make([]int32, x.Slots)
	}
	c.newest = c.newest[:x.Slots]
	clear(c.newest)
}

// addFault adds a fault of entry n.
func (c *indexFileCheck) addFault(n int32, kind, what string) {
	for i := range c.faults {
		if c.faults[i].kind == kind {
			c.faults[i].count++
			return
		}
	}
	c.faults = append(c.faults, indexFault{kind, n, what, 1})
}

// checkEntry checks the next entry of the file.
func (c *indexFileCheck) checkEntry(n int32, e keyindex.Entry) {
	c.last = e
	if e.Hash < 0 {
		c.addFault(n, "hash", fmt.Sprintf("hash %d is negative", e.Hash))
		return
	}
	if n == 1 && e.Physical != c.x.Header.BeginPhysical {
		c.addFault(n, "header", fmt.Sprintf("the header begins at %d, but the first entry points at %d", c.x.Header.BeginPhysical, e.Physical))
	}
	slot := e.Hash % c.x.Slots
	if before := c.newest[slot]; e.Before != before {
		c.addFault(n, "chain", fmt.Sprintf("the previous entry in its slot is %d, but it refers to %d", before, e.Before))
	}
	if c.newest[slot] == 0 {
		c.used++
	}
	c.newest[slot] = n
}

// checkRecord compares the times of an entry and in the header with the record of the entry. The seconds of the first entry
// are relative to the end time of the previous file, so they cannot be checked if that file is deleted.
func (c *indexFileCheck) checkRecord(n int32, e keyindex.Entry, r *message.Record) {
	h := &c.x.Header
	begin := h.BeginTime
	if n == 1 {
		if begin != r.StoreTimestamp {
			c.addFault(n, "header", fmt.Sprintf("the header begins at %s, but the first message was stored at %s", timeOf(begin), timeOf(r.StoreTimestamp)))
		}
		if c.before == nil {
			return
		}
		begin = c.before.Header.EndTime
	}
	if n == h.Count-1 && h.EndTime != r.StoreTimestamp {
		c.addFault(n, "header", fmt.Sprintf("the header ends at %s, but the last message was stored at %s", timeOf(h.EndTime), timeOf(r.StoreTimestamp)))
	}
	if seconds := min(max((r.StoreTimestamp-begin)/1000, 0), math.MaxInt32); int64(e.Seconds) != seconds {
		c.addFault(n, "time", fmt.Sprintf("%d s after the start, but the message was stored after %d s", e.Seconds, seconds))
	}
}

// endIndexFile checks header and slots, and adds the findings about the file.
func (v *verifier) endIndexFile() error {
	c := &v.index.file
	if x := c.x; x.Slots > 0 {
		if x.Header.Count > 1 && c.last.Physical != x.Header.EndPhysical {
			c.addFault(x.Header.Count-1, "header", fmt.Sprintf("the header ends at %d, but the last entry points at %d", x.Header.EndPhysical, c.last.Physical))
		}
		if x.Header.Slots != c.used {
			c.addFault(x.Header.Count, "header", fmt.Sprintf("the header counts %d used slots, but the entries use %d", x.Header.Slots, c.used))
		}
		if err := v.slots(c); err != nil {
			return err
		}
	}
	for _, fault := range c.faults {
		at, what := c.x.EntryAt(fault.n), fmt.Sprintf("entry %d: %s", fault.n, fault.what)
		switch fault.kind {
		case "header":
			at, what = 0, fault.what
		case "slot":
			at, what = keyindex.SlotOffset(fault.n), fmt.Sprintf("slot %d: %s", fault.n, fault.what)
		}
		n := fault.n
		if fault.kind == "slot" || fault.kind == "header" {
			n = math.MaxInt32
		}
		if fault.count > 1 {
			what += fmt.Sprintf(" (%d such faults in this file)", fault.count)
		}
		v.addIndex(c.x, v.severityOf(c.x, n), at, what)
	}
	return nil
}

// slots compares the slots with the newest entries.
func (v *verifier) slots(c *indexFileCheck) error {
	src := v.index.r.src
	block := make([]byte, walkBlock)
	for slot := int32(0); slot < c.x.Slots; {
		b := block[:min(int64(len(block)), int64(c.x.Slots-slot)*keyindex.SlotSize)]
		n, err := src.read(b, keyindex.SlotOffset(slot))
		if err != nil {
			return fmt.Errorf("read %s: %w", c.x.Path, err)
		}
		if n < keyindex.SlotSize {
			return nil // short files are reported by findIndex
		}
		for b = b[:n]; len(b) >= keyindex.SlotSize; b, slot = b[keyindex.SlotSize:], slot+1 {
			named, newest := int32(binary.BigEndian.Uint32(b)), c.newest[slot]
			if named == newest {
				continue
			}
			counted, err := v.committedEntry(c.x, src, named)
			if err != nil {
				return err
			}
			if counted != newest {
				c.addFault(slot, "slot", fmt.Sprintf("it refers to entry %d, but the newest is %d", named, newest))
			} else if !v.crashed {
				c.addFault(slot, "slot", fmt.Sprintf("it refers to entry %d, but the header counts %d", named, c.x.Header.Count-1))
			}
		}
	}
	return nil
}

// committedEntry follows the chain from entry n to the first entry that the header counts. After a crash, slots can refer to
// entries that are not counted.
func (v *verifier) committedEntry(x *IndexFile, src *source, n int32) (int32, error) {
	for n >= x.Header.Count {
		var b [keyindex.EntrySize]byte
		got, err := src.read(b[:], x.EntryAt(n))
		if err != nil {
			return 0, fmt.Errorf("read %s: %w", x.Path, err)
		}
		e := keyindex.DecodeEntry(b[:])
		if got < len(b) || e.Before >= n {
			return 0, nil
		}
		n = e.Before
	}
	return max(n, 0), nil
}
