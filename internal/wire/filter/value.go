// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package filter

import (
	"bytes"
	"cmp"
	"math"
)

// kind is the type of a value.
type kind uint8

const (
	kindNull kind = iota
	kindBoolean
	kindInt32 // an integer literal of 32 bits: values compared with it must also have 32 bits
	kindInt64
	kindFloat
	kindText
	kindFailed // the evaluation failed
)

// value is the value of a node.
type value struct {
	kind kind
	bits uint64 // booleans: 0 or 1; integers: two's complement; floats: IEEE 754
	text []byte
}

func booleanValue(b bool) value {
	if b {
		return value{kind: kindBoolean, bits: 1}
	}
	return value{kind: kindBoolean}
}

// integerValue returns i as a value of the smallest possible kind.
func integerValue(i int64) value {
	if int64(int32(i)) == i {
		return value{kind: kindInt32, bits: uint64(i)}
	}
	return value{kind: kindInt64, bits: uint64(i)}
}

func floatValue(f float64) value { return value{kind: kindFloat, bits: math.Float64bits(f)} }
func textValue(b []byte) value   { return value{kind: kindText, text: b} }

func (v value) boolean() bool  { return v.bits != 0 }
func (v value) integer() int64 { return int64(v.bits) }
func (v value) float() float64 { return math.Float64frombits(v.bits) }
func (v value) number() bool   { return v.kind >= kindInt32 && v.kind <= kindFloat }

// widened returns a number as a float.
func (v value) widened() float64 {
	if v.kind == kindFloat {
		return v.float()
	}
	return float64(v.integer())
}

// negated returns -v, and null if v is not a number. Literals are not negative, so the result cannot overflow.
func (v value) negated() value {
	switch v.kind {
	case kindInt32, kindInt64:
		v.bits = -v.bits
		return v
	case kindFloat:
		return floatValue(-v.float())
	case kindFailed:
		return v
	}
	return value{}
}

// same reports whether two values have the same kind and the same bits.
func (v value) same(o value) bool {
	return v.kind == o.kind && v.bits == o.bits && bytes.Equal(v.text, o.text)
}

// compare converts two values that are not null to the same kind and compares them. comparable is false if the kinds are
// incompatible, which means that the values are unequal. ok is false if a string cannot be converted.
func compare(l, r value) (order int, comparable, ok bool) {
	switch {
	case l.kind == kindText && r.kind == kindText:
		return bytes.Compare(l.text, r.text), true, true
	case l.kind == kindText && r.number():
		if l, ok = l.as(r.kind); !ok {
			return 0, false, false
		}
	case l.number() && r.kind == kindText:
		if r, ok = r.as(l.kind); !ok {
			return 0, false, false
		}
	case l.kind == kindText && r.kind == kindBoolean:
		l = booleanValue(bytes.EqualFold(l.text, []byte("true")))
	case l.kind == kindBoolean && r.kind == kindText:
		return 0, false, false // RocketMQ casts in the wrong direction
	}
	switch {
	case l.kind == kindBoolean && r.kind == kindBoolean:
		return cmp.Compare(l.bits, r.bits), true, true
	case !l.number() || !r.number():
		return 0, false, true
	case l.kind == kindFloat || r.kind == kindFloat:
		return compareFloats(l.widened(), r.widened()), true, true
	}
	return cmp.Compare(l.integer(), r.integer()), true, true
}

// compareFloats works like Java's Double.compareTo: NaN is the largest value and equal to itself, and -0 is less than 0.
func compareFloats(l, r float64) int {
	switch {
	case l < r:
		return -1
	case l > r:
		return 1
	case l == r && l != 0:
		return 0
	}
	return cmp.Compare(rank(l), rank(r))
}

// rank returns the order of equal or unordered numbers: -0, then others, then NaN.
func rank(f float64) int {
	switch {
	case f != f:
		return 2
	case f == 0 && math.Signbit(f):
		return 0
	}
	return 1
}

// as converts a string to a number of the given kind.
func (v value) as(k kind) (value, bool) {
	switch k {
	case kindInt32:
		i, ok := parseInteger(v.text, math.MaxInt32)
		return value{kind: k, bits: uint64(i)}, ok
	case kindInt64:
		i, ok := parseInteger(v.text, math.MaxInt64)
		return value{kind: k, bits: uint64(i)}, ok
	}
	f, ok := parseFloat(v.text)
	return floatValue(f), ok
}
