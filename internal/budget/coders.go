// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package budget

// coderParts is the limit divided by the share of the coders.
const coderParts = 16

// TryCoder counts the n bytes of a compression coder that a connection keeps, and reports whether they fit. Coders have
// their own share among the caches, because they stay for days, and requests must not wait for them.
func (b *Budget) TryCoder(n int) bool {
	if b == nil {
		return true
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.coders+int64(n) > b.limit/coderParts {
		return false
	}
	b.coders += int64(n)
	return true
}

// ReleaseCoder returns the bytes that TryCoder has counted.
func (b *Budget) ReleaseCoder(n int) {
	if b == nil {
		return
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	b.coders -= int64(n)
}
