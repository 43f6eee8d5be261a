// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package brokerconfig

import (
	"testing"

	"github.com/goddard-mq/goddard/internal/budget"
	"github.com/goddard-mq/goddard/internal/config"
)

func TestSharesOfBrokerGroups(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		memory, tail   int64
		groups, leases int
	}{
		"small server":                  {512 << 20, 16 << 20, 1, 2_500_000},
		"small server with four groups": {512 << 20, 4 << 20, 4, 625_000},
		"2 GiB for each group":          {4 << 30, 32 << 20, 2, 10_000_000},
		"large server with many groups": {8 << 30, 16 << 20, 16, 10_000_000},
	} {
		cfg, memory := DefaultConfig(), budget.New(c.memory)
		cfg.Send.DedupIDs = 9_000_000
		first := NewShares(config.NewLive(cfg), memory)
		first.Load()
		for range c.groups - 1 {
			NewShares(config.NewLive(cfg), memory)
		}
		NewShares(config.NewLive(cfg), memory).Close()
		if got := first.Load(); got.Store.Files.TailBytes != c.tail || got.Pop.MaxInFlight != c.leases || got.Send.DedupIDs != cfg.Send.DedupIDs {
			t.Errorf("%s: a tail of %d bytes, %d leases, %d ids", name, got.Store.Files.TailBytes, got.Pop.MaxInFlight, got.Send.DedupIDs)
		}
	}
}
