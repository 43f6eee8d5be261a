// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package replay

import (
	"fmt"
	"slices"
	"strings"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/admin/safety"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

var reasons = map[protocol.Obstacle]*protocol.Phrase{
	protocol.ObstacleBroadcast: protocol.Say("it broadcasts, and the brokers keep no history of its members"),
	protocol.ObstacleLite:      protocol.Say("it reads lite topics, which have neither retries nor a history"),
	protocol.ObstacleOrderly:   protocol.Say("it consumes in order, and copies would break the order"),
	protocol.ObstacleNoRetries: protocol.Say("it reads no retry topic, like Kafka's clients and lite pull consumers"),
	protocol.ObstacleNoMembers: protocol.Say(
		"no member is connected, and only members tell the brokers its filter, and whether it reads a retry topic. Start the corrected release first, unless it uses Kafka's clients or lite pull consumers"),
}

func (r *Replay) cannot(because protocol.Obstacle) *protocol.Phrase {
	return protocol.Say("group %s cannot be replayed, because %s", r.Group, reasons[because])
}

// refusal returns why the group cannot get the consumed messages of some queues, or nil.
func (r *Replay) refusal(queues []queue) error {
	var found protocol.Obstacle
	for _, q := range queues {
		// A master that lacks the members knows less than the others.
		if _, refused := reasons[q.Obstacle]; refused && (found == "" || found == protocol.ObstacleNoMembers) {
			found = q.Obstacle
		}
	}
	if found == "" {
		return nil
	}
	text := r.cannot(found)
	var deleted int64
	for _, q := range queues {
		deleted += q.Deleted
	}
	switch resets := strings.Join(r.resets(queues), " && "); {
	case resets == "":
	case deleted > 0:
		text = protocol.Say("%s. Up to %d of its messages have been deleted. A reset repeats the others, but also all later messages: %s",
			text, deleted, resets)
	default:
		text = protocol.Say("%s. A reset goes back far enough, but also repeats all later messages: %s", text, resets)
	}
	return safety.Refusal{Phrase: text}
}

// resets returns the commands that make the group consume all consumed messages of some queues again.
func (r *Replay) resets(queues []queue) (commands []string) {
	from := r.From.UnixMilli()
	if slices.ContainsFunc(queues, func(q queue) bool { return q.Since > from }) {
		return nil
	}
	var single []string
	for _, q := range queues {
		if len(q.Consumed) == 0 {
			continue
		}
		reset := "goddard offset reset " + admin.ShellWord(r.Group) + " " + admin.ShellWord(q.Topic)
		commands = append(commands, fmt.Sprintf("%s --as-of @%d", reset, from))
		if first := q.Consumed[0].First; first < q.Position { // The group was moved back during the time.
			place := fmt.Sprintf("%s:%d", q.broker.Name, q.QueueID)
			single = append(single, fmt.Sprintf("%s --queue %s --to %d", reset, admin.ShellWord(place), first))
		}
	}
	slices.Sort(commands)
	return append(slices.Compact(commands), single...)
}
