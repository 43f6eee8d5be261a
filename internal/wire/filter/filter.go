// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package filter

import "slices"

// Filter selects messages of a topic by the hash of their tags or by an expression. The store applies it when it reads. The
// zero value matches no message. A Filter is immutable.
type Filter struct {
	all   bool
	codes []int32
	expr  *Expr
}

// All returns a filter that matches every message.
func All() Filter { return Filter{all: true} }

// fewCodes is the number of hashes up to which they are searched linearly.
const fewCodes = 16

// Tags returns a filter that matches messages whose tags have one of the hashes (message.HashString). Different tags can
// have the same hash; clients compare the tags themselves. The caller must not change codes afterwards.
func Tags(codes []int32) Filter {
	if len(codes) > fewCodes && !slices.IsSorted(codes) {
		codes = slices.Sorted(slices.Values(codes))
	}
	return Filter{codes: codes}
}

// SQL returns a filter that matches messages whose properties match the expression.
func SQL(e *Expr) Filter { return Filter{expr: e} }

// MatchesAll reports whether the filter matches every message.
func (f *Filter) MatchesAll() bool { return f.all }

// Expr returns the expression, nil for a filter by tags.
func (f *Filter) Expr() *Expr { return f.expr }

// MatchTags reports whether a message with this tags code may match. For an expression it is always true. Codes are
// truncated to 32 bits, as in RocketMQ: those of delayed messages are longer.
func (f *Filter) MatchTags(code int64) bool {
	if f.all || f.expr != nil {
		return true
	}
	if len(f.codes) > fewCodes {
		_, found := slices.BinarySearch(f.codes, int32(code))
		return found
	}
	return slices.Contains(f.codes, int32(code))
}

// MatchProperties reports whether a message for which MatchTags is true matches.
func (f *Filter) MatchProperties(properties []byte) bool {
	return f.expr == nil || f.expr.Match(properties)
}

// NeedsProperties reports whether MatchProperties must be called.
func (f *Filter) NeedsProperties() bool { return f.expr != nil }
