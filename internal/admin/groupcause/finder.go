// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package groupcause

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/admin/groupadmin"
	"github.com/goddard-mq/goddard/internal/admin/messageadmin"
	"github.com/goddard-mq/goddard/internal/parallel"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

const (
	maxGroups   = 20              // whose members one call asks
	maxRead     = 200             // messages that one call reads
	maxParallel = 8               // requests at the same time
	memberWait  = 2 * time.Second // for the reports of a group's members, which may hang
)

// Finder finds the causes of faults.
type Finder struct {
	Admin  *admin.Conn
	Target admin.Target
	Silent []string // ids of members that are not asked, because they have just failed to respond
}

// Reports holds what members have reported, by client id.
type Reports map[string]*groupadmin.Consumer

// groupState is what is known about a group with a fault that stalls it.
type groupState struct {
	members Reports
	toAll   bool // it has deliver.to=all
	// left has the involved clients that are known not to be members any more.
	left map[string]bool
	// silent has the involved members that do not respond.
	silent map[string]bool
}

// Causes returns the causes of faults, sorted by their rank, and the reports of the members involved, by group. The
// blockers of a pull consumer are sorted by age, the oldest first.
//
// It cannot fail: if a member does not respond or a message cannot be read, the causes have fewer details.
func (f *Finder) Causes(ctx context.Context, faults []Fault) ([]Cause, map[string]Reports) {
	causes := merge(faults)
	slices.SortStableFunc(causes, func(a, b Cause) int { return cmp.Compare(a.Rank(), b.Rank()) })
	groups := f.askGroups(ctx, causes)
	// A member that has died since the broker's check is not stuck, and its message is not to blame.
	causes = slices.DeleteFunc(causes, func(c Cause) bool { return groups[c.Group].left[c.StuckMember()] })
	f.readWholeLags(ctx, causes)
	for i := range causes {
		if c := &causes[i]; c.stalls() {
			c.setBlockers(groups[c.Group])
		}
		causes[i].describeWhole()
	}
	f.readMessages(ctx, causes)
	for i := range causes {
		causes[i].sortBlockers()
	}
	reports := map[string]Reports{}
	for name, g := range groups {
		reports[name] = g.members
	}
	return withoutSymptoms(causes), reports
}

// readWholeLags gives the first causes that are growing lags the lag at all brokers, also where it does not grow.
func (f *Finder) readWholeLags(ctx context.Context, causes []Cause) {
	var behind []*Cause
	for i := range causes {
		if causes[i].Rates != nil && len(behind) < maxGroups {
			behind = append(behind, &causes[i])
		}
	}
	parallel.For(maxParallel, len(behind), func(i int) {
		c := behind[i]
		stats, err := groupadmin.Backlog(ctx, f.Admin, f.Target, c.Group, protocol.FewLightQueues)
		if err != nil {
			return
		}
		brokers := c.Brokers()
		for q, o := range stats.OffsetTable {
			if q.Topic == c.Topic && !slices.Contains(brokers, q.BrokerName) {
				c.Waiting += o.Lag()
			}
		}
	})
}

// askGroups returns the state of the first groups that are stalled.
func (f *Finder) askGroups(ctx context.Context, causes []Cause) map[string]groupState {
	involved := map[string][]string{} // client ids, by group
	for i := range causes {
		c := &causes[i]
		if _, known := involved[c.Group]; !c.stalls() || (!known && len(involved) == maxGroups) {
			continue
		}
		for _, part := range c.Parts {
			involved[c.Group] = append(involved[c.Group], part.Clients...)
			for _, b := range part.Blocking {
				involved[c.Group] = append(involved[c.Group], b.Client)
			}
		}
	}
	names := admin.SortedKeys(involved)
	states := make([]groupState, len(names))
	parallel.For(maxGroups, len(names), func(i int) { states[i] = f.askGroup(ctx, names[i], involved[names[i]]) })
	groups := map[string]groupState{}
	for i, name := range names {
		groups[name] = states[i]
	}
	return groups
}

func (f *Finder) askGroup(ctx context.Context, group string, clients []string) groupState {
	g := groupState{members: Reports{}, left: map[string]bool{}, silent: map[string]bool{}}
	configs, _ := groupadmin.Group(ctx, f.Admin, f.Target, group)
	for _, c := range configs {
		g.toAll = g.toAll || c.DeliversToAll()
	}
	members, err := groupadmin.ReadMembers(ctx, f.Admin, f.Target, group)
	if members == nil {
		return g
	}
	for _, id := range clients {
		_, connected := members.Clients[id]
		g.left[id] = id != "" && !connected && err == nil
		g.silent[id] = connected && slices.Contains(f.Silent, id)
	}
	maps.DeleteFunc(members.Clients, func(id string, _ protocol.Connection) bool {
		return !slices.Contains(clients, id) || slices.Contains(f.Silent, id)
	})
	ctx, cancel := context.WithTimeout(ctx, memberWait)
	defer cancel()
	for _, m := range groupadmin.Consumers(ctx, f.Admin, members, group, true) {
		g.members[m.ClientID] = &m
		g.silent[m.ClientID] = m.Silent()
	}
	return g
}

func (c *Cause) setBlockers(g groupState) {
	for i := range c.Parts {
		part := &c.Parts[i]
		if member := part.StuckMember(); g.silent[member] {
			c.Silent = member
			continue
		} else if member != "" {
			c.addPulled(part, cmp.Or(g.members[member], &groupadmin.Consumer{}))
			continue
		}
		for _, b := range part.Blocking {
			remedy := RemedySkip
			switch {
			case g.silent[b.Client]:
				c.Silent = b.Client
				continue
			case g.toAll:
				remedy = RemedyNoSkip
			case b.Client != "": // A push consumer keeps the message in its memory.
				remedy = RemedyRestart
			}
			c.Blockers = append(c.Blockers, Blocker{BlockingMessage: b, Topic: part.Topic, Broker: part.Broker, Remedy: remedy})
		}
	}
	switch {
	case c.Silent != "":
		c.Text = fmt.Sprintf("client %s does not respond, so its messages wait: its process may be frozen or cut off; restart it", c.Silent)
	case c.Unpolled:
		c.Text = fmt.Sprintf("client %s is a pull consumer that owns queues of topic %s, but shows no sign of polling them: "+
			"poll and commit in the application, or remove that consumer from the group", c.StuckMember(), c.Topic)
	}
}

// addPulled adds the blockers in the queues of a stuck member. The broker names the message at the committed offset.
// The member knows better, because its filter may have rejected that message.
func (c *Cause) addPulled(f *Fault, member *groupadmin.Consumer) {
	for _, id := range f.Queues {
		b := Blocker{Topic: f.Topic, Broker: f.Broker, Remedy: RemedyUnknown}
		i := slices.IndexFunc(f.Blocking, func(b protocol.BlockingMessage) bool { return b.QueueID == id })
		named := i >= 0
		if named {
			b.BlockingMessage = f.Blocking[i]
		}
		queue := protocol.MessageQueue{Topic: f.Topic, BrokerName: f.Broker, QueueID: id}
		work := member.WorkIn(queue)
		switch {
		case work.State == groupadmin.WorkEarlier:
			c.Hangs = true
			continue
		case named && member.LeavesUnpolled(queue, b.Offset):
			c.Unpolled = true
			continue
		case work.State == groupadmin.WorkUnknown && named:
		case !work.HasMessage():
			continue
		case !named && len(f.Queues) == 1:
			b.Waiting = f.Waiting - 1
		case !named:
			b.Waiting = int64(member.Info.MQTable[queue].CachedMsgCount) - 1
		case work.Committed > b.Offset, work.Offset < b.Offset: // The member has moved on, or has not learned of a skip.
			continue
		default:
			b.Waiting -= work.Offset - b.Offset
		}
		if work.HasMessage() {
			b.Offset = work.Offset
			b.Remedy = remedyOf(work.State)
		}
		b.QueueID = id
		b.Client = f.StuckMember()
		b.Waiting = max(b.Waiting, 0)
		c.Blockers = append(c.Blockers, b)
	}
}

func remedyOf(state groupadmin.WorkState) Remedy {
	switch state {
	case groupadmin.WorkRetries:
		return RemedySkip
	case groupadmin.WorkConcurrent:
		return RemedyRepeats
	}
	return RemedyRestart
}

// readMessages sets the identities of up to maxRead blockers. It begins with the first blocker of each cause.
func (f *Finder) readMessages(ctx context.Context, causes []Cause) {
	var firsts, others []*Blocker
	for i := range causes {
		for j := range causes[i].Blockers {
			if b := &causes[i].Blockers[j]; j == 0 {
				firsts = append(firsts, b)
			} else {
				others = append(others, b)
			}
		}
	}
	all := slices.Concat(firsts, others)
	parallel.For(maxParallel, min(len(all), maxRead), func(i int) {
		b := all[i]
		masters, _ := f.Admin.MastersOfTopic(ctx, admin.Target{Broker: b.Broker}, b.Topic)
		if len(masters) == 0 {
			return
		}
		if m, err := messageadmin.InQueue(ctx, f.Admin, masters[0], b.Topic, b.QueueID, b.Offset); err == nil {
			b.Identity = Identity{ID: m.ID(), Keys: m.Keys(), OrderKey: m.OrderKey(), Stored: m.StoredAt()}
		}
	})
}

// sortBlockers moves the blocker that matters most to the front. If a member's handlers are used up, all its queues
// stop, and the oldest message is the likeliest to have stopped them.
func (c *Cause) sortBlockers() {
	if c.Kind == protocol.FaultBlockingMessage {
		slices.SortStableFunc(c.Blockers, func(a, b Blocker) int { return cmp.Compare(b.Waiting, a.Waiting) })
		return
	}
	now := time.Now() // A message that could not be read comes last.
	slices.SortStableFunc(c.Blockers, func(a, b Blocker) int { return cmp.Or(a.Stored, now).Compare(cmp.Or(b.Stored, now)) })
}
