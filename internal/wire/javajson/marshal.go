// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package javajson

import "reflect"

// Dialect is the form of the encoded JSON.
type Dialect uint8

const (
	Bare     Dialect = iota // map keys can be unquoted integers and objects; UTF-8 and '/' are not escaped
	Standard                // legal JSON: map keys are strings; '/' is written as \/, non-ASCII as \uXXXX (fastjson: BrowserCompatible)
)

// Appender is a type that encodes itself.
type Appender interface {
	AppendJSON(dst []byte, d Dialect) []byte
}

// Raw is JSON text that is encoded and decoded unchanged. An empty Raw is encoded as null.
type Raw []byte

// AppendJSON appends r to dst.
func (r Raw) AppendJSON(dst []byte, _ Dialect) []byte {
	if len(r) == 0 {
		return append(dst, "null"...)
	}
	return append(dst, r...)
}

// ParseJSON sets r to a copy of raw.
func (r *Raw) ParseJSON(raw []byte) error {
	*r = append((*r)[:0:0], raw...)
	return nil
}

// Marshal returns v as JSON. Struct fields are sorted by name and maps by key, and there is no white space. It panics if v
// contains types that JSON does not support, such as functions.
func Marshal(v any, d Dialect) []byte { return Append(nil, v, d) }

// Append appends v as JSON to dst. See Marshal.
func Append(dst []byte, v any, d Dialect) []byte {
	if v == nil {
		return append(dst, "null"...)
	}
	rv := reflect.ValueOf(v)
	return planOf(rv.Type()).encode(dst, rv, d)
}
