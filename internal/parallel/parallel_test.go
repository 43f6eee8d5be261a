// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package parallel

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"
)

func TestEach(t *testing.T) {
	t.Parallel()
	for _, tt := range []struct {
		situation string
		limit     int
		takes     []time.Duration // how long the call for each item takes
		wantEnds  []time.Duration // when the call for each item ends
	}{
		{"no items", 2, nil, nil},
		{"one item", 2, []time.Duration{3}, []time.Duration{3}},
		{"fewer items than the limit", 8, []time.Duration{3, 1, 2}, []time.Duration{3, 1, 2}},
		{"a limit of one", 1, []time.Duration{3, 1, 2}, []time.Duration{3, 4, 6}},
		{"a slow item delays no other", 2, []time.Duration{9, 1, 1, 1}, []time.Duration{9, 1, 2, 3}},
	} {
		t.Run(tt.situation, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				began := time.Now()
				ends := make([]time.Duration, len(tt.takes))
				Each(tt.limit, tt.takes, func(i int, takes time.Duration) {
					time.Sleep(takes)
					ends[i] += time.Since(began)
				})
				if !slices.Equal(ends, tt.wantEnds) {
					t.Errorf("the calls end after %v, want %v", ends, tt.wantEnds)
				}
			})
		})
	}
}
