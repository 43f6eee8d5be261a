// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package parallel

import (
	"context"
	"iter"
	"sync/atomic"
)

// ReadAhead stops reading while it holds aheadItems values, or more than aheadBytes.
const (
	aheadItems = 8192
	aheadBytes = 8 << 20
)

// ReadAhead reads input on a goroutine of its own, and yields all values that have arrived since the last step. It never
// waits for further values. So a lone value is passed on at once, and the lists grow while the caller is busy. size
// returns the bytes of a value.
//
// An error of the input is yielded alone, at its position. When ctx ends, its error is the last step. The goroutine can
// outlive the loop, until the input yields again.
func ReadAhead[T any](ctx context.Context, input iter.Seq2[T, error], size func(T) int) iter.Seq2[[]T, error] {
	return func(yield func([]T, error) bool) {
		ctx, cancel := context.WithCancel(ctx)
		defer cancel()
		b := &aheadBuffer[T]{items: make(chan aheadItem[T], aheadItems), taken: make(chan struct{}, 1)}
		go b.fill(ctx, input, size)
		for ctx.Err() == nil {
			select {
			case first, more := <-b.items:
				if !more {
					return
				}
				values, err := b.take(first)
				if (len(values) > 0 && !yield(values, nil)) || (err != nil && !yield(nil, err)) {
					return
				}
			case <-ctx.Done():
			}
		}
		yield(nil, ctx.Err())
	}
}

type aheadItem[T any] struct {
	value T
	bytes int64
	err   error
}

// aheadBuffer holds what has been read, but not passed on.
type aheadBuffer[T any] struct {
	items chan aheadItem[T] // is closed only if the input is complete
	bytes atomic.Int64
	taken chan struct{} // wakes fill when bytes has decreased
}

// fill reads the input until it ends, or until ctx ends.
func (b *aheadBuffer[T]) fill(ctx context.Context, input iter.Seq2[T, error], size func(T) int) {
	for value, err := range input {
		item := aheadItem[T]{value: value, err: err}
		if err == nil {
			item.bytes = int64(size(value))
		}
		b.bytes.Add(item.bytes)
		select {
		case b.items <- item:
		case <-ctx.Done():
		}
		for ctx.Err() == nil && b.bytes.Load() > aheadBytes {
			select {
			case <-b.taken:
			case <-ctx.Done():
			}
		}
		if ctx.Err() != nil {
			return
		}
	}
	close(b.items)
}

// take returns the values of item and of the items that wait behind it, up to the first error.
func (b *aheadBuffer[T]) take(item aheadItem[T]) (values []T, err error) {
	var bytes int64
	for waiting := len(b.items); item.err == nil; waiting-- {
		values = append(values, item.value)
		bytes += item.bytes
		if waiting == 0 {
			break
		}
		item = <-b.items
	}
	b.bytes.Add(-bytes)
	select {
	case b.taken <- struct{}{}:
	default:
	}
	return values, item.err
}
