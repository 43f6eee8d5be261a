// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package history

// The file, its journal, state records and pages all hold a list of entries. Each number is a signed varint.
//
//	entry  group, topic, queue id, since, size of the steps, steps
//	name   its size and its bytes, or -1 for the name in the entry before
//	step   2 × (committed - committed before) + irregular, delivered - committed,
//	       and only if irregular is 1: begin - end before, end - begin, committed - from, to - delivered
//
// A regular step begins at the end and the committed offset of the step before, is as long, and reaches up to delivered.
// The first step of an entry is compared with zeros.

import (
	"encoding/binary"
	"errors"
	"iter"
)

// entry is a change of the history. It appends steps to a track. An entry without steps names only a group or only a
// topic, and removes its tracks.
type entry struct {
	key
	since int64 // is ignored if the track exists
	steps []byte
}

// appendEntry encodes an entry. before is the key of the preceding entry, or nil.
func appendEntry(dst []byte, before *key, e *entry) []byte {
	dst = appendName(dst, e.group, before != nil && before.group == e.group)
	dst = appendName(dst, e.topic, before != nil && before.topic == e.topic)
	return append(appendNumbers(dst, int64(e.queue), e.since, int64(len(e.steps))), e.steps...)
}

func appendName(dst []byte, name string, repeated bool) []byte {
	if repeated {
		return appendNumbers(dst, -1)
	}
	return append(appendNumbers(dst, int64(len(name))), name...)
}

func appendNumbers(dst []byte, numbers ...int64) []byte {
	for _, n := range numbers {
		dst = binary.AppendVarint(dst, n)
	}
	return dst
}

func regularStep(before step, committed, delivered int64) step {
	return step{
		begin:     before.end,
		end:       before.end + (before.end - before.begin),
		from:      before.committed,
		to:        delivered,
		committed: committed,
		delivered: delivered,
	}
}

func appendStep(dst []byte, before, s step) []byte {
	head := 2 * (s.committed - before.committed)
	if s == regularStep(before, s.committed, s.delivered) {
		return appendNumbers(dst, head, s.delivered-s.committed)
	}
	return appendNumbers(dst, head+1, s.delivered-s.committed, s.begin-before.end, s.end-s.begin, s.committed-s.from, s.to-s.delivered)
}

var errDamaged = errors.New("the history of consumer groups is damaged")

// decoder reads entries or steps. After the first fault, it has nothing left to read.
type decoder struct {
	rest []byte
	err  error
}

func (d *decoder) fail() {
	d.rest = nil
	d.err = errDamaged
}

func (d *decoder) number() int64 {
	n, size := binary.Varint(d.rest)
	if size <= 0 {
		d.fail()
		return 0
	}
	d.rest = d.rest[size:]
	return n
}

func (d *decoder) bytes(size int64) (b []byte) {
	if size < 0 || size > int64(len(d.rest)) {
		d.fail()
		return nil
	}
	b, d.rest = d.rest[:size], d.rest[size:]
	return b
}

func (d *decoder) name(before string) string {
	if size := d.number(); size != -1 {
		return string(d.bytes(size))
	}
	return before
}

func (d *decoder) entries() iter.Seq[*entry] {
	return func(yield func(*entry) bool) {
		var e entry
		for len(d.rest) > 0 {
			e.group = d.name(e.group)
			e.topic = d.name(e.topic)
			e.queue = int32(d.number())
			e.since = d.number()
			e.steps = d.bytes(d.number())
			if d.err != nil || !yield(&e) {
				return
			}
		}
	}
}

func (d *decoder) steps() iter.Seq[step] {
	return func(yield func(step) bool) {
		var before step
		for len(d.rest) > 0 {
			head := d.number()
			committed := before.committed + head>>1
			s := regularStep(before, committed, committed+d.number())
			if head&1 != 0 {
				s.begin += d.number()
				s.end = s.begin + d.number()
				s.from = committed - d.number()
				s.to += d.number()
			}
			if d.err != nil || !yield(s) {
				return
			}
			before = s
		}
	}
}
