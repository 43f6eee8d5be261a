// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package groupcheck

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/goddard-mq/goddard/internal/broker/consume/pop"
	"github.com/goddard-mq/goddard/internal/broker/view/groupview"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// maxBlocking is the number of messages that a fault lists.
const maxBlocking = 20

// headKey identifies a pop.Head.
type headKey struct {
	group string
	groupview.Place
}

func keyOf(h *pop.Head) headKey {
	return headKey{h.Group, groupview.Place{Topic: h.Topic, QueueID: h.QueueID, Offset: h.Offset}}
}

// checkHeads finds the messages that have locked their queue or key for too long. It does not depend on heartbeats, which a POP consumer
// need not send.
func (p *pass) checkHeads() {
	if p.cfg.Heads == nil {
		return
	}
	before, blocking := p.heads, map[key][]pop.Head{}
	p.heads = map[headKey]time.Time{}
	for _, h := range p.cfg.Heads(p.limits.Stuck / 30) { // leaves out nearly all messages of healthy groups
		since := cmp.Or(before[keyOf(&h)], p.now.Add(-h.Age))
		p.heads[keyOf(&h)] = since
		// A message is to blame only if it has failed before, or if somebody is there who may work on it.
		if !p.cfg.MayHave(&h, since.Add(p.limits.Stuck/2)) {
			if h.Deliveries == 1 {
				continue
			}
			h.Client = ""
		}
		// A simple consumer may use the invisible time that it has asked for, as long as nothing waits.
		if harmless := h.Deliveries == 1 && h.Waiting == 0 && h.Client == ""; !harmless && p.now.Sub(since) >= p.limits.Stuck {
			k := key{group: h.Group, topic: h.Topic}
			if parent, _, lite := protocol.SplitLiteQueue(h.Topic); lite {
				k.topic = parent
			}
			blocking[k] = append(blocking[k], h)
		}
	}
	for k, heads := range blocking {
		p.reportBlocking(k.group, k.topic, heads)
	}
}

// MayHave reports whether the consumer that has received a message may still be connected. One without heartbeats shows
// itself only by popping after a time.
func (t *Tables) MayHave(h *pop.Head, popsAfter time.Time) bool {
	members := t.Members.Consumers(h.Group)
	switch {
	case members != nil && h.Client != "":
		_, connected := members.Find(h.Client)
		return connected
	case members != nil || h.Client != "":
		return members != nil
	}
	last := t.Offsets.Progress(nil, h.Topic, h.Group, h.QueueID+1)[h.QueueID]
	return last.PulledAt > popsAfter.UnixNano()
}

// RecheckHeads updates the blocking messages between two checks, and keeps the other results of the last check.
func (c *Checker) RecheckHeads() {
	c.checking.Lock()
	defer c.checking.Unlock()
	c.mu.Lock()
	checkedAt, found := c.checkedAt, maps.Clone(c.faults)
	c.mu.Unlock()
	if checkedAt.IsZero() {
		return
	}
	maps.DeleteFunc(found, func(k key, _ *protocol.GroupFault) bool { return k.kind == protocol.FaultBlockingMessage })
	p := &pass{Checker: c, limits: c.cfg.Limits(), now: c.cfg.Now(), found: found, work: c.work, suspected: c.suspected}
	p.checkHeads()
	p.now = checkedAt
	c.publish(p)
}

func (p *pass) reportBlocking(group, topic string, heads []pop.Head) {
	slices.SortFunc(heads, func(a, b pop.Head) int {
		return cmp.Or(cmp.Compare(b.Waiting, a.Waiting), cmp.Compare(a.Topic, b.Topic), cmp.Compare(a.QueueID, b.QueueID), cmp.Compare(a.Offset, b.Offset))
	})
	f := protocol.GroupFault{Kind: protocol.FaultBlockingMessage, Group: group, Topic: topic}
	var since time.Time
	for i, h := range heads {
		f.Waiting += h.Waiting
		place, listed := keyOf(&h), i < maxBlocking
		if h.Topic == topic && !slices.Contains(f.Queues, h.QueueID) {
			f.Queues, f.Waiting = append(f.Queues, h.QueueID), f.Waiting+h.Beyond
		}
		if h.Topic != topic && listed {
			var parent groupview.Place
			parent, listed = p.cfg.InParent(place.Place)
			h.QueueID, h.Offset = parent.QueueID, parent.Offset
		}
		if listed {
			f.Blocking, since = append(f.Blocking, h.BlockingMessage), cmp.Or(since, p.heads[place])
		}
	}
	if len(f.Blocking) == 0 {
		return
	}
	slices.Sort(f.Queues)
	first := f.Blocking[0]
	why := "its consumer fails for it, or still works on it"
	switch {
	case first.Client != "":
		f.Clients, why = []string{first.Client}, "client "+first.Client+" retries it, or still works on it"
	case first.Deliveries > 1:
		why = fmt.Sprintf("it keeps failing, and was delivered %d times", first.Deliveries)
	}
	f.Since = since.UnixMilli()
	f.Text = fmt.Sprintf("the message at offset %d in queue %d of topic %s has not been acknowledged for %s: %s; messages that wait behind it: %d",
		first.Offset, first.QueueID, topic, age(p.now, since), why, first.Waiting)
	if first.Beyond > 0 {
		f.Text += fmt.Sprintf(", and %d of any key, because the look-ahead is full (popOrderLookAhead)", first.Beyond)
	}
	if len(heads) > 1 {
		f.Text += fmt.Sprintf("; further blocking messages: %d", len(heads)-1)
	}
	p.add(f, "")
}

// isBlocked reports whether a blocking message explains why a queue makes no progress, or will in one of the next checks.
func (p *pass) isBlocked(group, topic string, id int32, q *Queue) bool {
	_, found := p.heads[headKey{group, groupview.Place{Topic: topic, QueueID: id, Offset: q.Committed}}]
	return found
}
