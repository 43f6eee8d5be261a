// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package quota

import (
	"context"
	"errors"
	"fmt"

	"github.com/goddard-mq/goddard/internal/cluster/metadata"
)

// ErrInvalid is wrapped by the error for a change that can never succeed.
var ErrInvalid = errors.New("invalid quota")

// List returns all quotas, sorted by kind and name.
func (l *Limiter) List() Listing { return Listing{Quotas: l.list(), Shared: l.store.Shared()} }

// Change stores a change, and applies it in this process. It waits for the disk or the controllers. The result has the changed quota; after
// a deletion it has the deleted quota, if there was one.
func (l *Limiter) Change(ctx context.Context, c *Change) (Listing, error) {
	if err := c.Check(); err != nil {
		return Listing{}, fmt.Errorf("%w: %w", ErrInvalid, err)
	}
	for {
		var q Quota
		var revision int64
		entry, exists := l.store.Get(entries, c.String())
		switch {
		case exists:
			revision = entry.Revision
			_ = entry.Decode(&q) // a quota that cannot be read is replaced
		case c.Delete:
			return Listing{Quotas: []Quota{}, Shared: l.store.Shared()}, nil
		case len(l.current()) >= maxQuotas:
			return Listing{}, fmt.Errorf(`%w: there are %d quotas, which is the maximum: use the default quota "*"`, ErrInvalid, maxQuotas)
		}
		c.apply(&q)
		op := metadata.Put(entries, c.String(), q)
		if c.Delete {
			op = metadata.Delete(entries, c.String())
		}
		_, err := l.store.Change(ctx, op.If(revision))
		if errors.Is(err, metadata.ErrConflict) && ctx.Err() == nil {
			continue
		}
		l.load()
		return Listing{Quotas: []Quota{q}, Shared: l.store.Shared()}, err
	}
}
