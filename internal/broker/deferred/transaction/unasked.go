// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package transaction

import "time"

// unaskedAfter is by how much a check must be late to be reported. A producer needs up to a minute to find a new master.
const unaskedAfter = time.Minute

// Unasked returns the number of transactions whose check is overdue because no producer can be asked, and the producer
// group that has the most. Only a master may call it.
func (m *Manager) Unasked() (count int64, producerGroup string) {
	s := m.cfg.Settings()
	now := m.store.TimeOfDay()
	byGroup := map[string]int64{}
	m.pending.each(func(h *half) {
		if h.ending != 0 || h.about == nil {
			return
		}
		old := now.Sub(time.UnixMilli(h.storeTime))-unaskedAfter >= max(s.Timeout, h.about.immunity)
		if old && now.Sub(time.UnixMilli(h.lastCheck))-unaskedAfter >= s.pauseAfter(h.checks) {
			byGroup[h.about.group]++
			count++
		}
	})
	for name, n := range byGroup {
		if most := byGroup[producerGroup]; n > most || (n == most && name < producerGroup) {
			producerGroup = name
		}
	}
	return count, producerGroup
}
