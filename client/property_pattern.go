// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package client

import (
	"maps"
	"strings"

	"github.com/goddard-mq/goddard/internal/wire/message"
)

// propertyPattern speeds up reading the properties of a pull's messages. These usually have the same names in the same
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

// patternFrom is the number of messages of a pull that are read without a pattern. It pays off only in long pulls.
const patternFrom = 8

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

// apply has the effect of m.setProperties(text). p may be nil.
func (p *propertyPattern) apply(m *Received, text string) {
	var buffer [16]string
	values, ok := p.match(buffer[:0], text)
	if !ok {
		m.setProperties(text)
		return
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
