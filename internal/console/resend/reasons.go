// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package resend

import (
	"cmp"
	"slices"

	"github.com/goddard-mq/goddard/internal/text/errorpattern"
)

type ReasonCount struct {
	Reason string `json:"reason" doc:"failure reason; empty if the consumer did not report a reason"`
	Count  int64  `json:"count" doc:"number of messages that failed for this reason"`
}

// SortedReasons returns the ten most frequent reasons.
func SortedReasons(counts map[string]int64) []ReasonCount {
	list := []ReasonCount{}
	for reason, n := range counts {
		list = append(list, ReasonCount{reason, n})
	}
	slices.SortFunc(list, func(a, b ReasonCount) int {
		return cmp.Or(cmp.Compare(b.Count, a.Count), cmp.Compare(a.Reason, b.Reason))
	})
	return list[:min(len(list), 10)]
}

// SortedPatterns returns the ten most frequent patterns of the reasons.
func SortedPatterns(counts map[string]int64) []errorpattern.Group {
	groups := errorpattern.Groups{}
	for reason, n := range counts {
		groups.Add(reason, n)
	}
	return groups.Sorted()[:min(len(groups), 10)]
}

// Uncounted returns how many of a number of messages have none of the patterns.
func Uncounted(total int64, patterns []errorpattern.Group) int64 {
	for _, p := range patterns {
		total -= p.Count
	}
	return total
}
