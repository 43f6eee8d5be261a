// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package client

import (
	"maps"
	"strings"

	"github.com/goddard-mq/goddard/internal/wire/message"
)

// propertyReader reads the properties of a series of messages, with a pattern that it learns from them. The zero value
// is ready to use.
type propertyReader struct {
	pattern *propertyPattern
	misses  int // the number of messages in a row that did not match the pattern
}

// patternFrom is the number of misses after which a propertyReader builds a new pattern. A pattern pays off only if
// many messages use it.
const patternFrom = 8

// read has the effect of m.setProperties(text).
func (r *propertyReader) read(m *Received, text string) {
	if r.pattern.apply(m, text) {
		r.misses = 0
		return
	}
	m.setProperties(text)
	r.misses++
	if r.misses == patternFrom {
		*r = propertyReader{pattern: newPropertyPattern(text)}
	}
}

// propertyPattern speeds up reading the properties of a queue's messages. These usually have the same names in the same
// order, and differ only in a few values, such as the id. Copying the map Received.System and replacing those values is
// faster than building the map.
type propertyPattern struct {
	entries []patternEntry
	system  map[string]string
}

type patternEntry struct {
	name, value string
	reserved    bool
}

// newPropertyPattern returns the pattern of some encoded properties, or nil if a reserved name occurs twice.
func newPropertyPattern(text string) *propertyPattern {
	p := new(propertyPattern)
	// Copy the text, so that the maps of other messages do not keep the body of its message alive.
	for name, value := range properties(strings.Clone(text)) {
		e := patternEntry{name: name, value: value, reserved: message.IsReserved(name)}
		p.entries = append(p.entries, e)
		switch {
		case !e.reserved:
		case p.system == nil:
			p.system = map[string]string{name: value}
		case p.system[name] != "":
			return nil
		default:
			p.system[name] = value
		}
	}
	return p
}

// apply reports whether text matches the pattern. If so, it has the effect of m.setProperties(text). p may be nil.
func (p *propertyPattern) apply(m *Received, text string) bool {
	var buffer [16]string
	values, ok := p.match(buffer[:0], text)
	if !ok {
		return false
	}
	m.properties = text
	m.Attempts = m.Attempt - 1
	m.System = maps.Clone(p.system)
	for i, e := range p.entries {
		if e.reserved && values[i] != e.value {
			m.System[e.name] = values[i]
		}
		m.setField(e.name, values[i])
	}
	return true
}

// match appends the values in text to dst, and reports whether text has exactly the names of the pattern.
func (p *propertyPattern) match(dst []string, text string) (values []string, ok bool) {
	if p == nil {
		return nil, false
	}
	for _, e := range p.entries {
		end := strings.IndexByte(text, '\x02')
		if end < 0 {
			end = len(text)
		}
		n := len(e.name)
		if end <= n+1 || text[:n] != e.name || text[n] != '\x01' {
			return nil, false
		}
		dst = append(dst, text[n+1:end])
		text = text[min(end+1, len(text)):]
	}
	return dst, text == ""
}
