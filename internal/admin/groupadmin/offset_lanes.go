// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package groupadmin

// Changes of offsets in a group that has lanes, or is a lane.

import (
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// family is a base group with its lanes. It is empty for a group without lanes.
type family struct {
	base  string
	lanes []string
}

// familyAt returns the family of a group at the brokers of some queues.
func familyAt(ctx context.Context, a *admin.Conn, queues []queueState, group string) (f family, err error) {
	var brokers []admin.Broker
	for _, q := range queues {
		brokers = append(brokers, q.broker)
	}
	checks, err := checkGroupsAt(ctx, a, slices.Compact(brokers), group)
	if errors.Is(err, ErrNoCheck) || admin.IsCode(err, protocol.NoPermission) {
		err = nil
	}
	for _, l := range LanesIn(checks) {
		f.base = l.Base
		f.lanes = append(f.lanes, l.Lane)
	}
	f.lanes = slices.Compact(f.lanes)
	return f, err
}

// noteFamily gives a notice if new offsets of a group in some queues affect only a part of their messages. It returns
// the groups that have the other messages.
func noteFamily(ctx context.Context, a *admin.Conn, queues []queueState, group string) (others []string) {
	f, _ := familyAt(ctx, a, queues, group) // the change itself reports a broker that fails
	switch f.base {
	case "":
	case group:
		others = f.lanes
		a.Notice("the lanes of group %s keep their own offsets, so their messages are neither repeated nor skipped, "+
			"although the numbers include them: repeat the command for %s", group, strings.Join(f.lanes, ", "))
	default:
		others = []string{f.base}
		a.Notice("%s is a lane of group %s, so only its own messages since its start or its last fallback are "+
			"repeated or skipped, although the numbers include all messages", group, f.base)
	}
	return others
}

// lowerToFamily lowers the offsets in the queues of a clone's source to those of the slowest group of its family. A
// target outside the family takes the place of all its groups, and would otherwise miss their unread messages.
func lowerToFamily(ctx context.Context, a *admin.Conn, queues []queueState, source, target, topic string) error {
	f, err := familyAt(ctx, a, queues, source)
	if err == nil && f.base != "" && f.base != source {
		f, err = familyAt(ctx, a, queues, f.base)
	}
	groups := append(f.lanes, f.base)
	if err != nil || f.base == "" || slices.Contains(groups, target) {
		return err
	}
	for _, groupName := range groups {
		var progress *protocol.ConsumeStats
		for i := range queues {
			q := &queues[i]
			if i == 0 || q.broker != queues[i-1].broker {
				if progress, err = ProgressAt(ctx, a, q.broker, groupName, ""); err != nil {
					return err
				}
			}
			queue := protocol.MessageQueue{BrokerName: q.broker.Name, Topic: topic, QueueID: q.id}
			p, found := progress.OffsetTable[queue]
			if found && p.Lag() > 0 {
				q.committed = min(q.committed, p.ConsumerOffset)
			}
		}
	}
	a.Notice("group %s has lanes (%s), so %s starts at the lowest of their offsets, and may repeat messages",
		f.base, strings.Join(f.lanes, ", "), target)
	return nil
}
