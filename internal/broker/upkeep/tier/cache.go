// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package tier

import (
	"cmp"
	"container/list"
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/goddard-mq/goddard/internal/vsync"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// cache has the parts of objects that were used last. It loads each part on a goroutine of its own, which goes on if the request that needs
// it gives up. So the request succeeds when it is repeated, however slow the archive is.
type cache struct {
	limit     func() int64 // bytes
	ctx       context.Context
	cancel    context.CancelFunc
	loads     sync.WaitGroup
	downloads chan struct{} // has an element for each download

	mu      vsync.Mutex
	items   map[itemKey]*item
	used    list.List // of the loaded items, the least recently used first
	bytes   int64
	loading int
	// silentSince is since when loads have run or failed without any answer of the archive; zero if the last one has ended with an answer.
	silentSince time.Time
	lastEnd     time.Time // of a load
}

// itemKey identifies a part of an object: the block at an offset or, if the offset is negative, the result of a look-up.
type itemKey struct {
	object *object
	offset int64
}

type item struct {
	key     itemKey
	failure error         // of the attempt before this one, or nil
	done    chan struct{} // closed when the following fields are set

	value  any
	err    error
	size   int64
	loaded time.Time
	place  *list.Element
}

// loader returns a value, and its size in bytes.
type loader func(ctx context.Context) (value any, size int, err error)

const (
	maxLoads     = 256
	maxDownloads = 16
	loadTime     = 30 * time.Second
	failureLife  = time.Second // for so long the error of a load is returned instead of a new attempt
	// After maxSilence, requests do not wait for loads. Otherwise a task that reads many messages, like the expiry of POP leases, would wait
	// for each archived one before it gets to the local ones. Failures count until there was no load for silenceLife.
	maxSilence  = 2 * time.Second
	silenceLife = 5 * time.Second
	itemBytes   = 300 // that an item takes besides its value
)

func newCache(limit func() int64) *cache {
	c := &cache{limit: limit, items: map[itemKey]*item{}, downloads: make(chan struct{}, maxDownloads)}
	c.ctx, c.cancel = context.WithCancel(context.Background())
	return c
}

func (c *cache) close() {
	c.mu.Lock()
	c.cancel()
	c.mu.Unlock()
	c.loads.Wait()
}

// waiters limits the goroutines of a kind that wait for the archive. They belong to pools that also serve requests for local messages. nil
// is no limit.
type waiters chan struct{}

// errPending is the error of a request that cannot wait for the archive.
var errPending error = protocol.ErrTierFetching

// get returns a value. It loads it if the cache does not have it.
func (c *cache) get(ctx context.Context, key itemKey, w waiters, load loader) (any, error) {
	it, failure := c.start(key, load)
	if it == nil {
		return nil, errPending
	}
	select {
	case <-it.done:
		return it.value, it.err
	default:
	}
	if w != nil {
		select {
		case w <- struct{}{}:
			defer func() { <-w }()
		default:
			return nil, pending(failure)
		}
		var cancel context.CancelFunc
		ctx, cancel = context.WithDeadline(ctx, c.patientUntil())
		defer cancel()
	}
	select {
	case <-it.done:
		return it.value, it.err
	case <-ctx.Done():
		return nil, pending(failure)
	}
}

// patientUntil returns when requests stop waiting for loads.
func (c *cache) patientUntil() time.Time {
	c.mu.Lock()
	defer c.mu.Unlock()
	return cmp.Or(c.silentSince, time.Now()).Add(maxSilence)
}

// spawn calls task on a goroutine that close ends. It reports false after close.
func (c *cache) spawn(task func(context.Context)) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.ctx.Err() != nil {
		return false
	}
	c.loads.Go(func() { task(c.ctx) })
	return true
}

// pending returns the error for a request that does not wait any longer. failure is that of the last attempt, or nil.
func pending(failure error) error {
	if failure == nil {
		return errPending
	}
	return fmt.Errorf("%w. The last attempt has failed: %w", errPending, failure)
}

// start returns an item, which may still be loading. It is nil if too many are. failure is the error of the attempt that it replaces.
func (c *cache) start(key itemKey, load loader) (it *item, failure error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	switch it = c.items[key]; {
	case it == nil:
	case it.place == nil:
		return it, it.failure
	case it.err == nil || time.Since(it.loaded) < failureLife:
		c.used.MoveToBack(it.place)
		return it, nil
	default:
		failure = it.err
		c.removeLocked(it)
	}
	if c.loading >= maxLoads || c.ctx.Err() != nil {
		return nil, nil
	}
	it = &item{key: key, done: make(chan struct{}), failure: failure}
	c.items[key] = it
	if c.loading == 0 && (c.silentSince.IsZero() || time.Since(c.lastEnd) > silenceLife) {
		c.silentSince = time.Now()
	}
	c.loading++
	c.loads.Go(func() { c.load(it, load) })
	return it, failure
}

func (c *cache) load(it *item, load loader) {
	ctx, cancel := context.WithTimeout(c.ctx, loadTime)
	defer cancel()
	value, size, err := load(ctx)
	c.mu.Lock()
	defer c.mu.Unlock()
	it.value, it.err, it.size, it.loaded = value, err, int64(size)+itemBytes, time.Now()
	for c.bytes += it.size; c.bytes > c.limit() && c.used.Len() > 0; {
		c.removeLocked(c.used.Front().Value.(*item))
	}
	it.place = c.used.PushBack(it)
	c.loading, c.lastEnd = c.loading-1, it.loaded
	if isAnswer(err) {
		if c.silentSince = it.loaded; c.loading == 0 {
			c.silentSince = time.Time{}
		}
	}
	close(it.done)
}

func (c *cache) removeLocked(it *item) {
	c.used.Remove(it.place)
	delete(c.items, it.key)
	c.bytes -= it.size
}

// consumed tells the cache that an item will probably not be needed again. It is removed before the blocks that were read ahead.
func (c *cache) consumed(key itemKey) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if it := c.items[key]; it != nil && it.place != nil {
		c.used.MoveToFront(it.place)
	}
}
