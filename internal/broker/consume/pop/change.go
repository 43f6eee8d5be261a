// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package pop

import (
	"encoding/binary"
	"errors"
	"fmt"
	"math"
)

// operation is the first byte of an encoded change. See docs/internals/formats/pop.md.
type operation byte

const (
	opSubscription operation = 1 + iota // group, topic: of the changes that follow
	opQueue                             // id: of the changes that follow
	opStart                             // offset: creates the queue, or replaces it by one without leases
	opDrop                              // removes the queue
	opCursor                            // offset
	opOrder                             // ordered, attempt
	opLease                             // lease
	opRemove                            // offset of a lease
	opHolder                            // offset of a lease, holder; needs data format 5
)

// name identifies a subscription. The topic is the one that stores the messages, so it can be a retry topic.
type name struct{ group, topic string }

// key identifies the state of a group in a queue.
type key struct {
	name
	id int32
}

// change is a change of a queue.
type change struct {
	op      operation
	lease   // only the offset, except with opLease
	ordered bool
	attempt string
	holder  string
}

func atOffset(op operation, offset int64) change { return change{op: op, offset: offset} }

// encoder writes changes. Offsets and times are differences from those of the change before, so a lease usually takes 5 bytes.
type encoder struct {
	buffer []byte
	key    key
	last   lease
}

// restart makes the changes that follow readable without those before.
func (e *encoder) restart() { e.key = key{} }

func (e *encoder) add(k key, c change) {
	b := e.buffer
	if k.name != e.key.name {
		b = appendText(appendText(append(b, byte(opSubscription)), k.group), k.topic)
		e.key, e.last = key{name: k.name}, lease{}
	}
	if k.id != e.key.id {
		b = binary.AppendVarint(append(b, byte(opQueue)), int64(k.id))
		e.key.id = k.id
	}
	b = append(b, byte(c.op))
	switch c.op {
	case opOrder:
		b = appendText(binary.AppendVarint(b, bit(c.ordered)), c.attempt)
	case opStart, opCursor, opRemove, opLease, opHolder:
		b = binary.AppendVarint(b, c.offset-e.last.offset)
		e.last.offset = c.offset
	}
	if c.op == opHolder {
		b = appendText(b, c.holder)
	}
	if c.op == opLease {
		b = binary.AppendVarint(b, c.popTime-e.last.popTime)
		b = binary.AppendVarint(b, c.visibleAt-e.last.visibleAt)
		b = binary.AppendVarint(b, int64(c.redeliveries)<<1|bit(c.uncounted))
		e.last = c.lease
	}
	e.buffer = b
}

func appendText(b []byte, s string) []byte {
	return append(binary.AppendVarint(b, int64(len(s))), s...)
}

func bit(set bool) int64 {
	if set {
		return 1
	}
	return 0
}

// decoder reads what an encoder has written, and keeps the first error.
type decoder struct {
	rest []byte
	err  error
}

var errValue = errors.New("a value is cut off or out of range")

// number reads a number from low to high.
func (d *decoder) number(low, high int64) int64 {
	v, n := binary.Varint(d.rest)
	if n <= 0 || v < low || v > high {
		d.err = errValue
		return 0
	}
	d.rest = d.rest[n:]
	return v
}

// after reads a difference and returns its sum with last, which must not be negative.
func (d *decoder) after(last int64) int64 { return last + d.number(-last, math.MaxInt64-last) }

func (d *decoder) text() string {
	n := d.number(0, math.MaxInt32)
	if n > int64(len(d.rest)) {
		d.err = errValue
		return ""
	}
	s := string(d.rest[:n])
	d.rest = d.rest[n:]
	return s
}

// decode calls use for each change in b, up to the first one that is invalid.
func decode(b []byte, use func(key, change)) error {
	d := decoder{rest: b}
	var k key
	var last lease
	for len(d.rest) > 0 {
		at, c := len(b)-len(d.rest), change{op: operation(d.rest[0])}
		d.rest = d.rest[1:]
		switch c.op {
		case opSubscription:
			k, last = key{group: d.text(), topic: d.text()}, lease{}
		case opQueue:
			k.id = int32(d.number(0, math.MaxInt32))
		case opDrop:
		case opOrder:
			c.ordered, c.attempt = d.number(0, 1) == 1, d.text()
		case opStart, opCursor, opRemove:
			c.offset = d.after(last.offset)
			last.offset = c.offset
		case opHolder:
			c.offset, c.holder = d.after(last.offset), d.text()
			last.offset = c.offset
		case opLease:
			c.offset, c.popTime, c.visibleAt = d.after(last.offset), d.after(last.popTime), d.after(last.visibleAt)
			flags := d.number(0, math.MaxUint32)
			c.redeliveries, c.uncounted = int32(flags>>1), flags&1 == 1
			last = c.lease
		default:
			d.err = fmt.Errorf("unknown operation %d", c.op)
		}
		if d.err == nil && (k.group == "" || k.topic == "") {
			d.err = errors.New("the group or the topic is missing")
		}
		if d.err != nil {
			return fmt.Errorf("decode the state of POP consumers at byte %d: %w", at, d.err)
		}
		if c.op > opQueue {
			use(k, c)
		}
	}
	return nil
}
