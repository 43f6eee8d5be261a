// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package remoting

import (
	"math/bits"
	"sync"
)

// block is a buffer from a pool. Its size is a power of two, unless it is too large for the pools. Connections borrow blocks only while they have data to send or
// receive.
type block struct {
	mem   []byte
	class int // index into blockPools, -1: not pooled
}

const (
	smallestBlock = 512
	smallestShift = 9
	pooledClasses = 12 // 512 B ... 1 MiB; larger ones are garbage collected
	largestPooled = smallestBlock << (pooledClasses - 1)
)

var blockPools [pooledClasses]sync.Pool

// blockSize returns the size of the block that borrow returns for n bytes.
func blockSize(n int) int {
	if n > largestPooled {
		return n
	}
	return 1 << bits.Len(uint(max(n, smallestBlock)-1))
}

// borrow returns a block of at least n bytes.
func borrow(n int) *block {
	size := blockSize(n)
	if size > largestPooled {
		return &block{mem: make([]byte, size), class: -1}
	}
	class := bits.TrailingZeros(uint(size)) - smallestShift
	if b, ok := blockPools[class].Get().(*block); ok {
		return b
	}
	return &block{mem: make([]byte, size), class: class}
}

// Borrow returns an empty buffer with a capacity of at least n bytes from the pools of the connections. Its memory must
// not be used after the call of release. The caller counts the capacity in the memory budget.
func Borrow(n int) (buffer []byte, release func()) {
	b := borrow(n)
	return b.mem[:0], b.release
}

// release returns the block to its pool. The memory must no longer be used.
func (b *block) release() {
	if b != nil && b.class >= 0 {
		blockPools[b.class].Put(b)
	}
}
