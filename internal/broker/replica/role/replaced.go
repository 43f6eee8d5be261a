// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package role

// Replaced reports whether another broker has taken over from this master, which now has to be opened again.
func (r *Role) Replaced() bool {
	f, ok := r.mode.(*failover)
	return ok && f.replaced()
}

func (f *failover) replaced() bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.wasMaster && f.changed && !f.leaving
}
