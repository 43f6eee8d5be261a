// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package groupops

import (
	"context"
	"errors"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/goddard-mq/goddard/internal/access/activity"
	"github.com/goddard-mq/goddard/internal/admin/change"
	"github.com/goddard-mq/goddard/internal/admin/groupadmin"
	"github.com/goddard-mq/goddard/internal/admin/groupcause"
	"github.com/goddard-mq/goddard/internal/console/api"
	"github.com/goddard-mq/goddard/internal/console/apierror"
	"github.com/goddard-mq/goddard/internal/console/ops/messageops"
	"github.com/goddard-mq/goddard/internal/console/watch"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// blockedQueue is a queue in which a group does not get past a message. More members do not help.
type blockedQueue struct {
	Message    messageops.MessageRow `json:"message" doc:"the message that blocks the queue"`
	Member     string                `json:"member" doc:"client id of the member that is consuming the message"`
	Waiting    int64                 `json:"waitingMessages" doc:"number of later messages in the same queue or with the same key or lite topic; a concurrent pull consumer may have handled some of them"`
	Key        string                `json:"orderKey,omitempty" doc:"message group, sharding key or lite topic of the message; absent if the message has none"`
	Deliveries int32                 `json:"deliveries,omitempty" doc:"number of times that the message was delivered, present only for POP consumption; retries inside a push consumer are not counted"`
	Beyond     int64                 `json:"beyondLookAhead,omitempty" doc:"with order by key, number of further messages of any key that wait because the broker's look-ahead limit is reached; absent if 0"`
	Remedy     string                `json:"remedy" enum:"skip|skip-repeats|skip-and-restart|unknown|no-skip" doc:"what a skip achieves: the group continues; it continues and repeats later messages; the member also needs a restart; the member does not report its state; or the group cannot skip single messages"`
	Unreadable bool                  `json:"unreadable,omitempty" doc:"true if you may not read the message, or reading has failed; the message then has only its topic and place"`
}

// handlerStacks shows where the handlers of a member are.
type handlerStacks struct {
	Member string `json:"member" doc:"client id of the member"`
	Stack  string `json:"stack" doc:"stack traces of up to three threads of its process that consume a message"`
	More   int    `json:"moreThreads" doc:"number of further such threads"`
}

// These are the limits of what a page shows.
const (
	shownBlocked = 20 // queues
	shownMembers = 3  // with stack traces
	shownStacks  = 3  // of each member
)

// findCauses returns the causes of the group's faults, and adds the blocking messages and the stacks of their handlers to the page.
func (p *GroupPage) findCauses(
	ctx context.Context, c *api.Call, consumers []groupadmin.Consumer, checks map[string]*protocol.GroupCheck,
) []groupcause.Cause {
	finder := groupcause.Finder{Admin: c.Admin, Target: c.Target}
	for i := range consumers {
		if consumers[i].Silent() {
			finder.Silent = append(finder.Silent, consumers[i].ClientID)
		}
	}
	faults := p.currentFaults(c.Snap, checks)
	causes, reports := finder.Causes(ctx, append(faults, p.failingQueues(c, consumers, faults)...))
	for i := range causes {
		f := &causes[i]
		if f.Silent == "" && p.waitsAfterSkip(f.StuckMember()) { // Its next message is not to blame.
			f.Hangs, f.Blockers = true, nil
		}
		p.addStacks(reports[p.Name][f.StuckMember()])
		for _, b := range f.Blockers[:min(len(f.Blockers), shownBlocked-len(p.Blocked))] {
			p.addBlocked(ctx, c, &b)
			p.addStacks(reports[p.Name][b.Client])
		}
	}
	// A fault of failingQueues has no text of its own, and its queue may have moved on meanwhile.
	return slices.DeleteFunc(causes, func(f groupcause.Cause) bool { return FaultText(c, &f) == "" })
}

// failingQueues returns a fault for each queue whose ordered member reports failures, and has not finished a message for half an
// interval of the watcher. Goddard's brokers find these later, and Java's never. It leaves out the queues in found.
func (p *GroupPage) failingQueues(c *api.Call, consumers []groupadmin.Consumer, found []groupcause.Fault) (faults []groupcause.Fault) {
	limit := c.Watcher.Interval / 2
	for _, q := range p.Queues {
		i := slices.IndexFunc(consumers, func(m groupadmin.Consumer) bool { return m.ClientID == q.Member })
		known := slices.ContainsFunc(found, func(f groupcause.Fault) bool {
			return f.StuckMember() != "" && f.Broker == q.Broker && f.Topic == q.Topic && slices.Contains(f.Queues, q.Queue)
		})
		if i < 0 || known || q.Older || q.Lag == 0 || time.Since(q.Consumed) < limit || q.Behind < limit.Seconds() {
			continue
		}
		work := consumers[i].WorkIn(protocol.MessageQueue{Topic: q.Topic, BrokerName: q.Broker, QueueID: q.Queue})
		if work.State != groupadmin.WorkRetries || work.Offset < q.Offset { // the member has not learned of a skip yet
			continue
		}
		faults = append(faults, groupcause.Fault{Broker: q.Broker, GroupFault: protocol.GroupFault{
			Kind:     protocol.FaultStuckMember,
			Group:    p.Name,
			Topic:    q.Topic,
			Queues:   []int32{q.Queue},
			Clients:  []string{q.Member},
			Blocking: []protocol.BlockingMessage{{QueueID: q.Queue, Offset: work.Offset, Waiting: q.End - work.Offset - 1}},
		}})
	}
	return faults
}

// addBlocked adds a blocking message to the page. A message that cannot be read can still be skipped.
func (p *GroupPage) addBlocked(ctx context.Context, c *api.Call, b *groupcause.Blocker) {
	row := blockedQueue{
		Message:    messageops.MessageRow{Topic: b.Topic, Place: b.Place().String()},
		Member:     b.Client,
		Waiting:    b.Waiting,
		Deliveries: b.Deliveries,
		Beyond:     b.Beyond,
		Remedy:     string(b.Remedy),
		Unreadable: true,
	}
	if c.MayRead(b.Topic) {
		if m, err := messageops.MessageAt(ctx, c, b.Topic, row.Message.Place); err == nil {
			row.Message, row.Key = messageops.RowOf(m), m.OrderKey()
			row.Unreadable = false
			c.Did(activity.Read, b.Topic, 1)
		}
	}
	p.Blocked = append(p.Blocked, row)
}

// addStacks adds the stacks of a member's handlers to the page, if it has reported any. m may be nil.
func (p *GroupPage) addStacks(m *groupadmin.Consumer) {
	if m == nil || len(p.Stacks) == shownMembers || slices.ContainsFunc(p.Stacks, func(s handlerStacks) bool { return s.Member == m.ClientID }) {
		return
	}
	if stacks := m.HandlerStacks(); len(stacks) > 0 {
		n := min(len(stacks), shownStacks)
		p.Stacks = append(p.Stacks, handlerStacks{Member: m.ClientID, Stack: strings.Join(stacks[:n], "\n\n"), More: len(stacks) - n})
	}
}

// Remedies returns the first blocked queue of each combination of a member and a remedy.
func (p *GroupPage) Remedies() (firsts []blockedQueue) {
	for _, b := range p.Blocked {
		if !slices.ContainsFunc(firsts, func(f blockedQueue) bool { return f.Member == b.Member && f.Remedy == b.Remedy }) {
			firsts = append(firsts, b)
		}
	}
	return firsts
}

// StillBusy reports whether the member that was in its handler at a skip has neither restarted nor moved on since.
func (p *GroupPage) StillBusy(r *watch.Reset) bool {
	running := slices.ContainsFunc(p.Consumers, func(m memberRow) bool { return m.Client == r.Busy && m.Started.Before(r.At) })
	return running && slices.ContainsFunc(p.Queues, func(q groupQueue) bool { return q.Topic == r.Topic && q.Reset.Equal(r.At) })
}

// waitsAfterSkip reports whether a member is still in the handler of a message that was skipped with this console.
func (p *GroupPage) waitsAfterSkip(member string) bool {
	return slices.ContainsFunc(p.Resets, func(r *watch.Reset) bool { return r.Busy == member && p.StillBusy(r) })
}

// currentFaults returns the faults of the group. The snapshot may be older than a skip, so faults of progress are taken from
// checks. After a skip, a stuck member is left out until its broker has checked again.
func (p *GroupPage) currentFaults(s *watch.Snapshot, checks map[string]*protocol.GroupCheck) (faults []groupcause.Fault) {
	for i := range s.Faults {
		f := s.Faults[i].Fault
		unchecked := f.Rates != nil && checks[f.Broker] == nil // see JavaTrends
		if f.Group == p.Name && (unchecked || !isProgressFault(f.Kind)) {
			faults = append(faults, f)
		}
	}
	for _, f := range groupcause.FaultsIn(checks) {
		checkedAt := checks[f.Broker].CheckedAt
		outdated := slices.ContainsFunc(p.Resets, func(r *watch.Reset) bool { return r.Topic == f.Topic && r.At.UnixMilli() > checkedAt })
		if f.Kind == protocol.FaultBlockingMessage || (isProgressFault(f.Kind) && !outdated) {
			faults = append(faults, f)
		}
	}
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
	return slices.ContainsFunc(s.Faults, func(f groupcause.Cause) bool { return f.Group == group && f.Kind == protocol.FaultStuckMember })
}

type skipInput struct {
	api.GroupName
	Topic      string `json:"topic" need:"true" doc:"topic of the message to skip"`
	Place      string `json:"place" need:"true" doc:"position of the message, in the form broker:queue@offset; it must be the group's next message in that queue or, with POP, any message that the group has reached but not finished"`
	DeadLetter bool   `json:"deadLetter" doc:"true also stores the skipped message as a dead letter of the group; default: false"`
	ID         string `json:"id" doc:"id that the message must have, because a topic that was created again has other messages at the same positions; default: any"`
	api.Confirming
}

// checkID returns an error if the message at the place has another id than the request names.
func (in *skipInput) checkID(ctx context.Context, c *api.Call) error {
	if in.ID == "" {
		return nil
	}
	if !c.MayRead(in.Topic) {
		return apierror.Refused(http.StatusForbidden, "you may not read topic %s: leave out the id", in.Topic)
	}
	m, err := messageops.MessageAt(ctx, c, in.Topic, in.Place)
	if err == nil && m.ID() != in.ID {
		return apierror.Refused(http.StatusConflict, "the message at %s has another id: nothing was skipped", in.Place)
	}
	return err
}

// SkipMessage lets a group continue after a message. The message is named, so that a repeated request skips no other one.
func SkipMessage(ctx context.Context, c *api.Call, in *skipInput) (*api.Done, error) {
	place, err := messageops.ParsePlace(in.Place)
	if err != nil {
		return nil, err
	}
	if err := in.checkID(ctx, c); err != nil {
		return nil, err
	}
	move := &change.Move{Group: in.Group, Topic: in.Topic, Skip: &groupadmin.Skip{
		Group: in.Group, Topic: in.Topic, Queue: groupadmin.QueueRef{Broker: place.Broker, ID: place.QueueID}, Offset: &place.Offset, Count: 1, DeadLetter: in.DeadLetter,
	}}
	approved, err := c.Approve(ctx, move, in.Confirming)
	if err == nil {
		err = setOffsets(ctx, c, approved, move, in.Place)
	}
	plan := move.Offsets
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
	if client := plan.Changes[0].Busy; client != "" {
		text = c.Say("The message was skipped, but that does not end the running handler. If it hangs, member %s needs a restart.", client)
	}
	return &api.Done{Message: text, Location: "/groups/" + url.PathEscape(in.Group)}, nil
}
