// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package groupcheck

import (
	"fmt"
	"slices"
	"time"

	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

type memberKey struct{ topic, client string }

// memberState is how far a member has received a topic, and since when that has not changed.
type memberState struct {
	delivered int64
	since     time.Time
}

// checkMembers finds the connected members of a group with deliver.to=all that take none of their waiting messages.
func (p *pass) checkMembers(g *Group, s *groupState) {
	before := s.members
	s.members = nil
	if !g.Broadcasts || p.cfg.Members == nil {
		return
	}
	s.members = map[memberKey]memberState{}
	for _, topic := range g.Consumes {
		for _, m := range p.cfg.Members(g.Name, topic) {
			if m.Ready == 0 || !slices.ContainsFunc(g.Members, func(c Member) bool { return c.Client == m.Client }) {
				continue
			}
			k := memberKey{topic, m.Client}
			state, known := before[k]
			if !known || state.delivered != m.Delivered {
				state = memberState{m.Delivered, p.now}
			}
			s.members[k] = state
			if p.now.Sub(state.since) < p.limits.Stuck {
				continue
			}
			p.add(protocol.GroupFault{
				Kind:    protocol.FaultStuckMember,
				Group:   g.Name,
				Topic:   topic,
				Clients: []string{m.Client},
				Queues:  m.Queues,
				Waiting: m.Ready,
				Since:   state.since.UnixMilli(),
				Text: fmt.Sprintf("client %s has received nothing from topic %s for %s, and its lag is %d: "+
					"it does not ask for messages, or its message handler does not return",
					m.Client, topic, age(p.now, state.since), m.Ready),
			}, m.Client)
		}
	}
}
