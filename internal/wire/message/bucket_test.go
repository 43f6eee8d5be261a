// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package message

import "testing"

// The numbers are those of Guava's Hashing.consistentHash(key.hashCode(), buckets).
func TestBucketsAreThoseOfJava(t *testing.T) {
	t.Parallel()
	for key, want := range map[string][4]int32{"a": {0, 0, 18, 346}, "order-1": {0, 3, 3, 489}, "订单": {0, 1, 7, 50}, "zzzzzzzzzzzzzzzz": {0, 3, 10, 64}} {
		for i, buckets := range []int32{1, 4, 24, 1000} {
			if got := BucketOfKey(key, buckets); got != want[i] {
				t.Errorf("%s in %d buckets: %d, want %d", key, buckets, got, want[i])
			}
		}
	}
}
