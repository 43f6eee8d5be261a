// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package watch

import (
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/goddard-mq/goddard/internal/admin/groupadmin"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// resets stores the last reset of offsets in each topic of a group, so that skipped messages do not count as consumed. It forgets them
// when the console stops.
type resets struct {
	mu   sync.Mutex // guards list
	list []*Reset   // the newest last
}

// Reset is a change of a group's offsets in a topic. It is immutable.
type Reset struct {
	Cluster string    `json:"-"`
	Group   string    `json:"-"`
	Topic   string    `json:"topic" doc:"name of the topic"`
	At      time.Time `json:"time" doc:"time of the reset"`
	Skipped int64     `json:"skipped" doc:"number of unread messages that the reset skipped"`
	Again   int64     `json:"consumedAgain" doc:"number of messages that the group consumes again because of the reset"`

	Place      string `json:"place,omitempty" doc:"position of the skipped message, in the form broker:queue@offset; present only if a single message was skipped by its position"`
	DeadLetter bool   `json:"deadLetter,omitempty" doc:"true if the skipped message was stored as a dead letter"`
	Holder     string `json:"holder,omitempty" doc:"client id of a push consumer that keeps retrying the skipped message from memory until you restart that consumer; absent if there is none"`
	Busy       string `json:"busyMember,omitempty" doc:"client id of a pull consumer that cannot continue until its handler returns from the skipped message, or until you restart it; absent if there is none"`

	Offsets map[protocol.MessageQueue]int64 `json:"-"` // at which the group continued
}

// keptResets is the number of resets that are stored.
const keptResets = 1000

// Add stores a reset instead of the one before of the same group and topic. For place, see Reset.Place.
func (r *resets) Add(cluster string, plan *groupadmin.OffsetPlan, place string) {
	x := &Reset{Cluster: cluster, Group: plan.Group, Place: place, At: time.Now(), Offsets: map[protocol.MessageQueue]int64{}}
	for i := range plan.Changes {
		c := &plan.Changes[i]
		x.Topic, x.Skipped, x.Again = c.Topic, x.Skipped+c.Skipped(), x.Again+c.Again()
		x.DeadLetter, x.Holder = c.DeadLetter(), c.Holder()
		x.Busy = c.Busy
		x.Offsets[protocol.MessageQueue{Topic: c.Topic, BrokerName: c.Broker.Name, QueueID: c.QueueID}] = c.To
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.list = slices.DeleteFunc(r.list, func(old *Reset) bool { return old.Cluster == cluster && old.Group == x.Group && old.Topic == x.Topic })
	r.list = append(r.list, x)
	r.list = slices.Delete(r.list, 0, max(len(r.list)-keptResets, 0))
}

// Forget removes the resets of a deleted group, so that a new group with its name does not show them.
func (r *resets) Forget(cluster, group string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.list = slices.DeleteFunc(r.list, func(x *Reset) bool { return x.Cluster == cluster && x.Group == group })
}

// Of returns the resets of a group, the newest first.
func (r *resets) Of(cluster, group string) []*Reset {
	r.mu.Lock()
	defer r.mu.Unlock()
	var found []*Reset
	for _, x := range slices.Backward(r.list) {
		if x.Cluster == cluster && x.Group == group {
			found = append(found, x)
		}
	}
	return found
}

// since reports whether offsets of a group were reset at or after a time.
func (r *resets) since(cluster, group string, at time.Time) bool {
	found := r.Of(cluster, group)
	return len(found) > 0 && !found[0].At.Before(at)
}

// maxOffsets is the length of the text with the old offsets in the audit log, bytes.
const maxOffsets = 4000

// OldOffsets returns the offsets before a change as "broker-a 0:17 1:20, broker-b 0:4", so that the change can be undone. If the text
// would be too long, it ends with the number of queues that are left out.
func OldOffsets(plan *groupadmin.OffsetPlan) string {
	var b strings.Builder
	broker := ""
	for i := range plan.Changes {
		c := &plan.Changes[i]
		if b.Len() > maxOffsets {
			return b.String() + fmt.Sprintf(" and %d more queues", len(plan.Changes)-i)
		}
		if c.Broker.Name != broker {
			if broker != "" {
				b.WriteString(", ")
			}
			broker = c.Broker.Name
			b.WriteString(broker)
		}
		fmt.Fprintf(&b, " %d:%d", c.QueueID, c.From)
	}
	return b.String()
}
