// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package role

import (
	"context"

	"github.com/goddard-mq/goddard/internal/broker/replica/replication"
	"github.com/goddard-mq/goddard/internal/store"
	"github.com/goddard-mq/goddard/internal/vsync"
)

// replicas determines how long the messages of a master wait for its slaves.
type replicas struct {
	store  *store.Store
	master *replication.Master

	mu      vsync.Mutex // serializes SetRelease
	release store.Release
}

// setRelease changes the policy of the store if it is not the current one. policy is called with the lock held, so that the last
// change wins.
func (r *replicas) setRelease(policy func() store.Release) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if next := policy(); next != r.release {
		r.release = next
		r.store.SetRelease(next)
	}
}

// serveSlaves accepts slaves until ctx ends.
func (m *member) serveSlaves(ctx context.Context) error {
	if m.d.Slaves == nil {
		return nil
	}
	return m.replicas.master.Serve(ctx, m.d.Slaves, m.store)
}
