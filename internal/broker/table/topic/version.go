// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package topic

// Advance creates a new version of the table although no topic changed. Name servers accept settings only with a new
// version, also if the broker's own permission changed, which limits those of the topics.
func (t *Table) Advance() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.stored.AdvanceLocked()
}
