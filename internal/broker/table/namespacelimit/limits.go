// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package namespacelimit

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"github.com/goddard-mq/goddard/internal/access/namespace"
	"github.com/goddard-mq/goddard/internal/broker/table/topic"
	"github.com/goddard-mq/goddard/internal/cluster/metadata"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

const (
	maxEntries = 10_000    // namespaces with limits
	maxLimit   = 1_000_000 // hours, topics or queues
	maxBytes   = 1 << 60
)

// Limiter applies the limits at one broker. Its methods may be called concurrently.
type Limiter struct {
	Store  *metadata.Store
	Topics *topic.Table
	// Cluster and Group are the cluster name and the broker name of this broker.
	Cluster, Group string
	// Controlled is true if the broker follows the definitions of topics in shared metadata.
	Controlled bool
}

// entry is a value of the kind metadata.NamespaceLimits.
type entry struct {
	protocol.NamespaceAmounts
	// Admitted counts the decisions that Limiter.Admit has checked. An unchanged value would keep its revision.
	Admitted int64 `json:"admitted,omitempty"`

	key      string
	revision int64 // 0 if there is no such entry
}

func (l *Limiter) entry(key string) entry {
	e := entry{key: key}
	if stored, exists := l.Store.Get(metadata.NamespaceLimits, key); exists {
		e.revision = stored.Revision
		_ = stored.Decode(&e) // Only this package writes the value, and the store has checksums.
	}
	return e
}

// put returns the operation that stores the entry, unless it has changed since it was read.
func (e entry) put() metadata.Op {
	return metadata.Put(metadata.NamespaceLimits, e.key, e).If(e.revision)
}

// limitsOf returns the limits that apply to a namespace.
func (l *Limiter) limitsOf(name string) protocol.NamespaceAmounts { return l.limitsWith(name, nil) }

// limitsWith is like limitsOf, as if the limits in proposed had been set.
func (l *Limiter) limitsWith(name string, proposed map[string]protocol.NamespaceAmounts) protocol.NamespaceAmounts {
	if name == "" {
		return protocol.NamespaceAmounts{}
	}
	get := func(key string) protocol.NamespaceAmounts {
		if limits, found := proposed[key]; found {
			return limits
		}
		return l.entry(key).NamespaceAmounts
	}
	own, defaults := get(name), get(protocol.DefaultLimits)
	return protocol.NamespaceAmounts{
		Queues:         cmp.Or(own.Queues, defaults.Queues),
		RetentionHours: cmp.Or(own.RetentionHours, defaults.RetentionHours),
		StoredBytes:    cmp.Or(own.StoredBytes, defaults.StoredBytes),
		Topics:         cmp.Or(own.Topics, defaults.Topics),
	}
}

// MaxStored returns the limit on the stored bytes of a namespace, or 0 if it has none.
func (l *Limiter) MaxStored(name string) int64 { return l.limitsOf(name).StoredBytes }

// LimitsStored reports whether any namespace has a limit on its stored bytes.
func (l *Limiter) LimitsStored() bool {
	return slices.ContainsFunc(l.Store.List(metadata.NamespaceLimits), func(e metadata.Entry) bool { return l.entry(e.Key).StoredBytes > 0 })
}

// Change stores new limits, and blocks until they are durable. For invalid input, the error is a *protocol.Error.
func (l *Limiter) Change(ctx context.Context, c *protocol.LimitNamespaceHeader) error {
	if err := namespace.Check(c.Namespace); err != nil && c.Namespace != protocol.DefaultLimits {
		return err
	}
	if err := l.Store.Sync(ctx); err != nil {
		return err
	}
	for {
		e := l.entry(c.Namespace)
		err := cmp.Or(
			set(&e.RetentionHours, c.RetentionHours, maxLimit),
			set(&e.Topics, c.Topics, maxLimit),
			set(&e.Queues, c.Queues, maxLimit),
			set(&e.StoredBytes, c.StoredBytes, maxBytes),
		)
		if err != nil {
			return err
		}
		op := e.put()
		unlimited := e.NamespaceAmounts == protocol.NamespaceAmounts{}
		switch {
		case unlimited && e.revision == 0:
			return nil
		case unlimited:
			op = metadata.Delete(metadata.NamespaceLimits, e.key).If(e.revision)
		case e.revision == 0 && len(l.Store.List(metadata.NamespaceLimits)) >= maxEntries:
			return protocol.Errorf(protocol.InvalidParameter,
				"%d namespaces have limits, which is the maximum: use the default limits '*'", maxEntries)
		}
		if _, err := l.Store.Change(ctx, op); !errors.Is(err, metadata.ErrConflict) || ctx.Err() != nil {
			return err
		}
	}
}

// set changes a limit, unless value is nil.
func set(limit, value *int64, most int64) error {
	if value == nil {
		return nil
	}
	if *value < 0 || *value > most {
		return protocol.Errorf(protocol.InvalidParameter, "invalid limit %d: want 0 (no limit) to %d", *value, most)
	}
	*limit = *value
	return nil
}
