// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package group

import (
	"time"

	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// firstNanoTime is the smallest subscription version that is taken for a time in ns, as RocketMQ's Go client sends it.
const firstNanoTime = firstTime * int64(time.Millisecond)

// SubscribedAt returns the earliest time at which a clustering member of a group has subscribed to a topic, by the
// clock of its client. Clients send that time as the version of the subscription. ok is false if no member does so.
func (m *Members) SubscribedAt(group, topic string) (earliest time.Time, ok bool) {
	m.withGroup(groupKey{name: group}, func(members map[Peer]*member, _ bool) {
		for _, c := range members {
			s := subscriptionTo(c.subs, topic)
			if s == nil || s.SubVersion < firstTime || c.settings.Model == protocol.Broadcasting {
				continue
			}
			at := time.UnixMilli(s.SubVersion)
			if s.SubVersion >= firstNanoTime {
				at = time.Unix(0, s.SubVersion)
			}
			if !ok || at.Before(earliest) {
				earliest = at
				ok = true
			}
		}
	})
	return earliest, ok
}
