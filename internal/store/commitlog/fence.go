// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package commitlog

// Fence makes Append refuse records with a reason, except for those of the counter exempt. A nil reason ends that. When Fence returns, all
// records that were not refused are below Accepted.
func (l *Log) Fence(reason error, exempt *Counter) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.fence, l.unfenced = reason, exempt
}
