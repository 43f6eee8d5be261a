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
	kindInteger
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

func integerValue(i int64) value { return value{kind: kindInteger, bits: uint64(i)} }
func floatValue(f float64) value { return value{kind: kindFloat, bits: math.Float64bits(f)} }
func textValue(b []byte) value   { return value{kind: kindText, text: b} }

func (v value) boolean() bool  { return v.bits != 0 }
func (v value) integer() int64 { return int64(v.bits) }
func (v value) float() float64 { return math.Float64frombits(v.bits) }
func (v value) number() bool   { return v.kind == kindInteger || v.kind == kindFloat }

// widened returns a number as a float.
func (v value) widened() float64 {
	if v.kind == kindFloat {
		return v.float()
	}
	return float64(v.integer())
}

// negated returns -v for a number. Literals are not negative, so the result cannot overflow.
func (v value) negated() value {
	if v.kind == kindFloat {
		return floatValue(-v.float())
	}
	return integerValue(-v.integer())
}

// compare converts two values that are not null to the same kind and compares them. comparable is false if the kinds are
// incompatible, which means that the values are unequal. ok is false if a string cannot be converted.
func compare(l, r value) (order int, comparable, ok bool) {
	switch {
	case l.kind == kindText && r.kind == kindText:
		return bytes.Compare(l.text, r.text), true, true
	case l.kind == kindText && r.number():
		if l, ok = numberOf(l.text); !ok {
			return 0, false, false
		}
	case l.number() && r.kind == kindText:
		if r, ok = numberOf(r.text); !ok {
			return 0, false, false
		}
	case l.kind == kindText && r.kind == kindBoolean:
		l = booleanValue(bytes.EqualFold(l.text, []byte("true")))
	}
	switch {
	case l.kind == kindBoolean && r.kind == kindBoolean:
		return cmp.Compare(l.bits, r.bits), true, true
	case !l.number() || !r.number():
		return 0, false, true
	}
	return compareNumbers(l, r), true, true
}

// compareNumbers compares two numbers by value. Two integers are compared exactly, also beyond the precision of a float.
func compareNumbers(l, r value) int {
	if l.kind == kindInteger && r.kind == kindInteger {
		return cmp.Compare(l.integer(), r.integer())
	}
	return cmp.Compare(l.widened(), r.widened())
}

// numberOf converts a string to a number, and reports whether it is one.
func numberOf(text []byte) (value, bool) {
	if i, ok := parseInteger(text); ok {
		return integerValue(i), true
	}
	f, ok := parseFloat(text)
	return floatValue(f), ok
}
