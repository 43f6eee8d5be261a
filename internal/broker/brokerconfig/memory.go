// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// The shares of a broker in the memory budget. docs/reference/limits.md adds the shares up.

package brokerconfig

import (
	"sync/atomic"

	"github.com/goddard-mq/goddard/internal/budget"
	"github.com/goddard-mq/goddard/internal/config"
	"github.com/goddard-mq/goddard/internal/store"
	"github.com/goddard-mq/goddard/internal/vsync"
)

// cacheParts is the memory of a broker divided by the size of each of its caches.
const cacheParts = 32

// leastTierCache is the lowest value of tieredCacheBytes. A smaller cache could not hold a few of the largest messages.
const leastTierCache = 16 << 20

// Shares reduces the settings of a broker to its part of the budget, which changes with the number of brokers in the process.
type Shares struct {
	cfg  *config.Live[Config]
	Part *budget.Part
	last atomic.Pointer[reducedConfig]

	mu    vsync.Mutex
	store *store.Store // nil unless it is open
}

// reducedConfig is the result of shares.Load for some settings and a budget.Part.Limit.
type reducedConfig struct {
	from  *Config
	limit int64
	value Config
}

// NewShares joins a budget, which may be nil. The caller must call close.
func NewShares(cfg *config.Live[Config], memory *budget.Budget) *Shares {
	s := &Shares{cfg: cfg}
	s.Part = memory.Join(func() { _ = s.ConfigureStore() }) // fails only for invalid settings, which cfg does not accept
	return s
}

// Load returns the current settings with reduced sizes. They must not be modified.
func (s *Shares) Load() *Config {
	from, limit, last := s.cfg.Load(), s.Part.Limit(), s.last.Load()
	if last == nil || last.from != from || last.limit != limit {
		last = &reducedConfig{from, limit, *from}
		s.reduce(&last.value)
		s.last.Store(last)
	}
	return &last.value
}

func (s *Shares) reduce(c *Config) {
	for _, bytes := range []*int64{&c.Store.Files.TailBytes, &c.Tier.CacheBytes, &c.Tier.ObjectBytes, &c.Compaction.MapBytes} {
		*bytes = s.Part.Cache(cacheParts, *bytes)
	}
	c.Tier.CacheBytes = max(c.Tier.CacheBytes, leastTierCache)
	defaults := DefaultConfig()
	full := tableSizes(&defaults)
	for i, size := range tableSizes(c) {
		if *size == *full[i] { // otherwise the operator has chosen what the applications need
			*size = s.Part.Table(*size)
		}
	}
}

// tableSizes returns the settings that limit tables which clients can grow.
func tableSizes(c *Config) []*int {
	return []*int{&c.Pop.MaxInFlight, &c.Pop.MaxInFlightPerTopic, &c.Send.DedupIDs, &c.Transactions.MaxOpen}
}

// SetStore sets the store that ConfigureStore changes, or nil.
func (s *Shares) SetStore(open *store.Store) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.store = open
}

// ConfigureStore applies the current settings to the store.
func (s *Shares) ConfigureStore() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.store == nil {
		return nil
	}
	return s.store.Reconfigure(s.StoreConfig())
}

// StoreConfig returns the settings with which the store must run now.
func (s *Shares) StoreConfig() store.Config { return s.Load().Store }

// Close returns the broker's share to the memory budget.
func (s *Shares) Close() {
	s.SetStore(nil)
	s.Part.Leave()
}
