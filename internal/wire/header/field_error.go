// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package header

import (
	"fmt"
	"unicode/utf8"
)

// FieldError is the error for a missing or malformed field of a request. Its text is sent to the peer.
type FieldError struct {
	Field  string // key in extFields
	Value  string // received value, "" if missing
	Reason string // "is missing", "is not an int32", ...
}

// maxShownValue is the maximum length of Value in the error text, in bytes.
const maxShownValue = 64

// Error returns a text such as: header field queueId "x" is not an int32.
func (e *FieldError) Error() string {
	if e.Value == "" {
		return fmt.Sprintf("header field %s %s", e.Field, e.Reason)
	}
	v := e.Value
	if len(v) > maxShownValue {
		n := maxShownValue
		for n > 0 && !utf8.RuneStart(v[n]) {
			n--
		}
		v = v[:n] + "..."
	}
	return fmt.Sprintf("header field %s %q %s", e.Field, v, e.Reason)
}
