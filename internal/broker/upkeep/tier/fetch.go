// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package tier

import (
	"context"
	"errors"
	"fmt"
	"log/slog"

	"github.com/goddard-mq/goddard/internal/disk/archive"
	"github.com/goddard-mq/goddard/internal/store/recordblocks"
)

// download reads and decodes a block of an object.
func download[T any](ctx context.Context, t *Tier, o *object, at archive.Span, decode func([]byte) (T, error)) (value T, err error) {
	if t.d.Archive == nil {
		return value, errNoURL
	}
	name := t.catalog.Load().place + o.Name
	select {
	case t.cache.downloads <- struct{}{}:
		defer func() { <-t.cache.downloads }()
	case <-ctx.Done():
		return value, fmt.Errorf("read %s from %s: other downloads take too long", name, t.d.Archive)
	}
	content, err := t.d.Archive.ReadBlock(ctx, name, at)
	if err == nil {
		if value, err = decode(content); err != nil {
			err = t.d.Archive.Damaged(name, err)
		}
	}
	switch r := &t.reads; {
	case err == nil:
		r.bytes.Add(at.Size)
	case !errors.Is(ctx.Err(), context.Canceled):
		r.failures.Add(1)
		r.fault.FailedBecause(t.d.Logger, slog.LevelError, "cannot read from the tiered store; consumers of these messages wait", err)
	}
	return value, err
}

// index returns the index of an object.
func (t *Tier) index(ctx context.Context, o *object, w waiters) (*index, error) {
	x, err := t.cache.get(ctx, itemKey{o, o.Index.Offset}, w, func(ctx context.Context) (any, int, error) {
		size := 0 // The span has only the compressed size.
		x, err := download(ctx, t, o, o.Index, func(content []byte) (*index, error) {
			size = len(content)
			return decodeIndex(content)
		})
		return x, size, err
	})
	if err != nil {
		return nil, err
	}
	return x.(*index), nil
}

// records returns a block of records.
func (t *Tier) records(ctx context.Context, o *object, b *block, w waiters) (*records, error) {
	loaded, err := t.cache.get(ctx, itemKey{o, b.At.Offset}, w, func(ctx context.Context) (any, int, error) {
		loaded, err := download(ctx, t, o, b.At, decodeRecords)
		if err != nil {
			return nil, 0, err
		}
		return loaded, len(loaded.data) + 16*cap(loaded.places), nil
	})
	if err != nil {
		return nil, err
	}
	return loaded.(*records), nil
}

// lookUp returns the blocks of an object that may have a record with a hash.
func (t *Tier) lookUp(ctx context.Context, o *object, hash uint32, w waiters) ([]block, error) {
	blocks, err := t.cache.get(ctx, itemKey{o, -1 - int64(hash)}, w, func(ctx context.Context) (any, int, error) {
		x, err := t.index(ctx, o, nil)
		if err != nil {
			return nil, 0, err
		}
		blocks, err := download(ctx, t, o, recordblocks.BucketOf(x.Buckets, hash), func(bucket []byte) (blocks []block, _ error) {
			for _, n := range recordblocks.BlocksIn(bucket, hash, len(x.Blocks)) {
				blocks = append(blocks, x.Blocks[n])
			}
			return blocks, nil
		})
		return blocks, 64 * len(blocks), err
	})
	if err != nil {
		return nil, err
	}
	return blocks.([]block), nil
}

// noWait is a context that has ended. With it, the methods above return what is in memory, and begin to load anything else.
var noWait = func() context.Context {
	ctx, cancel := context.WithCancel(context.Background())
	cancel()
	return ctx
}()
