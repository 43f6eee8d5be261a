// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package console

import (
	"context"
	"net/http"
	"net/url"
	"slices"
	"time"

	"github.com/goddard-mq/goddard/internal/admin/groupadmin"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// blockedQueue is a queue in which an ordered consumer does not get past a message. More members do not help: all later messages of the
// queue wait for this one.
type blockedQueue struct {
	Message messageRow `json:"message"`
	Member  string     `json:"member" doc:"client id of the member that has the queue"`
	Waiting int64      `json:"waitingMessages" doc:"later messages of the queue"`
}

// shownBlocked is the number of blocked queues whose messages a page shows.
const shownBlocked = 20

// currentOffset returns the offset of the message that an ordered consumer works on. ok is false if there is none.
func currentOffset(m *groupadmin.Consumer, q protocol.MessageQueue) (offset int64, ok bool) {
	if m.Info == nil || m.Info.Properties[protocol.PropConsumeOrderly] != "true" {
		return 0, false
	}
	switch info := m.Info.MQTable[q]; {
	case info.Droped:
		return 0, false
	case info.TransactionMsgCount > 0: // Java's client moves the messages there while its listener has them
		return info.TransactionMsgMinOffset, true
	default:
		return info.CachedMsgMinOffset, info.CachedMsgCount > 0
	}
}

// setBlocked sets the queues in which a member that consumes in order makes no progress: brokers have found that, or the member reports
// failures and has not finished a message of the queue for half an interval of the watcher.
func (p *groupPage) setBlocked(ctx context.Context, c *call, consumers []groupadmin.Consumer) {
	var checks map[string]*protocol.GroupCheck
	if c.snap.stuck(p.Name) {
		checks, _ = groupadmin.CheckGroups(ctx, c.admin, c.target, p.Name) // the snapshot does not have the brokers of faults
	}
	limit := c.watcher.interval / 2
	for _, q := range p.Queues {
		i := slices.IndexFunc(consumers, func(m groupadmin.Consumer) bool { return m.ClientID == q.Member })
		if i < 0 || q.Older || q.Lag == 0 || len(p.Blocked) == shownBlocked {
			continue
		}
		offset, ok := currentOffset(&consumers[i], protocol.MessageQueue{Topic: q.Topic, BrokerName: q.Broker, QueueID: q.Queue})
		if !ok || offset < q.Offset { // the member has not learned of a skip yet
			continue
		}
		fails := consumers[i].Info.StatusTable[q.Topic].ConsumeFailedTPS > 0 && time.Since(q.Consumed) >= limit && q.Behind >= limit.Seconds()
		found := checks[q.Broker] != nil && slices.ContainsFunc(checks[q.Broker].Faults, func(f protocol.GroupFault) bool {
			return f.Kind == protocol.FaultStuckMember && f.Topic == q.Topic && slices.Contains(f.Queues, q.Queue)
		})
		if !fails && !found {
			continue
		}
		place := placeText(q.Broker, int(q.Queue), offset)
		row := messageRow{Topic: q.Topic, Place: place} // a message that cannot be read can still be skipped
		if m, err := c.messageAt(ctx, q.Topic, place); err == nil && c.mayRead(q.Topic) {
			row = rowOf(m)
		}
		p.Blocked = append(p.Blocked, blockedQueue{Message: row, Member: q.Member, Waiting: max(q.End-offset-1, 0)})
	}
}

// stuck reports whether brokers have found a queue in which a member of a group makes no progress.
func (s *snapshot) stuck(group string) bool {
	return slices.ContainsFunc(s.Faults, func(f protocol.GroupFault) bool { return f.Group == group && f.Kind == protocol.FaultStuckMember })
}

type skipInput struct {
	groupName
	Topic string `json:"topic" need:"true"`
	Place string `json:"place" need:"true" doc:"broker:queue@offset of the message; it must be the next one of the group in its queue"`
}

// skipMessage lets a group continue after a message. The message is named, so that a repeated request skips no other one.
func skipMessage(ctx context.Context, c *call, in *skipInput) (*done, error) {
	place, err := parsePlace(in.Place)
	if err != nil {
		return nil, err
	}
	plan, err := groupadmin.PlanSkip(ctx, c.admin, c.target, in.Group, in.Topic, groupadmin.QueueRef{Broker: place.Broker, ID: place.QueueID}, 0)
	if err != nil {
		return nil, err
	}
	members, err := groupadmin.ReadMembers(ctx, c.admin, c.target, in.Group)
	if err = c.partial(err); err != nil {
		return nil, err
	}
	asked, cancel := context.WithTimeout(ctx, askMembers)
	defer cancel()
	change := &plan.Changes[0]
	next := change.To // members commit their progress only every few seconds
	for _, m := range groupadmin.Consumers(asked, c.admin, members, in.Group, false) {
		if offset, ok := currentOffset(&m, protocol.MessageQueue{Topic: in.Topic, BrokerName: place.Broker, QueueID: place.QueueID}); ok {
			next = max(next, offset)
		}
	}
	if next != place.Offset || next >= change.End {
		return nil, refused(http.StatusConflict, "the message at %s is not the next one of group %s: nothing was skipped", in.Place, in.Group)
	}
	change.From, change.To = next, next+1
	if err := c.setOffsets(ctx, plan); err != nil {
		return nil, err
	}
	return &done{c.say("Group %s continues after the message.", in.Group), "/groups/" + url.PathEscape(in.Group)}, nil
}
