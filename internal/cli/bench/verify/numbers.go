// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package verify

import (
	"slices"
	"sort"
)

// span holds the numbers from first to last, inclusive.
type span struct{ first, last int64 }

// numbers is a set. Its spans are sorted, and do not touch each other.
type numbers []span

// find returns the index of the first span that ends at n or later.
func (s numbers) find(n int64) int {
	return sort.Search(len(s), func(i int) bool { return s[i].last >= n })
}

func (s numbers) has(n int64) bool {
	i := s.find(n)
	return i < len(s) && s[i].first <= n
}

// with adds n to the set. Like append, it may reuse the memory of s.
func (s numbers) with(n int64) numbers {
	i := s.find(n - 1)
	if i == len(s) || s[i].first > n+1 {
		return slices.Insert(s, i, span{n, n})
	}
	s[i] = span{min(s[i].first, n), max(s[i].last, n)}
	if i+1 < len(s) && s[i+1].first == s[i].last+1 {
		s[i].last = s[i+1].last
		return slices.Delete(s, i+1, i+2)
	}
	return s
}

// without returns a new set with the numbers of s that are not in other.
func (s numbers) without(other numbers) (rest numbers) {
	for _, own := range s {
		for i := other.find(own.first); i < len(other) && other[i].first <= own.last; i++ {
			if own.first < other[i].first {
				rest = append(rest, span{own.first, other[i].first - 1})
			}
			own.first = other[i].last + 1
		}
		if own.first <= own.last {
			rest = append(rest, own)
		}
	}
	return rest
}

func (s numbers) count() (n int64) {
	for _, part := range s {
		n += part.last - part.first + 1
	}
	return n
}
