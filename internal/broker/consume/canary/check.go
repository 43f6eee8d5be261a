// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package canary

// The checks of requests that create, change or delete groups, and what tools see of lanes.

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/goddard-mq/goddard/internal/broker/table/group"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

const (
	// maxLanes is the maximum number of lanes of one group.
	maxLanes = 8
	// busyFor is how long after one message of a lane the next one is expected at any moment.
	busyFor = 10 * time.Second
	// faultAfter is how long a change has to wait until that counts as a fault.
	faultAfter = 10 * time.Second
)

func refusef(format string, args ...any) error {
	return protocol.Errorf(protocol.InvalidParameter, format, args...)
}

// Check returns a *protocol.Error if a group must not get the settings c. changed has the new settings of all groups in
// the same request, by name. Check may read the disk.
func (s *Service) Check(c *group.Config, changed map[string]*group.Config) error {
	settingsOf := func(name string) *group.Config {
		if next := changed[name]; next != nil {
			return next
		}
		return s.d.Groups.Get(name)
	}
	name := c.GroupName
	before := s.d.Groups.Get(name)
	if e := s.view().lanes[name]; e != nil && before == nil && c.LaneOf() != e.base() {
		return refusef("the deleted lane %s still returns messages to group %s: try again later, or use another name",
			name, e.base())
	}
	if before.LaneOf() != "" && c.LaneOf() != before.LaneOf() {
		return refusef("%s is a lane of group %s, and that cannot be changed: delete the lane instead",
			name, before.LaneOf())
	}
	for _, lane := range s.definedLanes(name) {
		if err := checkPair(c, settingsOf(lane), c); err != nil {
			return err
		}
	}
	if c.LaneOf() == "" {
		for _, key := range []string{protocol.AttrLaneFilter, protocol.AttrLanePercent, protocol.AttrLaneFallback} {
			if _, found := c.Attributes[key]; found {
				return refusef("group %s is no lane, so it cannot have %s: add --lane-of", name, key)
			}
		}
		return nil
	}
	base := settingsOf(c.LaneOf())
	if base == nil {
		return refusef("the base group %s of lane %s does not exist: create it first", c.LaneOf(), name)
	}
	if err := checkPair(base, c, c); err != nil {
		return err
	}
	if err := s.checkRule(c); err != nil {
		return err
	}
	return s.checkFamily(c, before, changed)
}

// definedLanes returns the names of the groups that are lanes of a base, sorted.
func (s *Service) definedLanes(base string) []string {
	s.mu.Lock()
	names := slices.Sorted(maps.Keys(s.watched))
	s.mu.Unlock()
	for _, e := range s.view().lanesOf(base) { // a new master may not watch them yet
		names = append(names, e.name())
	}
	slices.Sort(names)
	return slices.DeleteFunc(slices.Compact(names), func(name string) bool {
		return base == "" || s.d.Groups.Get(name).LaneOf() != base
	})
}

// checkPair returns an error if the settings of a base and of its lane do not fit together. changing is the one of
// the two whose settings are being changed.
func checkPair(base, lane, changing *group.Config) error {
	if lane == nil {
		return nil
	}
	for _, c := range []*group.Config{base, lane} {
		kind := ""
		switch {
		case protocol.IsPredefinedGroup(c.GroupName), protocol.IsSystemGroup(c.GroupName):
			kind = "belongs to the broker"
		case protocol.IsLMQ(c.GroupName), c.LiteParent() != "":
			kind = "consumes lite topics or light queues"
		case c.DeliversToAll():
			kind = "delivers each message to all members"
		case c == base && c.LaneOf() != "":
			kind = "is a lane itself"
		case c == base && c.RetryQueueNums <= 0:
			kind = "has no retry queue, through which it would get the unread messages of the lane"
		default:
			continue
		}
		if c == base && changing != lane {
			return refusef("group %s has lanes, such as %s, so it cannot become a group that %s: delete its lanes first",
				base.GroupName, lane.GroupName, kind)
		}
		return refusef("%s cannot be a lane of %s, because %s %s", lane.GroupName, base.GroupName, c.GroupName, kind)
	}
	if base.ConsumeMessageOrderly && !lane.ConsumeMessageOrderly {
		return refusef("group %s is orderly, so its lane %s must be orderly, too: use --orderly for the lane",
			base.GroupName, lane.GroupName)
	}
	return nil
}

// checkRule returns an error unless a lane has either a share or a valid filter.
func (s *Service) checkRule(c *group.Config) error {
	text, hasFilter := c.Attributes[protocol.AttrLaneFilter]
	if _, hasPercent := c.Attributes[protocol.AttrLanePercent]; hasFilter == hasPercent {
		return refusef("lane %s needs either %s or %s: use --lane-filter or --lane-percent",
			c.GroupName, protocol.AttrLaneFilter, protocol.AttrLanePercent)
	}
	if !hasFilter {
		return nil
	}
	expr, err := s.d.Compile(text)
	if err != nil {
		return refusef("the filter of lane %s is no valid SQL92 expression: %v", c.GroupName, err)
	}
	if err := protocol.CheckLaneConditions(expr.Cost()); err != nil {
		return refusef("lane %s: %v", c.GroupName, err)
	}
	return nil
}

// checkFamily returns an error if a family cannot take another lane, or cannot change a rule now.
func (s *Service) checkFamily(c, before *group.Config, changed map[string]*group.Config) error {
	base := c.LaneOf()
	e := s.view().lanes[c.GroupName]
	if before.LaneOf() == "" {
		lanes := s.definedLanes(base)
		for name, other := range changed {
			if other.LaneOf() == base && !slices.Contains(lanes, name) {
				lanes = append(lanes, name)
			}
		}
		if len(lanes) > maxLanes {
			return refusef("group %s can have at most %d lanes: delete a lane first", base, maxLanes)
		}
	} else if before.Lane().Takes() == c.Lane().Takes() || (e != nil && !e.Lane.Active()) {
		return nil // there is no cut-over
	}
	if e.isRollback(ruleOf(c.Lane(), false)) {
		return nil
	}
	if err := s.checkCutOver(base, c.ConsumeMessageOrderly || s.readsInOrder(base, c.GroupName)); err != nil {
		return refusef("lane %s cannot be changed now: %v", c.GroupName, err)
	}
	return nil
}

// CheckDeletion returns a *protocol.Error if a group must not be deleted now. It may read the disk.
func (s *Service) CheckDeletion(name string) error {
	if lanes := s.definedLanes(name); len(lanes) > 0 {
		return refusef("group %s has lanes: delete %s first", name, strings.Join(lanes, ", "))
	}
	e := s.view().lanes[name]
	if e == nil || !s.defines(e) || !s.d.Groups.Exists(e.base()) {
		return nil
	}
	err := cmp.Or(s.checkReturn(e, s.d.Store.Released()), s.checkQuiet(e))
	if err != nil {
		return refusef("%v. 'goddard group delete %s --drain' deletes the lane when it has finished", err, name)
	}
	return nil
}

// checkQuiet returns a blockedError if a lane is likely to get a message that it would have to keep, between the check
// of its deletion and its cut-over.
func (s *Service) checkQuiet(e *entry) error {
	p := e.last()
	for _, topic := range s.topicsToFinish(e) {
		if !e.takes() || !p.AppliesTo(topic) {
			continue
		}
		// In an orderly family, one such message would stop its queue.
		risky := s.requests.skippedWithin(e.base(), topic, busyFor) || (e.Orderly && s.wants(e.base(), topic))
		if reason := s.whyNoCopy(e, topic); risky && reason != "" {
			return blockedf("lane %s still takes messages of topic %s, which could not go to the base, because %s",
				e.name(), topic, reason)
		}
	}
	return nil
}

// Status returns the state of the lanes of a group, or of the group itself if it is a lane. It may read the disk.
func (s *Service) Status(name string) (list []protocol.LaneStatus) {
	v := s.view()
	names := append(s.definedLanes(name), s.groupsOf(name)...)
	slices.Sort(names)
	for _, lane := range slices.Compact(names) {
		g := s.d.Groups.Get(lane)
		e := v.lanes[lane]
		status := protocol.LaneStatus{Lane: lane, Base: g.LaneOf()}
		s.addObserved(&status, g)
		switch {
		case e == nil && g.LaneOf() == "":
			continue
		case g.LaneOf() == "":
			status.Base = e.base()
			status.State = protocol.LaneDeleted
			list = append(list, status)
			continue
		case e == nil || e.Deleted:
			status.State = protocol.LaneStarting
		case e.Lane.Active():
			status.State = protocol.LaneActive
			status.Share = v.shareOf(e)
		default:
			status.State = protocol.LaneFallenBack
		}
		status.Takes = g.Lane().Takes()
		status.Fallback = g.Lane().FallbackText()
		if refusal, ok := s.CheckDeletion(lane).(*protocol.Error); ok {
			status.Undeletable = refusal.Remark
		}
		list = append(list, status)
	}
	return list
}

// addObserved adds the results of a lane's last step to its status. g is the settings of its group, or nil.
func (s *Service) addObserved(status *protocol.LaneStatus, g *group.Config) {
	s.mu.Lock()
	defer s.mu.Unlock()
	w := s.watched[status.Lane]
	status.Unfinished = w == nil || w.definition != g || !w.drained
	if w != nil && isKept(w.fault) {
		status.Keeps = w.fault.Error()
	}
}

// Faults returns a fault for each lane whose messages or changes wait. If the lane keeps messages or is deleted, the
// fault is also one of its base. Faults does not block.
func (s *Service) Faults() (faults []protocol.GroupFault) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, name := range slices.Sorted(maps.Keys(s.watched)) {
		w := s.watched[name]
		keeps := isKept(w.fault)
		if w.fault == nil || (!keeps && time.Since(w.faultSince) < faultAfter) {
			continue
		}
		fault := protocol.GroupFault{Kind: protocol.FaultBlockedLane, Group: name, Text: w.fault.Error()}
		deleted := w.definition == nil // nobody can ask for the faults of a deleted group
		if !deleted {
			faults = append(faults, fault)
		} else if !keeps {
			fault.Text = "the deleted lane " + name + " cannot return its messages: " + fault.Text
		}
		if e := s.view().lanes[name]; e != nil && (keeps || deleted) {
			fault.Group = e.base()
			faults = append(faults, fault)
		}
	}
	return faults
}
