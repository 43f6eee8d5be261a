// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package javajson

import (
	"bytes"
	"fmt"
	"reflect"
)

// Error is the error for text that cannot be decoded.
type Error struct {
	Pos    int    // position in the text, bytes; within a key that contains JSON, the position of the key
	Field  string // path of the field, separated by dots; "" at the top level
	Reason string
}

func (e *Error) Error() string {
	if e.Field == "" {
		return fmt.Sprintf("JSON at byte %d: %s", e.Pos, e.Reason)
	}
	return fmt.Sprintf("JSON at byte %d, in %s: %s", e.Pos, e.Field, e.Reason)
}

// Limits of the decoder. Memory is limited by the text that was read so far, so that a text that needs too much is refused
// early. Few values need more memory than text: offsets like 0:0 need ten times as much.
const (
	maxDepth         = 128      // nesting depth
	freeMemory       = 64 << 10 // memory before any text is read, bytes
	memoryPerByte    = 16       // additional memory per byte of text
	untrustedPerByte = 4        // the same for UnmarshalUntrusted
)

var byteOrderMark = []byte("\xEF\xBB\xBF")

// Unmarshal decodes b to the value that v points to. An empty text is decoded as null.
//
// It accepts the same extensions of JSON as fastjson:
//   - keys without quotes, and numbers and objects as map keys
//   - single quotes, surplus commas, comments, a byte order mark, and {"$ref":"$.path"}
//   - numbers and booleans for strings, and strings, fractions and booleans for integers
//   - null and "" for any type, an object for a list of one element, and [] for an object
//
// Unknown keys are ignored. Keys match regardless of case, '_' and '-'. If a key occurs repeatedly, the last value is used.
// Missing fields keep their value, or the default that a Defaulter sets.
//
// Integers that overflow, unknown enum ordinals, text after the value and malformed JSON return an *Error.
func Unmarshal(b []byte, v any) error { return unmarshal(b, v, memoryPerByte) }

// UnmarshalUntrusted is Unmarshal for the bodies of requests, which anybody can send: it needs at most 4 bytes of memory per
// byte of text, and 64 KiB.
func UnmarshalUntrusted(b []byte, v any) error { return unmarshal(b, v, untrustedPerByte) }

func unmarshal(b []byte, v any, perByte int) error {
	rv := reflect.ValueOf(v)
	if rv.Kind() != reflect.Pointer || rv.IsNil() {
		panic(fmt.Sprintf("javajson: Unmarshal into %T", v))
	}
	budget := freeMemory
	r := &reader{b: b, budget: &budget, perByte: perByte}
	if bytes.HasPrefix(b, byteOrderMark) {
		r.pos = len(byteOrderMark)
	}
	if err := r.space(); err != nil {
		return err
	}
	if r.pos == len(b) {
		rv.Elem().SetZero()
		return nil
	}
	if err := planOf(rv.Type().Elem()).decode(r, rv.Elem()); err != nil {
		return err
	}
	if err := r.space(); err != nil {
		return err
	}
	if r.pos < len(b) {
		return r.fail("text after the value")
	}
	return nil
}
