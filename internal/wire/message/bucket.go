// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package message

import "hash/crc32"

// BucketOfKey returns the same bucket for a message group or a lite topic as RocketMQ's proxy, so that both can serve one
// topic: the jump consistent hash of Java's hash of the key, with the random numbers of Guava.
func BucketOfKey(key string, buckets int32) int32 {
	state, bucket := uint64(int64(HashString([]byte(key)))), int32(0)
	for {
		state = state*2862933555777941757 + 1
		next := float64(bucket+1) / (float64(int32(state>>33)+1) / (1 << 31))
		if next < 0 || next >= float64(buckets) {
			return bucket
		}
		bucket = int32(next)
	}
}

// GrownBucketOfKey is BucketOfKey for a topic whose queues were multiplied. first is their number before that, or 0. A key
// stays in the bucket that it had then, modulo first. Like a hash modulo the number of buckets, it also stays in its
// bucket modulo each later number.
func GrownBucketOfKey(key string, first, buckets int32) int32 {
	if first <= 0 || buckets%first != 0 {
		return BucketOfKey(key, buckets)
	}
	return BucketOfKey(key, first) + first*int32(crc32.ChecksumIEEE([]byte(key))%uint32(buckets/first))
}
