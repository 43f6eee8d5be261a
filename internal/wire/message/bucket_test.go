// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package message

import (
	"strconv"
	"testing"
)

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

func TestKeysMoveOnlyToChildren(t *testing.T) {
	t.Parallel()
	used := map[int32]bool{}
	for i := range 1000 {
		key := "order-" + strconv.Itoa(i)
		three, six, twelve := BucketOfKey(key, 3), GrownBucketOfKey(key, 3, 6), GrownBucketOfKey(key, 3, 12)
		if six%3 != three || twelve%6 != six || GrownBucketOfKey(key, 0, 3) != three {
			t.Fatalf("%s is in the buckets %d of 3, %d of 6 and %d of 12", key, three, six, twelve)
		}
		used[twelve] = true
	}
	if len(used) != 12 {
		t.Errorf("only %d of 12 buckets have keys", len(used))
	}
}
