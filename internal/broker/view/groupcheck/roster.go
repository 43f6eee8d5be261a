// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package groupcheck

// A classic client asks any one broker for the members of its group, and then takes its share of the queues. If a member
// does not reach a broker, that broker's list lacks it, and the others take its queues too. No broker can see that by
// itself. So each reports its roster, and package groupadmin compares them.

import (
	"maps"
	"slices"
	"time"

	"github.com/goddard-mq/goddard/internal/broker/table/group"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// settleTime is how far apart the brokers may see a member join or leave. A Java client asks for routes every 30 s, and
// sends heartbeats as often.
const settleTime = time.Minute

// hasSettled reports whether settleTime lies between two checks. A check that comes a moment early counts, too.
func hasSettled(from, until time.Time) bool { return until.Sub(from).Round(time.Second) >= settleTime }

// maxRostered limits the clients in one result of Checker.Rosters.
const maxRostered = 20_000

// Attendance has the members of a group that connect to each broker of their topics themselves.
type Attendance struct {
	Connected []string // client ids
	Away      []string // has the ids of the members of a former master that have sent no heartbeat here yet
	Topics    []string // are the subscribed topics that this broker has, without retry topics
}

// readAttendance fills r.group.Attendance. It leaves out POP consumers, of which any one takes the messages of a broker.
func (r *reader) readAttendance(c *group.Consumers) {
	a := &r.group.Attendance
	if !r.Master() || c.Type == protocol.ConsumePop {
		return
	}
	for _, m := range c.Members {
		switch {
		case m.Relayed, m.Coordinated:
		case m.Unconfirmed, group.IsAway(m.Conn):
			a.Away = append(a.Away, m.ID)
		default:
			a.Connected = append(a.Connected, m.ID)
		}
	}
	for name := range c.Subscriptions {
		if t := r.Topics.Get(name); t != nil && !t.IsRetry() && protocol.CanRead(t.Perm) {
			a.Topics = append(a.Topics, name)
		}
	}
}

// roster is what the checks have seen of the Attendance of a group.
type roster struct {
	began, changed time.Time
	topics         []string
	stays          map[string]stay // by client id
	// differs is true if the members have different subscriptions, so that they may need different brokers.
	differs bool
}

// stay is the time for which a client is a member.
type stay struct {
	joined time.Time // is zero while the client is away
	seen   time.Time // is the last check that has found it
}

// noteAttendance updates the roster of a group.
func (p *pass) noteAttendance(g *Group, s *groupState) {
	a := &g.Attendance
	if len(a.Topics) == 0 || len(a.Connected)+len(a.Away) == 0 {
		s.roster = nil
		return
	}
	if s.roster == nil {
		s.roster = &roster{began: p.now, changed: p.now, stays: map[string]stay{}}
	}
	r := s.roster
	r.topics = append(r.topics[:0], a.Topics...)
	r.differs = len(g.Mismatches) > 0
	for client, last := range r.stays {
		if last.seen.Before(p.previous) { // The last check has not found it. If it returns, it is new.
			r.stays[client] = stay{seen: last.seen}
		}
	}
	for _, client := range a.Away {
		r.stays[client] = stay{joined: r.stays[client].joined, seen: p.now}
	}
	for _, client := range a.Connected {
		joined := r.stays[client].joined
		if joined.IsZero() {
			joined = p.now
			r.changed = p.now
		}
		r.stays[client] = stay{joined: joined, seen: p.now}
	}
	for client, last := range r.stays {
		if p.now.Sub(last.seen) > settleTime {
			delete(r.stays, client)
			r.changed = p.now
		}
	}
}

// at returns the roster as it was at the last check.
func (r *roster) at(checked time.Time, name string) protocol.GroupRoster {
	result := protocol.GroupRoster{
		Group:    name,
		Topics:   slices.Sorted(slices.Values(r.topics)),
		Complete: hasSettled(r.began, checked),
		Changed:  r.changed.UnixMilli(),
	}
	for _, client := range slices.Sorted(maps.Keys(r.stays)) {
		s := r.stays[client]
		present := s.seen.Equal(checked) && !s.joined.IsZero()
		if present && !r.differs && hasSettled(s.joined, checked) {
			result.Settled = append(result.Settled, client)
		} else {
			result.Passing = append(result.Passing, client)
		}
	}
	return result
}

// Rosters returns the rosters of the last check, for one group or, if name is "", for all groups.
func (c *Checker) Rosters(name string) (list []protocol.GroupRoster) {
	c.checking.Lock()
	defer c.checking.Unlock()
	names := []string{name}
	if name == "" {
		names = slices.Sorted(maps.Keys(c.groups))
	}
	clients := 0
	for _, name := range names {
		if s := c.groups[name]; s != nil && s.roster != nil && clients < maxRostered {
			list = append(list, s.roster.at(c.previous, name))
			clients += len(s.roster.stays)
		}
	}
	return list
}
