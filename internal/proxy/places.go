// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package proxy

import "sync"

// places counts what consumer groups hold of something that is limited. A group gets half of what the others leave. The zero value is
// empty.
type places struct {
	mu      sync.Mutex
	total   int
	byGroup map[string]int
}

// hasRoom reports whether a group could take a place.
func (p *places) hasRoom(group string, limit int) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.total+p.byGroup[group] < limit
}

// take gives a group n places if it has room, and reports whether it has.
func (p *places) take(group string, n, limit int) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.total+p.byGroup[group] >= limit {
		return false
	}
	if p.byGroup == nil {
		p.byGroup = map[string]int{}
	}
	p.total += n
	p.byGroup[group] += n
	return true
}

// release returns places that a group has taken.
func (p *places) release(group string, n int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.total -= n
	if p.byGroup[group] -= n; p.byGroup[group] == 0 {
		delete(p.byGroup, group)
	}
}
