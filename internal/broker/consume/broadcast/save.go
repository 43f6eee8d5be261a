// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package broadcast

// Writing new and changed members to the table of subgroups.

import (
	"fmt"
	"slices"

	"github.com/goddard-mq/goddard/internal/broker/consume/subgroup"
	"github.com/goddard-mq/goddard/internal/broker/table/group"
	"github.com/goddard-mq/goddard/internal/wire/javajson"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// membersPerRecord limits the size of one record in the log.
const membersPerRecord = 50

// saving is a member that is being saved.
type saving struct {
	live   *member // guarded by Service.mu
	member         // a copy from when the saving began
}

// Save blocks until the table of subgroups has all members of a group that were admitted before the call. It saves them
// together, so that many clients that start at once share the wait for the disk and the replicas.
func (s *Service) Save(g *group.Config) error {
	s.changing.Lock()
	defer s.changing.Unlock()
	var unsaved []saving
	s.mu.Lock()
	r := s.rosterLocked(g.GroupName)
	for _, m := range r.byClient {
		if m.unsaved {
			unsaved = append(unsaved, saving{m, *m})
		}
	}
	s.mu.Unlock()

	for batch := range slices.Chunk(unsaved, membersPerRecord) {
		if err := s.rewindAdopted(g, batch); err != nil {
			return fmt.Errorf("continue members of group %s: %w", g.GroupName, err)
		}
		if err := s.put(g.GroupName, batch); err != nil {
			return err
		}
		s.markSaved(r, batch)
	}
	return nil
}

// rewindAdopted moves the offsets of each adopted member back to the time of its new client's first request, and saves
// them. It never moves an offset forward. It goes back by at most the group's MemberExpiry, the time for which
// messages wait for a departed member.
//
// The broker can mistake a second consumer on the same host for a restart of the first. That happens if the first
// consumer sends no more requests after the second has sent its first one. Moving the offsets back keeps the second
// consumer from missing messages. For example, with the consumers A and B:
//  1. At 9:59:59, A sends its last request. The request waits at the broker for a message.
//  2. At 10:00:00, B sends its first request. A is still connected, so B gets a member of its own.
//  3. At 10:00:05, a message is stored. A receives it through the waiting request, and then stops.
//  4. The broker takes B for a restart of A, and B adopts A's member. With A's offsets, B would skip the message.
//  5. rewindAdopted moves the offsets back to 10:00:00, so B receives the message. If B has already received it through
//     its member from step 2, B gets it twice.
func (s *Service) rewindAdopted(g *group.Config, batch []saving) error {
	oldest := s.d.Now() - s.memberExpiry(g).Milliseconds()
	moved := false
	for _, m := range batch {
		if m.adopted {
			moved = s.rewind(m.name, max(m.Since, oldest)) || moved
		}
	}
	if !moved {
		return nil
	}
	return s.d.State.SaveOffsets()
}

// rewind moves a member back to a time in each queue in which it is ahead of that time. It does not touch retry topics,
// which would deliver finished retries again.
func (s *Service) rewind(name string, since int64) (moved bool) {
	for _, topic := range s.d.Offsets.TopicsOf(name) {
		if protocol.IsRetryTopic(topic) {
			continue
		}
		for id, committed := range s.d.Offsets.Offsets(topic, name) {
			start := s.d.Store.OffsetByTime(topic, id, since, false)
			if start < committed {
				s.d.Offsets.Reset(topic, name, id, start)
				moved = true
			}
		}
	}
	return moved
}

// put writes members to the table of subgroups in one record, and logs those that have a new client.
func (s *Service) put(group string, batch []saving) error {
	var records []subgroup.Subgroup
	var arrived []saving
	for _, m := range batch {
		record := subgroup.Subgroup{
			Name:  m.name,
			Base:  group,
			Kind:  subgroup.Member,
			Start: s.d.Subgroups.LogEnd(),
			Data:  string(javajson.Marshal(&m.stored, javajson.Standard)),
		}
		old := s.d.Subgroups.Get(m.name)
		if old != nil {
			record.Start = old.Start
		}
		if old == nil || m.adopted {
			arrived = append(arrived, m)
		}
		records = append(records, record)
	}
	if err := s.d.Subgroups.Put(records...); err != nil {
		return err
	}
	for _, m := range arrived {
		s.d.Logger.Info("a broadcasting group has a new client", "group", group, "client", m.Client,
			"member", m.label(), "continues", m.adopted)
	}
	return nil
}

// markSaved records that members are in the table of subgroups.
func (s *Service) markSaved(r *roster, batch []saving) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, saved := range batch {
		m := saved.live
		if m.changes != saved.changes { // the request that has changed the member meanwhile saves it again
			continue
		}
		m.unsaved = false
		m.adopted = false
		r.leaving = append(r.leaving, m.gaveUp...)
		m.gaveUp = nil
	}
}
