// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package cluster

import (
	"cmp"
	"slices"
	"time"
)

const (
	// commitTime is how long the progress of a group that pulls takes to the disk: 5 s in the client, and 5 s in the broker.
	commitTime = 11 * time.Second
	// rebalanceTime is how long the members of a group take to divide other queues among them.
	rebalanceTime = routeRefresh + 20*time.Second
)

// delivery is one arrival of a message at a consumer.
type delivery struct {
	queue   string    // broker and queue id
	offset  int64     // in the queue; only set if the consumer pulls
	attempt int       // 1 at first
	asked   time.Time // when a consumer that pops began to wait for it; zero if the consumer pulls
}

// receipt is what a group has done with a message. A reset does not change it.
type receipt struct {
	first, last time.Time   // of the deliveries, also of those whose handler has failed
	handled     int         // how often
	pulled      []delivery  // all deliveries to consumers that pull
	sentBack    periods     // the requests with which HTTP consumers have reported a failure of their handler
	acks        []time.Time // when acks have succeeded
	abandoned   bool        // the consumer has ended its session without waiting for an ack
}

// isUnreadCopy reports whether a pull delivers one of the stored copies of a message for the first time. The group may
// have handled another copy several times before.
func (r *receipt) isUnreadCopy(d delivery, copies int) bool {
	read := map[delivery]bool{}
	for _, earlier := range r.pulled {
		if earlier.attempt == 1 {
			read[earlier] = true
		}
	}
	return copies > 1 && d.attempt == 1 && !read[d] && len(read) < copies
}

// copiesLocked returns how often a topic may store a message, and the rule if that is more than once.
func (o *model) copiesLocked(m *message) (int, *rule) {
	const unlimited = 1000
	now, window := time.Now(), m.topic.attributes["dedup.window"] != ""
	switch {
	case m.resent:
		return unlimited, ruleResent
	case m.topic.name == kafkaTopic && m.excused == nil: // Its producer is idempotent.
		return 1, nil
	case window && m.requests > 1 && (m.excused != nil || o.expiredLocked(m) || !m.topic.tiered() && o.removedAt.Sub(m.sent) > retentionTime):
		return m.requests, cmp.Or(m.excused, ruleForgotten)
	case window && m.requests > 1 && m.topic.tiered() && o.cleanedAt.After(m.sent):
		return m.requests, ruleOnlyTiered
	case !window && m.requests > 1 && o.faults.overlap(m.sent.Add(-aftermath), cmp.Or(m.acked, now)):
		return m.requests, ruleRepeatedSend
	case !window && m.requests > 1 && o.elections.overlap(m.sent.Add(-healingTime), cmp.Or(m.acked, now)):
		return m.requests, ruleRepeatedSend // the former master responds late, because it opens its store again
	}
	return 1, nil
}

// repeatLocked returns the rule by which a group may get a message that it has handled before, or nil.
func (o *model) repeatLocked(g *group, m *message, d delivery) *rule {
	now, r, pops := time.Now(), g.receipts[m], !d.asked.IsZero()
	copies, copied := o.copiesLocked(m)
	expected := copies * (1 + g.resets.count(m.sent, now))
	restarted := copies * o.earlyRestartsLocked(g, r)
	switch {
	case r.handled < copies, !pops && r.isUnreadCopy(d, copies):
		return copied
	case r.handled < expected:
		return ruleReset
	case r.handled < expected+restarted:
		return ruleEarlyRestart
	}
	if pops { // no fault excuses a delivery after an ack, unless the ack is lost with the log
		acks := 0
		for _, at := range r.acks {
			if !at.After(d.asked) {
				acks++
			}
		}
		for _, p := range r.sentBack { // a fault between the copy for the retry and the ack leaves both
			if o.faults.overlap(p.from.Add(-aftermath), cmp.Or(p.to, now)) {
				expected++
			}
		}
		from, to := r.first.Add(-aftermath), r.last.Add(invisibleTime)
		if acks < expected+restarted && (r.abandoned || o.faults.overlap(from, to) || m.topic.changes.overlap(from, to) || g.resets.overlap(r.first, to)) {
			return ruleNoAck
		}
		return o.lossLocked(r.first, to)
	}
	saved := r.last.Add(commitTime)
	switch {
	case !o.mayPullAgainLocked(g, m, d):
	case o.faults.overlap(r.first.Add(-aftermath), saved):
		return ruleNoCommit
	case o.elections.overlap(r.first, saved) && slices.ContainsFunc(o.losses, func(l loss) bool { return l.rule == ruleMirror }):
		return ruleForcedSite
	case g.members > 1 && !g.ordered:
		for _, list := range []periods{o.restarts, o.growths, o.faults, m.topic.changes, g.pauses} {
			if list.overlap(r.first.Add(-rebalanceTime), saved) {
				return ruleQueueMoved
			}
		}
	}
	return o.lossLocked(r.first, saved)
}

// delivered records a delivery, and whether the handler has succeeded. Rules: a message that was handled comes again only for a reason, and an
// ordered group gets the messages of a key in order.
func (o *model) delivered(g *group, m *message, d delivery, handled bool) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if g.receipts[m] == nil {
		g.receipts[m] = &receipt{first: time.Now()}
	}
	r := g.receipts[m]
	if r.handled > 0 && !o.allowsLocked(o.repeatLocked(g, m, d), m) {
		o.failf("group %s got %s again (attempt %d, from %s), and no rule allows that. "+
			"It got the message from %s to %s, and has handled it %d times and acknowledged it %d times. %s",
			g.name, m, d.attempt, d.queue, clock(r.first), clock(r.last), r.handled, len(r.acks), g.progress[d.queue].since(r.first))
	}
	r.last = time.Now()
	if d.asked.IsZero() {
		r.pulled = append(r.pulled, d)
	}
	if !handled {
		return
	}
	g.handled[m] = r.last
	if r.handled++; r.handled == 1 && g.ordered && m.owed() {
		o.checkOrderLocked(g, m, d.queue)
	}
}

// acked records the result of an ack of a consumer that pops. abandoned reports whether the consumer has ended its session meanwhile.
func (o *model) acked(g *group, m *message, err error, abandoned bool) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if r := g.receipts[m]; err == nil {
		r.acks = append(r.acks, time.Now())
	} else if abandoned {
		r.abandoned = true
	}
}

// sendingBack records that an HTTP consumer reports the failure of a message. The caller calls end after the response.
func (o *model) sendingBack(g *group, m *message) (end func()) {
	var r *receipt
	o.locked(func() { r = g.receipts[m] })
	return o.begin(&r.sentBack)
}
