// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package httpconsumer

// The memory of a receive. It waits only for its first message, and ends with fewer messages if there is no room for more.

import (
	"context"
	"errors"
	"time"

	"github.com/goddard-mq/goddard/internal/budget"
	"github.com/goddard-mq/goddard/internal/budget/metered"
	"github.com/goddard-mq/goddard/internal/wire/message"
)

// Bytes of messages that a pull consumer fetches ahead. They belong to no request, so they are not in the budget.
const (
	pulledPerQueue = 1 << 20
	pulledInTotal  = MaxBytes
)

// reserve returns the memory for the next pop, or nil if there is none. The caller must call keep.
func (b *batch) reserve(ctx context.Context) *metered.Fetch {
	f, need := metered.FromContext(ctx).Fetch(), b.need
	if b.need = 0; len(b.messages) > 0 {
		b.short = !f.TryReserve(need)
	} else {
		b.memory.Release()
		b.short = f.Reserve(ctx, need, time.Now().Add(max(time.Until(b.until), budget.StallTime))) != nil
	}
	if b.short {
		return nil
	}
	return f
}

// keep moves the memory of a pop to the receive.
func (b *batch) keep(f *metered.Fetch) {
	if b.memory.Set(b.memory.Used() + f.Used()); len(b.messages) == 0 {
		b.memory.Release()
	}
	f.Release()
}

// content returns the decompressed body of a message. If there is no room for it, the error wraps budget.ErrNoMemory.
func (b *batch) content(ctx context.Context, r *message.Record) (body []byte, damage error) {
	if r.SysFlag&message.FlagCompressed == 0 {
		return r.Body, nil
	}
	ctx, cancel := context.WithTimeout(ctx, 2*budget.StallTime)
	defer cancel()
	err := b.memory.Expand(ctx, len(r.Body), message.DefaultMaxDecompressed, func(limit int) (int, bool) {
		body, damage = message.Decompress(r.Body, r.SysFlag, limit)
		return cap(body), !errors.Is(damage, message.ErrTooLarge)
	})
	if b.short = err != nil; b.short {
		return nil, err
	}
	return body, damage
}
