// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package timer

import (
	"hash/crc32"
	"math"
	"math/bits"
	"slices"

	"github.com/goddard-mq/goddard/internal/store/timerfile"
)

const (
	pageSize  = 4096
	pageSlots = pageSize / timerfile.SlotSize
	pageCount = timerfile.SlotCount / pageSlots
)

// wheel is the content of the file timerwheel. It is in memory only where slots have entries.
type wheel struct {
	precision int64
	pages     [pageCount]*wheelPage
	used      [timerfile.SlotCount / 64]uint64 // a bit for each slot with entries
	dirty     []int                            // pages that differ from the file
	sum       uint64                           // checksum of the file, when the dirty pages are written
	first     int64                            // position of the first unit of all slots; 0: unknown
}

// wheelPage is the part of the wheel that is written at once.
type wheelPage struct {
	data  [pageSize]byte
	used  int // slots with entries
	sum   uint64
	dirty bool
}

// place returns the place of a slot in the ring.
func (w *wheel) place(time int64) int { return int(time / w.precision % timerfile.SlotCount) }

// page returns a page to be changed.
func (w *wheel) page(i int) *wheelPage {
	p := w.pages[i]
	if p == nil {
		p = &wheelPage{}
		w.pages[i] = p
	}
	if !p.dirty {
		p.dirty = true
		w.dirty = append(w.dirty, i)
	}
	return p
}

// number returns the number of the slot at a place, 0 if it has no entries.
func (w *wheel) number(place int) int64 {
	if w.used[place/64]>>(place%64)&1 == 0 {
		return 0
	}
	return w.at(place).Number
}

// get returns the slot of a time. ok is false if it has no entries.
func (w *wheel) get(time int64) (s timerfile.Slot, ok bool) {
	place := w.place(time)
	if n := w.number(place); n == 0 || n != time/w.precision {
		return timerfile.Slot{First: noUnit, Last: noUnit}, false
	}
	return w.at(place), true
}

func (w *wheel) at(place int) timerfile.Slot {
	return timerfile.DecodeSlot(w.pages[place/pageSlots].data[place%pageSlots*timerfile.SlotSize:])
}

func (w *wheel) put(time int64, s timerfile.Slot) {
	place := w.place(time)
	p := w.page(place / pageSlots)
	if bit := uint64(1) << (place % 64); w.used[place/64]&bit == 0 {
		w.used[place/64] |= bit
		p.used++
	}
	s.Number = time / w.precision
	s.Encode(p.data[place%pageSlots*timerfile.SlotSize:])
}

// clear removes the entries of a slot.
func (w *wheel) clear(time int64) {
	place := w.place(time)
	if w.used[place/64]>>(place%64)&1 == 0 {
		return
	}
	if w.at(place).First <= w.first {
		w.first = 0
	}
	p := w.page(place / pageSlots)
	p.used--
	w.used[place/64] &^= 1 << (place % 64)
	clear(p.data[place%pageSlots*timerfile.SlotSize:][:timerfile.SlotSize])
}

// add adds a unit to its slot. A unit that the slot has already is ignored, so that the log can be replayed.
func (w *wheel) add(u *timerfile.Unit) {
	s, ok := w.get(u.Slot)
	switch {
	case !ok:
		s.First = u.Position
	case u.Position <= s.Last:
		return
	}
	s.Last = u.Position
	if u.Delete {
		s.Count--
	} else {
		s.Count++
	}
	w.put(u.Slot, s)
}

// next returns the time of the first slot with entries at or after from. All slots with entries must be within one turn of
// the ring.
func (w *wheel) next(from int64) (time int64, ok bool) {
	start := w.place(from)
	word := w.used[start/64] &^ (1<<(start%64) - 1)
	for i := 0; ; i++ {
		at := (start/64 + i) % len(w.used)
		if word != 0 {
			if n := w.number(at*64 + bits.TrailingZeros64(word)); n >= from/w.precision {
				return n * w.precision, true
			}
			return 0, false // the next turn of the ring
		}
		if i == len(w.used) {
			return 0, false
		}
		word = w.used[(at+1)%len(w.used)]
	}
}

// firstUnit returns the lowest position of a unit in the slots, or math.MaxInt64.
func (w *wheel) firstUnit() int64 {
	if w.first > 0 {
		return w.first
	}
	first := int64(math.MaxInt64)
	for i, word := range w.used {
		for ; word != 0; word &= word - 1 {
			first = min(first, w.at(i*64+bits.TrailingZeros64(word)).First)
		}
	}
	if first < math.MaxInt64 {
		w.first = first
	}
	return first
}

// pageWrite is a run of pages to be written to the file.
type pageWrite struct {
	page int // the first one
	data []byte
}

// takeDirty returns the pages that must be written, in the order of the file. They count as written.
func (w *wheel) takeDirty() []pageWrite {
	slices.Sort(w.dirty)
	var writes []pageWrite
	for _, i := range w.dirty {
		p := w.pages[i]
		w.sum -= p.sum
		p.sum, p.dirty = sumOfPage(i, p.data[:]), false
		w.sum += p.sum
		if n := len(writes); n == 0 || writes[n-1].page+len(writes[n-1].data)/pageSize != i {
			writes = append(writes, pageWrite{page: i})
		}
		last := &writes[len(writes)-1]
		last.data = append(last.data, p.data[:]...)
		if p.used == 0 {
			w.pages[i] = nil
		}
	}
	w.dirty = w.dirty[:0]
	return writes
}

// failed marks pages that could not be written.
func (w *wheel) failed(writes []pageWrite) {
	for _, write := range writes {
		for i := range len(write.data) / pageSize {
			w.page(write.page + i)
		}
	}
}

var (
	zeroPage   [pageSize]byte
	castagnoli = crc32.MakeTable(crc32.Castagnoli)
)

// sumOfPage returns the checksum of a page. That of the file is the sum of all pages; zeros do not count.
func sumOfPage(i int, data []byte) uint64 {
	if string(data) == string(zeroPage[:]) {
		return 0
	}
	sum := crc32.Checksum(data, castagnoli)
	return uint64(sum)<<32 | uint64(sum^uint32(i)*0x9E3779B1)
}

// load adds the content of the file from a page on. Slots that have no entries, or are at a wrong place, are ignored.
func (w *wheel) load(page int, data []byte) {
	for ; len(data) >= pageSize; page, data = page+1, data[pageSize:] {
		sum := sumOfPage(page, data[:pageSize])
		if sum == 0 {
			continue
		}
		p := &wheelPage{data: [pageSize]byte(data), sum: sum}
		w.sum += sum
		for i := range pageSlots {
			place := page*pageSlots + i
			if n := timerfile.DecodeSlot(p.data[i*timerfile.SlotSize:]).Number; n > 0 && n%timerfile.SlotCount == int64(place) {
				w.used[place/64] |= 1 << (place % 64)
				p.used++
			}
		}
		w.pages[page] = p
	}
}
