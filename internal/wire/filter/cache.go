// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package filter

import "sync"

// Cache caches compiled expressions and syntax errors by the text of the expression, because each pull request can contain
// the same expression (RocketMQ: SelectorParser.PARSE_CACHE).
//
// The cache has two generations. New entries go to the recent one. When it is full, it replaces the previous one, and
// entries that were not used since are dropped.
type Cache struct {
	entries, bytes int // limits of a generation

	mu               sync.RWMutex
	recent, previous map[string]outcome
	recentBytes      int // length of the texts in recent
}

type outcome struct {
	expr *Expr
	err  error
}

// Default sizes for a broker. A compiled expression needs 10 to 100 times the memory of its text.
const (
	DefaultCacheEntries = 256
	DefaultCacheBytes   = 256 << 10
)

// NewCache returns a cache whose two generations each hold at most the given number of expressions and bytes of text.
func NewCache(entries, bytes int) *Cache {
	return &Cache{entries: max(entries, 1), bytes: bytes, recent: map[string]outcome{}}
}

// Compile is like the function Compile, but uses the cache.
func (c *Cache) Compile(source string) (*Expr, error) {
	if o, ok := c.find(source); ok {
		return o.expr, o.err
	}
	var o outcome
	o.expr, o.err = Compile(source)
	c.put(source, o)
	return o.expr, o.err
}

// CompileBytes is like Compile. It does not allocate if the expression is cached.
func (c *Cache) CompileBytes(source []byte) (*Expr, error) {
	c.mu.RLock()
	o, ok := c.recent[string(source)]
	c.mu.RUnlock()
	if ok {
		return o.expr, o.err
	}
	return c.Compile(string(source))
}

// find looks up an expression and moves it to the recent generation.
func (c *Cache) find(source string) (outcome, bool) {
	c.mu.RLock()
	o, recent := c.recent[source]
	previous := false
	if !recent {
		o, previous = c.previous[source]
	}
	c.mu.RUnlock()
	if previous {
		c.put(source, o)
	}
	return o, recent || previous
}

func (c *Cache) put(source string, o outcome) {
	if len(source) > c.bytes {
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if _, known := c.recent[source]; known {
		return
	}
	if len(c.recent) >= c.entries || c.recentBytes+len(source) > c.bytes {
		c.previous, c.recent, c.recentBytes = c.recent, map[string]outcome{}, 0
	}
	c.recent[source] = o
	c.recentBytes += len(source)
}
