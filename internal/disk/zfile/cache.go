// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package zfile

import (
	"sync"
	"sync/atomic"

	"github.com/goddard-mq/goddard/internal/vsync"
)

// buffer holds a block or a frame. The decoder is faster with some spare bytes.
type buffer [BlockSize + 64]byte

var buffers = sync.Pool{New: func() any { return new(buffer) }}

// Cache keeps plain blocks of any number of files. It takes memory only as blocks are read. A nil *Cache keeps nothing.
//
// Each block has one place in the cache, and the blocks of a file have consecutive ones. So readers of the same part of
// a file share its blocks as long as they are closer together than the size of the cache.
type Cache struct {
	slots []slot
}

type slot struct {
	mu      vsync.Mutex
	key     blockKey
	content *buffer
}

type blockKey struct {
	file  uint64 // is never 0
	block int64
}

// fileIDs numbers the opened files.
var fileIDs atomic.Uint64

// NewCache returns a cache for about the given number of bytes, and at least one block.
func NewCache(bytes int64) *Cache { return &Cache{make([]slot, max(bytes/BlockSize, 1))} }

// lock returns the locked slot of a block.
func (c *Cache) lock(key blockKey) *slot {
	const scatter = 0x9e3779b97f4a7c15
	s := &c.slots[(key.file*scatter>>32+uint64(key.block))%uint64(len(c.slots))]
	s.mu.Lock()
	return s
}

// read fills p from a position in a block, and reports whether the block is cached.
func (c *Cache) read(key blockKey, p []byte, at int) bool {
	if c == nil {
		return false
	}
	s := c.lock(key)
	defer s.mu.Unlock()
	if s.key == key {
		copy(p, s.content[at:])
	}
	return s.key == key
}

// keep stores a block. The caller must not use its buffer afterwards.
func (c *Cache) keep(key blockKey, content *buffer) {
	if c != nil {
		s := c.lock(key)
		s.key, s.content, content = key, content, s.content
		s.mu.Unlock()
	}
	if content != nil {
		buffers.Put(content)
	}
}

func (c *Cache) drop(key blockKey) {
	if c == nil {
		return
	}
	s := c.lock(key)
	defer s.mu.Unlock()
	if s.key == key {
		s.key = blockKey{}
	}
}
