// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package groupops

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"net/url"
	"slices"
	"time"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/admin/groupadmin"
	"github.com/goddard-mq/goddard/internal/console/api"
	"github.com/goddard-mq/goddard/internal/console/apierror"
	"github.com/goddard-mq/goddard/internal/console/naming"
	"github.com/goddard-mq/goddard/internal/console/ops/messageops"
	"github.com/goddard-mq/goddard/internal/console/watch"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// blockedQueue is a queue in which an ordered consumer does not get past a message. More members do not help: all later messages of the
// queue wait for this one.
type blockedQueue struct {
	Message    messageops.MessageRow `json:"message" doc:"the message that blocks the queue"`
	Member     string                `json:"member" doc:"client id of the member that is consuming the message"`
	Waiting    int64                 `json:"waitingMessages" doc:"number of later messages that wait for this message, in the same queue or with the same key or lite topic"`
	Key        string                `json:"orderKey,omitempty" doc:"message group, sharding key or lite topic of the message; absent if the message has none"`
	Deliveries int32                 `json:"deliveries,omitempty" doc:"number of times that the message was delivered, present only for POP consumption; retries inside a push consumer are not counted"`
	Beyond     int64                 `json:"beyondLookAhead,omitempty" doc:"with order by key, number of further messages of any key that wait because the broker's look-ahead limit is reached; absent if 0"`
}

// shownBlocked is the number of blocked queues whose messages a page shows.
const shownBlocked = 20

// setBlocked sets the queues in which a member that consumes in order makes no progress: brokers have found that, or the member reports
// failures and has not finished a message of the queue for half an interval of the watcher.
func (p *GroupPage) setBlocked(ctx context.Context, c *api.Call, consumers []groupadmin.Consumer, checks map[string]*protocol.GroupCheck) {
	for _, broker := range admin.SortedKeys(checks) {
		for _, f := range checks[broker].Faults {
			for _, b := range f.Blocking[:min(len(f.Blocking), shownBlocked-len(p.Blocked))] {
				p.addBlocked(ctx, c, f.Topic, naming.PlaceText(broker, int(b.QueueID), b.Offset),
					blockedQueue{Member: b.Client, Waiting: b.Waiting, Deliveries: b.Deliveries, Beyond: b.Beyond})
			}
		}
	}
	limit := c.Watcher.Interval / 2
	for _, q := range p.Queues {
		i := slices.IndexFunc(consumers, func(m groupadmin.Consumer) bool { return m.ClientID == q.Member })
		if i < 0 || q.Older || q.Lag == 0 || len(p.Blocked) == shownBlocked {
			continue
		}
		offset, ok := consumers[i].CurrentOffset(protocol.MessageQueue{Topic: q.Topic, BrokerName: q.Broker, QueueID: q.Queue})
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
		p.addBlocked(ctx, c, q.Topic, naming.PlaceText(q.Broker, int(q.Queue), offset), blockedQueue{Member: q.Member, Waiting: max(q.End-offset-1, 0)})
	}
}

// addBlocked completes b with the message at a place, and adds it to the page.
func (p *GroupPage) addBlocked(ctx context.Context, c *api.Call, topic, place string, b blockedQueue) {
	b.Message = messageops.MessageRow{Topic: topic, Place: place} // a message that cannot be read can still be skipped
	if m, err := messageops.MessageAt(ctx, c, topic, place); err == nil && c.MayRead(topic) {
		b.Message, b.Key = messageops.RowOf(m), m.OrderKey()
	}
	p.Blocked = append(p.Blocked, b)
}

// currentFaults returns the faults of the group, causes first. The snapshot may be older than a skip, so faults of progress are taken from
// checks. After a skip, a stuck member is left out until its broker has checked again.
func (p *GroupPage) currentFaults(s *watch.Snapshot, checks map[string]*protocol.GroupCheck) (faults []watch.GroupFault) {
	for _, f := range s.Faults {
		unchecked := f.Rates != nil && checks[f.Broker] == nil // see JavaTrends
		if f.Group == p.Name && (unchecked || !isProgressFault(f.Kind)) {
			faults = append(faults, f)
		}
	}
	for _, broker := range admin.SortedKeys(checks) {
		for _, f := range checks[broker].Faults {
			outdated := slices.ContainsFunc(p.Resets, func(r *watch.Reset) bool { return r.Topic == f.Topic && r.At.UnixMilli() > checks[broker].CheckedAt })
			if f.Kind == protocol.FaultBlockingMessage || (isProgressFault(f.Kind) && !outdated) {
				faults = append(faults, watch.GroupFault{GroupFault: f, Broker: broker})
			}
		}
	}
	slices.SortStableFunc(faults, func(a, b watch.GroupFault) int { return cmp.Compare(a.Rank(), b.Rank()) })
	return faults
}

// isProgressFault reports whether a skip or an offset reset can end a kind of fault.
func isProgressFault(kind string) bool {
	return kind == protocol.FaultBlockingMessage || kind == protocol.FaultStuckMember || kind == protocol.FaultFallingBehind
}

// HasMember reports whether a client is connected as a member of the group.
func (p *GroupPage) HasMember(client string) bool {
	return slices.ContainsFunc(p.Consumers, func(m memberRow) bool { return m.Client == client })
}

// stuck reports whether brokers have found a queue in which a member of a group makes no progress.
func stuck(s *watch.Snapshot, group string) bool {
	return slices.ContainsFunc(s.Faults, func(f watch.GroupFault) bool { return f.Group == group && f.Kind == protocol.FaultStuckMember })
}

type skipInput struct {
	api.GroupName
	Topic      string `json:"topic" need:"true" doc:"topic of the message to skip"`
	Place      string `json:"place" need:"true" doc:"position of the message, in the form broker:queue@offset; it must be the group's next message in that queue or, with POP, any message that the group has reached but not finished"`
	DeadLetter bool   `json:"deadLetter" doc:"true also stores the skipped message as a dead letter of the group; default: false"`
}

// SkipMessage lets a group continue after a message. The message is named, so that a repeated request skips no other one.
func SkipMessage(ctx context.Context, c *api.Call, in *skipInput) (*api.Done, error) {
	place, err := messageops.ParsePlace(in.Place)
	if err != nil {
		return nil, err
	}
	plan, err := groupadmin.PlanSkip(ctx, c.Admin, c.Target, groupadmin.Skip{
		Group: in.Group, Topic: in.Topic, Queue: groupadmin.QueueRef{Broker: place.Broker, ID: place.QueueID}, Offset: &place.Offset, Count: 1, DeadLetter: in.DeadLetter,
	})
	if err == nil {
		err = setOffsets(ctx, c, plan, in.Place)
	}
	if errors.Is(err, groupadmin.ErrNotNext) || err == nil && plan.Changes[0].Skipped() == 0 {
		return nil, apierror.Refused(http.StatusConflict, "the message at %s is not the next one of group %s: nothing was skipped", in.Place, in.Group)
	}
	if err != nil {
		return nil, err
	}
	text := c.Say("Group %s continues after the message.", in.Group)
	if client := plan.Changes[0].Holder(); client != "" {
		text = c.Say("The message was skipped, but push consumer %s still retries it from its memory. Restart that client, so that the later messages that it has received continue.", client)
	}
	return &api.Done{Message: text, Location: "/groups/" + url.PathEscape(in.Group)}, nil
}
