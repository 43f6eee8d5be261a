// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package protocol

import (
	"math"
	"math/bits"

	"github.com/goddard-mq/goddard/internal/wire/header"
)

// fieldReader parses header values on the hot path, without reflection. It allocates only for an invalid value, and keeps
// the first error.
type fieldReader struct {
	field string // current field, for errors
	err   *header.FieldError
}

func (r *fieldReader) fault(value []byte, reason string) {
	if r.err == nil {
		r.err = &header.FieldError{Field: r.field, Value: string(value), Reason: reason}
	}
}

func (r *fieldReader) missing(field string) {
	if r.err == nil {
		r.err = &header.FieldError{Field: field, Reason: "is missing"}
	}
}

// require reports the first name that has a bit in required but not in seen.
func (r *fieldReader) require(required, seen int, names []string) {
	if missing := required &^ seen; missing != 0 {
		r.missing(names[bits.TrailingZeros(uint(missing))])
	}
}

// fieldIndex returns the index of key in names, -1 if it is not there.
func fieldIndex(names []string, key []byte) int {
	for i, name := range names {
		if string(key) == name {
			return i
		}
	}
	return -1
}

// failed returns the first error.
func (r *fieldReader) failed() error {
	if r.err == nil {
		return nil // a nil *FieldError in an error interface would not be nil
	}
	return r.err
}

func (r *fieldReader) int32(b []byte) int32 {
	n, ok := parseInt(b)
	if !ok || n < math.MinInt32 || n > math.MaxInt32 {
		r.fault(b, "is not a 32-bit number")
		return 0
	}
	return int32(n)
}

func (r *fieldReader) int64(b []byte) int64 {
	n, ok := parseInt(b)
	if !ok {
		r.fault(b, "is not a 64-bit number")
	}
	return n
}

// bool works like Java's Boolean.parseBoolean: "true" in upper or lower case is true, everything else is false.
func (r *fieldReader) bool(b []byte) bool {
	return len(b) == 4 && b[0]|0x20 == 't' && b[1]|0x20 == 'r' && b[2]|0x20 == 'u' && b[3]|0x20 == 'e'
}

// parseInt works like Java's Long.parseLong for ASCII digits with an optional sign.
func parseInt(b []byte) (int64, bool) {
	negative := false
	if len(b) > 0 && (b[0] == '-' || b[0] == '+') {
		negative = b[0] == '-'
		b = b[1:]
	}
	if len(b) == 0 {
		return 0, false
	}
	var n uint64
	for _, c := range b {
		if c < '0' || c > '9' || n > math.MaxInt64/10 {
			return 0, false
		}
		n = n*10 + uint64(c-'0')
	}
	switch {
	case negative && n <= 1<<63:
		return -int64(n), true
	case !negative && n < 1<<63:
		return int64(n), true
	}
	return 0, false
}
