// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package group

import (
	"fmt"
	"math"
)

// notAppended takes the place of a sequence number while the creation of a group is not in the journal yet.
const notAppended uint64 = math.MaxUint64

// creation returns the sequence number of the change in the journal that created a consumer group. It returns 0 for a
// group that was loaded at the start.
func (t *Table) creation(name string) uint64 {
	value, _ := t.creationSeqs.Load(name)
	n, _ := value.(uint64)
	return n
}

// Durable reports whether the creation of an existing consumer group is on disk. It does not block.
func (t *Table) Durable(name string) bool { return t.stored.Durable(t.creation(name)) }

// WaitDurable blocks until the creation of an existing consumer group is on disk. Concurrent callers share one fsync.
func (t *Table) WaitDurable(name string) error {
	t.mu.Lock() // waits for a creation that is in progress, so n is never notAppended
	n := t.creation(name)
	t.mu.Unlock()
	if err := t.stored.WaitDurable(n); err != nil {
		return fmt.Errorf("save consumer group %s: %w", name, err)
	}
	return nil
}
