// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package proxy

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"sync"
	"time"

	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Ages of cached values.
const (
	justNow      = 20 * time.Millisecond // for calls that must see a change that was made before them
	refreshAfter = time.Second           // an older value is used, and requested again in the background
	recent       = 10 * time.Second      // for calls with messages
	unusedAfter  = 10 * time.Minute
)

const (
	refreshWait = 500 * time.Millisecond // how long a call waits for a new value if there is an old one
	maxCached   = 100_000
)

var errStopping = errors.New("the server stops")

// cache stores what name servers and brokers have answered. Calls for the same key share one request. While the servers fail, the
// last value stays in use.
type cache[K comparable, V any] struct {
	tasks *tasks
	fetch func(context.Context, K) (V, error)
	// replaced, if set, is called with mu held when a key gets its next value.
	replaced func(old, next V)

	mu      sync.RWMutex
	entries map[K]cached[V]
}

type cached[V any] struct {
	value   V
	checked time.Time   // zero: there is no value yet
	request *request[V] // in progress, or nil
}

type request[V any] struct {
	done  chan struct{} // closed when the other fields are set
	value V
	err   error
}

func newCache[K comparable, V any](t *tasks, fetch func(context.Context, K) (V, error)) *cache[K, V] {
	return &cache[K, V]{tasks: t, fetch: fetch, entries: map[K]cached[V]{}}
}

// get returns the value of a key. It blocks if the cached value is older than maxAge.
func (c *cache[K, V]) get(ctx context.Context, key K, maxAge time.Duration) (V, error) {
	c.mu.RLock()
	e := c.entries[key]
	c.mu.RUnlock()
	age := time.Since(e.checked)
	if age < min(maxAge, refreshAfter) {
		return e.value, nil
	}
	r := e.request
	if r == nil {
		r = c.refresh(key)
	}
	if age < maxAge {
		return e.value, nil
	}
	var patience <-chan time.Time
	if !e.checked.IsZero() {
		patience = time.After(refreshWait)
	}
	select {
	case <-r.done:
		return r.value, r.err
	case <-patience:
		return e.value, nil
	case <-ctx.Done():
		return e.value, fmt.Errorf("wait for a name server or broker: %w", ctx.Err())
	}
}

// refresh returns the request for a key, and starts it if necessary.
func (c *cache[K, V]) refresh(key K) *request[V] {
	c.mu.Lock()
	defer c.mu.Unlock()
	e := c.entries[key]
	if e.request != nil {
		return e.request
	}
	r := &request[V]{done: make(chan struct{})}
	if !c.tasks.start(func(ctx context.Context) { c.run(ctx, key, r) }) {
		if r.value = e.value; e.checked.IsZero() {
			r.err = errStopping
		}
		close(r.done)
		return r
	}
	for other := range c.entries {
		if len(c.entries) < maxCached {
			break
		}
		delete(c.entries, other)
	}
	e.request = r
	c.entries[key] = e
	return r
}

func (c *cache[K, V]) run(ctx context.Context, key K, r *request[V]) {
	defer close(r.done)
	ctx, cancel := context.WithTimeout(ctx, brokerTimeout)
	defer cancel()
	r.value, r.err = c.fetch(ctx, key)
	c.mu.Lock()
	defer c.mu.Unlock()
	if old := c.entries[key]; r.err != nil && !old.checked.IsZero() && protocol.CodeOf(r.err) != protocol.TopicNotExist {
		r.value, r.err = old.value, nil
	}
	if r.err != nil {
		delete(c.entries, key)
		return
	}
	if old := c.entries[key]; c.replaced != nil && !old.checked.IsZero() {
		c.replaced(old.value, r.value)
	}
	c.entries[key] = cached[V]{value: r.value, checked: time.Now()}
}

// expire makes the next call of get wait for a new value, for each value for which outdated returns true.
func (c *cache[K, V]) expire(outdated func(V) bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	limit := time.Now().Add(-recent)
	for key, e := range c.entries {
		if e.checked.After(limit) && outdated(e.value) {
			e.checked = limit
			c.entries[key] = e
		}
	}
}

func (c *cache[K, V]) forgetUnused(now time.Time) {
	c.mu.Lock()
	defer c.mu.Unlock()
	maps.DeleteFunc(c.entries, func(_ K, e cached[V]) bool { return e.request == nil && now.Sub(e.checked) > unusedAfter })
}
