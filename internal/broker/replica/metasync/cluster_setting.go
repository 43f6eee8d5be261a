// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package metasync

import (
	"context"

	"github.com/goddard-mq/goddard/internal/cluster/metadata"
)

// OfCluster returns the value that the controllers have for a setting of all brokers, or "". It does not block.
func (s *Settings) OfCluster(key string) string {
	if !s.d.Controlled {
		return ""
	}
	e, exists := s.d.Store.Get(metadata.Settings, key)
	if !exists {
		return ""
	}
	var v metadata.Setting
	_ = e.Decode(&v) // an invalid value counts as none
	return v.Value
}

// Propose makes a value that of all brokers, unless the cluster has a value already. It does nothing without
// controllers, or if they serve several clusters. After an error, the caller should try again later. Propose blocks.
func (s *Settings) Propose(ctx context.Context, key, value string) error {
	if !s.d.Controlled || s.OfCluster(key) != "" {
		return nil
	}
	if !s.d.Store.Shared() {
		return ErrLocal
	}
	if err := s.d.Store.Sync(ctx); err != nil {
		return err
	}
	if _, uniform := brokerGroups(s.d.Store, s.d.Cluster, s.d.Group); !uniform {
		return nil
	}
	_, err := s.d.Store.Change(ctx, metadata.Put(metadata.Settings, key, metadata.Setting{Value: value}).If(0))
	return err
}
