// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package stats

import "strings"

// TakeTraffic calls use for the counters with a name, such as TopicPutNums or GroupGetNums, whose topic is wanted. added is
// the increase since the last call, and perSecond the rate of the last minute. The functions must not call the Set.
func (s *Set) TakeTraffic(name string, wanted func(topic string) bool, use func(topic string, added int64, perSecond float64)) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.byName[name].Each(func(key string, c *counter) bool {
		if topic, _, _ := strings.Cut(key, "@"); wanted(topic) {
			value := c.value.Load()
			use(topic, value-c.taken, c.minute.item().Tps)
			c.taken = value
		}
		return true
	})
}
