// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package brokerconfig

import "sync/atomic"

// Derived returns a function that returns the settings of a package, which of computes from the current settings of the broker. The function
// allocates only after a change.
func Derived[T any](cfg interface{ Load() *Config }, of func(*Config) T) func() *T {
	type snapshot struct {
		from  *Config
		value T
	}
	var last atomic.Pointer[snapshot]
	return func() *T {
		c, s := cfg.Load(), last.Load()
		if s == nil || s.from != c {
			s = &snapshot{c, of(c)}
			last.Store(s)
		}
		return &s.value
	}
}
