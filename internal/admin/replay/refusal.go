// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package replay

import (
	"fmt"
	"slices"
	"strings"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Refusal is the error for a group that cannot get copies through its retry topic. It wraps admin.ErrInvalid.
type Refusal struct {
	Group    string
	Obstacle protocol.Obstacle
	// Resets has commands that go back at least as far as the replay. It is empty if the history is not known so far.
	Resets []string
}

var reasons = map[protocol.Obstacle]string{
	protocol.ObstacleBroadcast: "it broadcasts, and the brokers keep no history of its members",
	protocol.ObstacleLite:      "it reads lite topics, which have neither retries nor a history",
	protocol.ObstacleOrderly:   "it consumes in order, and copies would break the order",
	protocol.ObstacleNoRetries: "it reads no retry topic, like Kafka's clients and lite pull consumers",
	protocol.ObstacleNoMembers: "no member is connected, and only members tell the brokers its filter, and whether it reads a retry " +
		"topic. Start the corrected release first, unless it uses Kafka's clients or lite pull consumers",
}

func (e *Refusal) Error() string {
	text := fmt.Sprintf("group %s cannot be replayed, because %s", e.Group, reasons[e.Obstacle])
	if len(e.Resets) == 0 {
		return text
	}
	return text + ". A reset goes back far enough, but also repeats all later messages: " + strings.Join(e.Resets, " && ")
}

// Unwrap returns admin.ErrInvalid.
func (e *Refusal) Unwrap() error { return admin.ErrInvalid }

// refusal returns why the group cannot get the consumed messages of some queues, or nil.
func (r *Replay) refusal(queues []queue) *Refusal {
	var found protocol.Obstacle
	for _, q := range queues {
		// A master that lacks the members knows less than the others.
		if reasons[q.Obstacle] != "" && (found == "" || found == protocol.ObstacleNoMembers) {
			found = q.Obstacle
		}
	}
	if found == "" {
		return nil
	}
	return &Refusal{Group: r.Group, Obstacle: found, Resets: r.resets(queues)}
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
