// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package lite

import (
	"math/bits"
	"time"

	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// maxSampled is the number of lite topics that SubscribedUnread examines.
const maxSampled = 4096

// SubscribedUnread returns the number of messages that a group has not finished in the lite topics to which its clients
// subscribe. If more than maxSampled lite topics have unread messages, the result is estimated from a sample.
func (s *Service) SubscribedUnread(group, parent string) (unread int64) {
	var sample []string
	stride := 1
	s.read(parent, func(c *catalog, f *family) {
		g := s.refreshLocked(c, f, group, time.Time{})
		behind := 0
		for i := range g.blocks {
			behind += bits.OnesCount64(g.blocks[i].behind)
		}
		for behind > stride*maxSampled {
			stride *= 2 // the sample rarely changes, so that successive results can be compared
		}
		for i := 0; i < len(g.blocks); i += stride {
			for n := range eachBit(g.blocks[i].behind) {
				sample = append(sample, f.blocks[i].slots[n].queue)
			}
		}
	})
	for _, queue := range sample {
		if s.isSubscribed(group, queue) {
			unread += s.d.Progress(group, queue).Unread()
		}
	}
	return unread * int64(stride)
}

// isSubscribed reports whether a client of a group subscribes to the lite topic in a queue.
func (s *Service) isSubscribed(group, queue string) bool {
	parent, name, ok := protocol.SplitLiteQueue(queue)
	return ok && s.Subscribers(parent, name, group) > 0
}

// subscriptionChangedLocked makes the next Lag of a client's group read the store times for a queue again. The name of
// the parent topic stands for all its queues.
func (s *Service) subscriptionChangedLocked(c *client, name string) {
	if name != c.parent {
		s.Progressed(name, c.Group)
		return
	}
	s.catalog.mu.Lock()
	defer s.catalog.mu.Unlock()
	if f := s.catalog.parents[name]; f != nil && f.groups[c.Group] != nil {
		for i := range f.blocks {
			f.groups[c.Group].markStale(int32(i * blockSlots)) // One stale slot outdates the times of its block.
		}
	}
}
