// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package match

// Seen is a set of facts about the compared bodies, which can explain why a search has no match. The operator | merges
// two sets. The bits are part of the protocol.
type Seen int64

// These facts concern whole bodies.
const (
	SeenBody Seen = 1 << iota // a body was compared
	SeenJSON                  // a body began as JSON
	bodyBits = iota
)

// Finding is a set of facts about one JSON field.
type Finding uint8

// These are the facts about a field.
const (
	HasPath     Finding = 1 << iota // the path exists
	HasObject                       // the path leads to an object
	HasSimilar                      // the value differs only in case, surrounding spaces or type
	HasValue                        // the value matches
	findingBits = iota
)

func seenOf(field int, f Finding) Seen { return Seen(f) << (bodyBits + field*findingBits) }

// FieldReport describes what a search has seen of one of its fields.
type FieldReport struct {
	Path, Value string // are the two sides of the condition, as the user wrote them
	Finding     Finding
}

// Fields returns a report for each field of the conditions.
func (m *Matcher) Fields(seen Seen) []FieldReport {
	reports := make([]FieldReport, len(m.fields))
	for i, f := range m.fields {
		bits := seen >> (bodyBits + i*findingBits)
		reports[i] = FieldReport{f.givenPath, f.givenValue, Finding(bits & (1<<findingBits - 1))}
	}
	return reports
}
