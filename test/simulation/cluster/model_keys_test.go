// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package cluster

import (
	"cmp"
	"time"
)

// checkOrderLocked is called when an ordered group has handled a message for the first time. Rule: the messages of a key are in one queue of
// the topic, and come in order. If a rule has moved the key, they are in order within each queue.
func (o *model) checkOrderLocked(g *group, m *message, queue string) {
	if g.newest[m.key] == nil {
		g.newest[m.key] = map[string]*message{}
	}
	for at, other := range g.newest[m.key] {
		switch {
		case at != queue && m.key != "" && !m.topic.grows:
			o.checkMoveLocked(other, m)
		case (at == queue || m.topic.grows) && other.id > m.id:
			o.failf("group %s got %s after %s", g.name, m, other)
		}
	}
	g.newest[m.key][queue] = m
}

// checkMoveLocked is called with two messages of a key that are in different queues.
func (o *model) checkMoveLocked(a, b *message) {
	if a.id > b.id {
		a, b = b, a
	}
	if !o.allowsLocked(o.moveLocked(a, b), b) {
		o.failf("a key has moved to another queue, and no rule allows that: %s, and then %s", a, b)
	}
}

// moveLocked returns the rule by which a key may have got another queue between two of its messages, or nil.
func (o *model) moveLocked(earlier, later *message) *rule {
	from, to := earlier.sent.Add(-rebalanceTime), cmp.Or(later.acked, time.Now())
	switch {
	case later.topic.changes.overlap(from, to):
		return ruleOtherQueues
	case o.drains.overlap(from, to):
		return ruleDrained
	case later.topic.unordered && o.faults.overlap(from, to):
		return ruleUnordered
	}
	return nil
}
