// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package parallel runs the iterations of a loop on a limited number of goroutines, or ahead of their use.
package parallel

import "golang.org/x/sync/errgroup"

// For calls f for each number from 0 to n-1, and returns when all calls have returned. At most limit calls run at the
// same time; limit must be positive. The numbers are handed out in ascending order. If n is 1, For starts no goroutine.
func For(limit, n int, f func(i int)) {
	if n == 1 {
		f(0)
		return
	}
	var calls errgroup.Group
	calls.SetLimit(limit)
	for i := range n {
		calls.Go(func() error { f(i); return nil })
	}
	_ = calls.Wait()
}

// Each is like [For], but calls f with the index and the value of each item.
func Each[T any](limit int, items []T, f func(i int, item T)) {
	For(limit, len(items), func(i int) { f(i, items[i]) })
}
