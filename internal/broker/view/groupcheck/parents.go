// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package groupcheck

// The new queues of an ordered topic wait for their parents (package growth). That is no fault, but it adds to that of a
// parent.

import (
	"fmt"
	"slices"

	"github.com/goddard-mq/goddard/internal/broker/consume/growth"
	"github.com/goddard-mq/goddard/internal/broker/table/group"
	"github.com/goddard-mq/goddard/internal/store"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// markParents sets Queue.Parents in the queues of a topic that have messages for the group.
func (r *reader) markParents(g *group.Config, t *Topic, popped bool) {
	reader := growth.Reader{Group: g, Name: g.GroupName}
	if popped {
		reader.Mode = growth.PopsInOrder
		if r.Unordered != nil && r.Unordered(g.GroupName, t.Name) {
			reader.Mode = growth.Pops
		}
	}
	for id := range t.Queues {
		q := &t.Queues[id]
		if q.waiting() == 0 || (q.PulledAt != 0 && q.Pulled > q.End-q.waiting()) { // It has got messages, so it does not wait.
			continue
		}
		for span := range r.Growth.Unfinished(reader, store.QueueName{Topic: t.Name, QueueID: int32(id)}) {
			q.Parents = append(q.Parents, span.Queue)
		}
	}
}

// holdsChildren reports whether messages in other queues wait for the group to finish a queue.
func (t *Topic) holdsChildren(id int32) bool {
	return slices.ContainsFunc(t.Queues, func(q Queue) bool { return slices.Contains(q.Parents, id) })
}

// noteParents records the queues of a topic that wait for their parents.
func (p *pass) noteParents(g *Group, t *Topic) {
	wait := protocol.ParentWait{Group: g.Name, Topic: t.Name}
	for id := range t.Queues {
		if q := &t.Queues[id]; len(q.Parents) > 0 {
			wait.Queues = append(wait.Queues, int32(id))
			wait.Parents = append(wait.Parents, q.Parents...)
			wait.Waiting += q.waiting()
		}
	}
	if len(wait.Queues) > 0 {
		slices.Sort(wait.Parents)
		wait.Parents = slices.Compact(wait.Parents)
		p.parentWaits = append(p.parentWaits, wait)
	}
}

// withChildren returns a fault whose text also says that new queues wait behind its queues.
func withChildren(f protocol.GroupFault, waits []protocol.ParentWait) protocol.GroupFault {
	for _, w := range waits {
		isParent := func(id int32) bool { return slices.Contains(w.Parents, id) }
		if w.Group == f.Group && w.Topic == f.Topic && slices.ContainsFunc(f.Queues, isParent) {
			f.Text += fmt.Sprintf("; since the topic has grown, %d messages in %s wait until the group has finished %s",
				w.Waiting, queueList(w.Queues), queueList(w.Parents))
		}
	}
	return f
}
