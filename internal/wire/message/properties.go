// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package message

import (
	"bytes"
	"maps"
	"slices"
	"strings"
)

// Properties are encoded as text: name 0x01 value 0x02, repeated. The last 0x02 can be missing; RocketMQ 4.9 never writes
// it. The first 0x01 separates name and value, and neither may be empty. Malformed properties are ignored, as in RocketMQ.
const (
	nameEnd  = 0x01
	valueEnd = 0x02
)

// nextProperty returns the first property and the rest of props. ok is false if the property is malformed.
func nextProperty(props []byte) (name, value, rest []byte, ok bool) {
	piece := props
	if i := bytes.IndexByte(props, valueEnd); i >= 0 {
		piece, rest = props[:i], props[i+1:]
	}
	i := bytes.IndexByte(piece, nameEnd)
	if i <= 0 || i == len(piece)-1 {
		return nil, nil, rest, false
	}
	return piece[:i:i], piece[i+1 : len(piece) : len(piece)], rest, true
}

// FindProperty returns the value of a property. If the name occurs repeatedly, the last value counts. The value aliases
// props.
func FindProperty(props []byte, name string) (value []byte, ok bool) {
	at := len(name) // position of the 0x01
	if at == 0 || strings.IndexByte(name, nameEnd) >= 0 {
		return nil, false
	}
	for len(props) > at+1 {
		end := bytes.IndexByte(props, valueEnd)
		if end < 0 {
			end = len(props)
		}
		if end > at+1 && props[at] == nameEnd && string(props[:at]) == name {
			value, ok = props[at+1:end:end], true
		}
		if end == len(props) {
			break
		}
		props = props[end+1:]
	}
	return value, ok
}

// FindProperties finds several properties in one pass. It sets values[i] to the value of names[i], or leaves it unchanged
// if there is none. Names must not be empty or contain 0x01.
func FindProperties(props []byte, names []string, values [][]byte) {
	for len(props) > 0 {
		piece := props
		if i := bytes.IndexByte(props, valueEnd); i >= 0 {
			piece, props = props[:i:i], props[i+1:]
		} else {
			props = nil
		}
		for i, name := range names {
			at := len(name) // position of the 0x01
			if at < len(piece)-1 && piece[at] == nameEnd && string(piece[:at]) == name {
				values[i] = piece[at+1 : len(piece) : len(piece)]
				break
			}
		}
	}
}

// EachProperty calls f for each property in order until f returns false. Name and value alias props.
func EachProperty(props []byte, f func(name, value []byte) bool) {
	for len(props) > 0 {
		name, value, rest, ok := nextProperty(props)
		if ok && !f(name, value) {
			return
		}
		props = rest
	}
}

// ParseProperties returns the properties as a map (RocketMQ: MessageDecoder.string2messageProperties).
func ParseProperties(props []byte) map[string]string {
	m := make(map[string]string)
	EachProperty(props, func(name, value []byte) bool {
		m[string(name)] = string(value)
		return true
	})
	return m
}

// AppendProperty appends a property to the property text dst. It adds the 0x02 that the last property in dst may lack.
func AppendProperty(dst []byte, name, value string) []byte {
	if n := len(dst); n > 0 && dst[n-1] != valueEnd {
		dst = append(dst, valueEnd)
	}
	dst = append(dst, name...)
	dst = append(dst, nameEnd)
	dst = append(dst, value...)
	return append(dst, valueEnd)
}

// AppendProperties appends the properties in m to the property text dst, sorted by name.
func AppendProperties(dst []byte, m map[string]string) []byte {
	for _, name := range slices.Sorted(maps.Keys(m)) {
		dst = AppendProperty(dst, name, m[name])
	}
	return dst
}

// manyProperties is the number of properties above which a map finds duplicate names faster than a linear search.
const manyProperties = 32

// piece is the position of a property in a text: the name is text[start:name], the value text[name+1:end].
type piece struct{ start, name, end int }

// NormalizeProperties appends the properties in props to dst, in the same order and with a 0x02 after each. It leaves out
// malformed ones, those with a name in drop, and all but the last of those with the same name.
func NormalizeProperties(dst, props []byte, drop ...string) []byte {
	var few [manyProperties]piece
	pieces := few[:0]
	for start := 0; start < len(props); {
		end := len(props)
		if i := bytes.IndexByte(props[start:], valueEnd); i >= 0 {
			end = start + i
		}
		if i := bytes.IndexByte(props[start:end], nameEnd); i > 0 && start+i < end-1 {
			pieces = append(pieces, piece{start, start + i, end})
		}
		start = end + 1
	}
	var last map[string]int // index of the last property by name
	if len(pieces) > manyProperties {
		last = make(map[string]int)
		for i, p := range pieces {
			last[string(props[p.start:p.name])] = i
		}
	}
	for i, p := range pieces {
		name := props[p.start:p.name]
		if slices.Contains(drop, string(name)) {
			continue
		}
		if last != nil && last[string(name)] != i || last == nil && hasName(props, pieces[i+1:], name) {
			continue
		}
		dst = append(dst, props[p.start:p.end]...)
		dst = append(dst, valueEnd)
	}
	return dst
}

// hasName reports whether one of the pieces has the name.
func hasName(props []byte, pieces []piece, name []byte) bool {
	for _, p := range pieces {
		if p.name-p.start == len(name) && bytes.Equal(props[p.start:p.name], name) {
			return true
		}
	}
	return false
}
