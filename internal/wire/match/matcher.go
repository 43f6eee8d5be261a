// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package match

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/goddard-mq/goddard/internal/text/jsonescape"
	"github.com/goddard-mq/goddard/internal/wire/filter"
	"github.com/goddard-mq/goddard/internal/wire/message"
)

// Matcher holds compiled Conditions. A message matches if both Properties and Body return true. A Matcher is safe for
// concurrent use.
type Matcher struct {
	tags      []string
	key       string
	liteTopic string
	sql       *filter.Expr
	text      []byte
	gbk       gbkText
	fields    []field
}

// Compile checks and compiles conditions.
func Compile(c Conditions) (*Matcher, error) {
	for name, text := range c.texts() {
		if len(*text) > maxTextBytes {
			return nil, fmt.Errorf("the condition %s has %d bytes: want at most %d", name, len(*text), maxTextBytes)
		}
	}
	if len(c.Fields) > maxFields {
		return nil, fmt.Errorf("the search has %d JSON fields: want at most %d", len(c.Fields), maxFields)
	}
	if err := filter.CheckTags(c.Tags); err != nil {
		return nil, fmt.Errorf("invalid tags: %w", err)
	}
	m := &Matcher{key: c.Key, liteTopic: c.LiteTopic, text: []byte(c.Body), gbk: newGBKText(c.Body)}
	for tag := range strings.SplitSeq(c.Tags, "||") {
		if tag = strings.TrimSpace(tag); tag != "" && tag != "*" {
			m.tags = append(m.tags, tag)
		}
	}
	if c.SQL != "" {
		err := filter.Check(c.SQL)
		if err == nil {
			m.sql, err = filter.Compile(c.SQL)
		}
		if err != nil {
			return nil, fmt.Errorf("invalid SQL92 expression: %w", err)
		}
	}
	for _, text := range c.Fields {
		f, err := parseField(text)
		if err != nil {
			return nil, fmt.Errorf("invalid JSON field %.80q: %w", text, err)
		}
		m.fields = append(m.fields, f)
	}
	return m, nil
}

// Properties reports whether the encoded properties of a message meet the conditions.
func (m *Matcher) Properties(properties []byte) bool {
	if len(m.tags) > 0 && !slices.Contains(m.tags, string(property(properties, message.PropTags))) {
		return false
	}
	if m.liteTopic != "" && m.liteTopic != string(property(properties, message.PropLiteTopic)) {
		return false
	}
	if m.key != "" && !hasKey(properties, m.key) {
		return false
	}
	return m.sql == nil || m.sql.Match(properties)
}

func property(properties []byte, name string) []byte {
	value, _ := message.FindProperty(properties, name)
	return value
}

func hasKey(properties []byte, key string) bool {
	for other := range bytes.SplitSeq(property(properties, message.PropKeys), []byte(" ")) {
		if string(other) == key {
			return true
		}
	}
	return string(property(properties, message.PropUniqueKey)) == key
}

// NeedsBody reports whether a condition concerns the body. If none does, the caller need not decompress bodies.
func (m *Matcher) NeedsBody() bool { return len(m.text) > 0 || len(m.fields) > 0 }

// Body reports whether a decompressed body meets the conditions, and adds what it has found to seen.
func (m *Matcher) Body(body []byte, seen *Seen) bool {
	*seen |= SeenBody
	matches := m.hasText(body)
	if len(m.fields) == 0 {
		return matches
	}
	document := parseBody(body)
	if document.Exists() {
		*seen |= SeenJSON
	}
	for i := range m.fields {
		// A path must not count as absent only because another condition has failed first.
		if matches || *seen&seenOf(i, HasPath) == 0 {
			found := m.fields[i].inBody(body, document)
			*seen |= seenOf(i, found)
			matches = matches && found&HasValue != 0
		}
	}
	return matches
}

func (m *Matcher) hasText(body []byte) bool {
	if jsonescape.Contains(body, m.text) {
		return true
	}
	mayBeEscapedGBK := m.gbk.wide > 0 && bytes.IndexByte(body, '\\') >= 0 && !utf8.Valid(body)
	return (mayBeEscapedGBK || m.gbk.mayBeIn(body)) && jsonescape.Contains(fromGBK(body), m.text)
}

// ScratchBytes estimates the memory that Body needs for decoded copies of a body.
func (m *Matcher) ScratchBytes(body []byte) int {
	if !m.NeedsBody() || (bytes.IndexByte(body, '\\') < 0 && utf8.Valid(body)) {
		return 0
	}
	if len(m.fields) == 0 && m.gbk.wide == 0 {
		return len(body)
	}
	return 2 * len(body)
}
