// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package auth

// This file finds the consumer groups whose members are refused. Most protocols refuse a wrong key before the client has
// named its group. So the guard remembers which groups each user has read, and relates the user's refusals to these.

import (
	"maps"
	"net/netip"
	"sync"
	"time"
)

// GroupRefusal is the latest refusal of a member of a consumer group, or of a client of a user who has read the group.
type GroupRefusal struct {
	Group  string     `json:"group"`
	Addr   netip.Addr `json:"address"`
	Reason string     `json:"reason"`
	Last   time.Time  `json:"last"`
}

const (
	refusalLasts = 2 * time.Minute // Consumers try again at least that often.
	maxReadings  = 100_000         // pairs of a user and a group that are remembered
)

// members relates refusals to groups.
type members struct {
	mu       sync.RWMutex
	readers  map[string]*reader // by user
	readings int                // the number of groups in all readers
	refused  map[string]GroupRefusal
	swept    time.Time // when old refusals were last removed
}

// reader is a user who has consumed.
type reader struct {
	groups  map[string]bool
	refusal GroupRefusal // the latest one that has named no group
}

// read records that a user consumes as a group. It allocates only the first time.
func (m *members) read(user string, group []byte) {
	m.mu.RLock()
	r := m.readers[user]
	known := r != nil && r.groups[string(group)]
	m.mu.RUnlock()
	if known || len(group) > maxGroupName {
		return
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.readers == nil || m.readings >= maxReadings { // Active consumers return with their next request.
		m.readers = map[string]*reader{}
		m.readings = 0
	}
	if m.readers[user] == nil {
		m.readers[user] = &reader{groups: map[string]bool{}}
	}
	m.readers[user].groups[string(group)] = true
	m.readings++
}

// maxGroupName is the length of the longest valid name of a group, in bytes.
const maxGroupName = 255

// refuse records a refusal for its group or, if that is not known, for the groups of a user.
func (m *members) refuse(user string, refusal GroupRefusal) {
	if refusal.Group != "" {
		m.refuseGroup(refusal)
		return
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	if r := m.readers[user]; r != nil {
		r.refusal = refusal
	}
}

// refuseGroup records a refusal for its group. Anybody can name groups, so it keeps at most maxRefusals.
func (m *members) refuseGroup(r GroupRefusal) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.refused == nil {
		m.refused = map[string]GroupRefusal{}
	}
	if r.Last.Sub(m.swept).Abs() > refusalLasts {
		m.swept = r.Last
		maps.DeleteFunc(m.refused, func(_ string, old GroupRefusal) bool { return r.Last.Sub(old.Last) > refusalLasts })
	}
	old, known := m.refused[r.Group]
	if r.Last.After(old.Last) && (known || len(m.refused) < maxRefusals) {
		m.refused[r.Group] = r
	}
}

// RefusedGroups returns the recent refusals that concern consumer groups. A group can occur twice. g may be nil.
func (g *Guard) RefusedGroups() (list []GroupRefusal) {
	if g == nil {
		return nil
	}
	from := g.cfg.Now().Add(-refusalLasts)
	m := &g.members
	m.mu.RLock()
	defer m.mu.RUnlock()
	for _, r := range m.refused {
		if r.Last.After(from) {
			list = append(list, r)
		}
	}
	for _, reader := range m.readers {
		if r := reader.refusal; r.Last.After(from) {
			for group := range reader.groups {
				r.Group = group
				list = append(list, r)
			}
		}
	}
	return list
}

// OfMember names the group of a consumer whose request is refused.
func (k *Check) OfMember(group string) {
	if len(group) <= maxGroupName {
		k.group = group
	}
}

// noteMember records the refusal of a check if it may concern a consumer.
func (k *Check) noteMember() {
	if k.account != nil && !k.consumes {
		return
	}
	user := k.named
	if k.login.User != "" {
		user = k.login.User
	}
	addr := k.login.Addr.Addr().Unmap()
	k.guard.members.refuse(user, GroupRefusal{Group: k.group, Addr: addr, Reason: k.refusal.Reason, Last: k.guard.cfg.Now()})
}

// NoteWrongKey records that HasSecret and all other logins have failed for a client. g may be nil.
func (g *Guard) NoteWrongKey(user string, addr netip.Addr) {
	if g != nil {
		g.members.refuse(user, GroupRefusal{Addr: addr.Unmap(), Reason: badSignature, Last: g.cfg.Now()})
	}
}
