// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package groupcheck

import (
	"fmt"
	"slices"
	"time"

	"github.com/goddard-mq/goddard/internal/broker/consume/rollout"
	"github.com/goddard-mq/goddard/internal/broker/table/group"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// minFilterWait is how long a queue must have waited for another member to be reported. Among POP consumers, such a
// member normally takes the message at once.
const minFilterWait = 5 * time.Second

// FilterWait is a queue that waits at a message which only another member wants.
type FilterWait struct {
	rollout.Wait
	Messages int64 // counts the messages from that one on
}

// readRollouts sets Mismatch.Left, Mismatch.Overdue and Mismatch.Waits.
func (r *reader) readRollouts(settings *group.Config) {
	for i := range r.group.Mismatches {
		m := &r.group.Mismatches[i]
		found := r.Rollouts.Find(settings, m.Topic)
		if found == nil {
			continue
		}
		m.Left, m.Overdue = found.Left, found.Overdue
		for _, w := range found.Waits() {
			_, end := r.Store.QueueRange(w.Topic, w.QueueID)
			if end > w.Offset && time.Since(w.Since) >= minFilterWait {
				m.Waits = append(m.Waits, FilterWait{Wait: w, Messages: end - w.Offset})
			}
		}
	}
}

// checkFilterWaits reports the queues that wait because the members of a group have different filters.
func (p *pass) checkFilterWaits(g *Group, m *Mismatch) {
	if len(m.Waits) == 0 {
		return
	}
	f := protocol.GroupFault{Kind: protocol.FaultBlockedByFilters, Group: g.Name, Topic: m.Topic}
	oldest := slices.MinFunc(m.Waits, func(a, b FilterWait) int { return a.Since.Compare(b.Since) })
	for _, w := range m.Waits {
		f.Waiting += w.Messages
		if w.Topic == m.Topic {
			f.Queues = append(f.Queues, w.QueueID)
		}
	}
	f.Since = oldest.Since.UnixMilli()
	f.Text = fmt.Sprintf("queue %d of topic %s waits at offset %d, because only a member with another filter wants "+
		"that message; queues that wait: %d, messages: %d; finish the deployment, or run 'goddard group pause %s "+
		"--member MEMBER' for the members with the old filter; otherwise such messages become dead letters in %s "+
		"(filterRolloutTimeout)",
		oldest.QueueID, oldest.Topic, oldest.Offset, len(m.Waits), f.Waiting, g.Name, m.Left.Round(time.Second))
	p.add(f, "")
}

// waitsForFilter reports whether different filters explain why a group makes no progress in a queue.
func (g *Group) waitsForFilter(topic string, id int32) bool {
	for _, m := range g.Mismatches {
		if slices.ContainsFunc(m.Waits, func(w FilterWait) bool { return w.Topic == topic && w.QueueID == id }) {
			return true
		}
	}
	return false
}
