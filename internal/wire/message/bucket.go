// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package message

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
