// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package proxy

// How a receive names its member to the brokers.

import (
	"time"

	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// identify records what the requests of a receive have to say about its client.
func (s *service) identify(r *receiving, group *protocol.SubscriptionGroupConfig) error {
	r.alone = group.DeliversToAll() || group.Pauses(r.from.id, r.from.addr.String())
	r.prefetch = group.Prefetch() > 0
	if !group.DeliversToAll() {
		return nil
	}
	key := groupKey{r.pop.ConsumerGroup, r.pop.Topic}
	_, err := s.sessions.update(r.from, func(client *session) {
		if client.firstReceives == nil {
			client.firstReceives = map[groupKey]time.Time{}
		}
		r.since = client.firstReceives[key]
		if !r.since.IsZero() {
			return
		}
		r.since = s.now()
		if len(client.firstReceives) < maxEntries {
			client.firstReceives[key] = r.since
		}
	})
	return err
}

// memberFields returns the header fields that name a client. since is the time of its first receive, or zero.
func (s *service) memberFields(clientID string, since time.Time) protocol.MemberFields {
	if since.IsZero() {
		return protocol.MemberFields{MemberID: clientID}
	}
	return protocol.NewMemberFields(clientID, since, s.now())
}
