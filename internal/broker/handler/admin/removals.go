// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package admin

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/goddard-mq/goddard/internal/broker/consume/canary"
	"github.com/goddard-mq/goddard/internal/broker/deferred/delay"
	"github.com/goddard-mq/goddard/internal/broker/deferred/timer"
	"github.com/goddard-mq/goddard/internal/broker/deferred/transaction"
	"github.com/goddard-mq/goddard/internal/broker/state"
	"github.com/goddard-mq/goddard/internal/broker/view/groupview"
	"github.com/goddard-mq/goddard/internal/observe/events"
	"github.com/goddard-mq/goddard/internal/wire/message"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Removals deletes topics and groups at this broker, for a request or for a decision of the controllers. Some tools
// never ask before a deletion, so it records an event with the counts of what is lost.
type Removals struct {
	state.Core
	View         *groupview.View
	Canary       *canary.Service
	Timers       *timer.Scheduler
	Delay        *delay.Scheduler
	Transactions *transaction.Manager
	Resends      *ResendHandler
}

// topicLoss is what goes with a topic.
type topicLoss struct {
	topic         string
	stored, timed int64
	unread        map[string]int64 // by group
}

// RemoveTopics deletes topics.
func (r *Removals) RemoveTopics(names ...string) error {
	timed, undecided := r.Timers.Counts(), r.Transactions.Topics()
	delayed := r.countDelayed()
	var losses []topicLoss
	for _, name := range names {
		t := r.Topics.Get(name)
		if t == nil {
			continue
		}
		stored := int64(0)
		for id := range min(t.ReadQueueNums, protocol.MaxQueues) {
			first, end := r.Store.QueueRange(name, id)
			stored += max(end-first, 0)
		}
		unread := map[string]int64{}
		for group, spans := range r.View.Readers.Unread(t) {
			unread[group] = spans.Messages()
		}
		waiting := timed[message.HashString([]byte(name))] + delayed[name]
		if stored > 0 || waiting > 0 || undecided[name] > 0 {
			losses = append(losses, topicLoss{name, stored, waiting, unread})
		}
	}
	defer r.Resends.forget(names)
	if err := r.State.RemoveTopics(names...); err != nil {
		return err
	}
	for _, l := range losses {
		r.Logger.Info("topic deleted with its messages", "topic", l.topic, "messages", l.stored, "unread", countsText(l.unread),
			"timed", l.timed, "transactions", undecided[l.topic], events.Deletion.Attr())
	}
	return nil
}

// countTime limits the search for delayed messages before a deletion. The event leaves out those that it does not reach.
const countTime = 100 * time.Millisecond

func (r *Removals) countDelayed() map[string]int64 {
	ctx, cancel := context.WithTimeout(context.Background(), countTime)
	defer cancel()
	byTopic, _ := r.Delay.Count(ctx, r.Store)
	return byTopic
}

// RemoveGroup deletes a group, and with offsets also its progress.
func (r *Removals) RemoveGroup(name string, offsets bool) error {
	unread := map[string]int64{}
	g := r.View.Groups.Get(name)
	if g.LaneOf() == "" && (offsets || g.DeliversToAll()) { // The messages of a lane go to its base.
		for _, topic := range r.View.SummedTopicsOf(name, maxNamedCounts) {
			if topic == protocol.AllLightQueues {
				unread[topic] = r.View.LightSum(name).Unread()
			} else {
				_, unread[topic] = r.View.Totals(name, topic)
			}
		}
		maps.DeleteFunc(unread, func(_ string, count int64) bool { return count <= 0 })
	}
	if g.LaneOf() == "" {
		retries := protocol.RetryTopic(name)
		if waiting := r.countDelayed()[retries]; waiting > 0 {
			unread[retries] += waiting
		}
	}
	if err := r.Canary.RemoveGroup(name, offsets); err != nil {
		return err
	}
	if len(unread) > 0 {
		r.Logger.Info("consumer group deleted with unread messages", "group", name, "unread", countsText(unread), events.Deletion.Attr())
	}
	return nil
}

// maxNamedCounts limits the names in an event.
const maxNamedCounts = 10

// countsText returns a text such as "audit=5, billing=20", or "0" if there are no counts.
func countsText(counts map[string]int64) string {
	if len(counts) == 0 {
		return "0"
	}
	var parts []string
	rest := int64(0)
	for i, name := range slices.Sorted(maps.Keys(counts)) {
		if i < maxNamedCounts {
			parts = append(parts, fmt.Sprintf("%s=%d", name, counts[name]))
		} else {
			rest += counts[name]
		}
	}
	if rest > 0 {
		parts = append(parts, fmt.Sprintf("...=%d", rest))
	}
	return strings.Join(parts, ", ")
}
