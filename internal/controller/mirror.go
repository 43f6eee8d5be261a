// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package controller

import (
	"context"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// A mirror is a cluster that copies another cluster, its source. The groups of a mirror have the same names as in the
// source. Their brokers register with the controllers only after the promotion, which is the decision that the mirror
// takes over. The broker of one chosen server registers first. See package broker/replica/mirror.

// Mirror is the part of the State that only a cluster has that was created as a mirror. A change replaces the whole
// value, so a reader may keep it without a lock.
type Mirror struct {
	// Groups lists the mirrored groups. The index is the number of the group.
	Groups []MirroredGroup     `json:"groups"`
	Undo   protocol.MirrorUndo `json:"undo,omitzero"`
}

// MirroredGroup is a broker group of the source. It is also the event that adds such a group, or replaces the decision
// about the group.
type MirroredGroup struct {
	Name    string `json:"name"`
	Cluster string `json:"cluster"`
	// Settings holds the settings that the source's master had when the mirror found the group.
	Settings map[string]string `json:"settings"`
	protocol.MirrorDecision
	// Forgotten is true while the source no longer has the group. A forgotten group has no brokers. It keeps its
	// number, because the numbers determine the ports of later groups.
	Forgotten bool `json:"forgotten,omitempty"`
	// Undo is the id of an attempt to undo a cut-over, see protocol.LeadMirrorHeader. It is used only in events.
	Undo string `json:"undo,omitempty"`
}

// MaxMirroredGroups is the highest number of groups of a mirror.
const MaxMirroredGroups = 64

// isMirroredName reports whether the name of a group can safely be used in the name of a directory.
func isMirroredName(name string) bool {
	return name != "" && utf8.RuneCountInString(name) <= 127 && !strings.ContainsFunc(name, func(r rune) bool {
		return !unicode.IsLetter(r) && !unicode.IsNumber(r) && !strings.ContainsRune("_.%@+-", r)
	})
}

// Group returns the group with the given name, or nil. m may be nil.
func (m *Mirror) Group(name string) *MirroredGroup {
	for i := range m.count() {
		if m.Groups[i].Name == name {
			return &m.Groups[i]
		}
	}
	return nil
}

// count returns the number of groups, including the forgotten ones. m may be nil.
func (m *Mirror) count() int {
	if m == nil {
		return 0
	}
	return len(m.Groups)
}

// Promoted returns how many groups are promoted. m may be nil.
func (m *Mirror) Promoted() (n int) {
	for i := range m.count() {
		if m.Groups[i].Phase == protocol.MirrorPromoted {
			n++
		}
	}
	return n
}

// Follows reports whether the cluster is a mirror that still copies its source, because not all groups are promoted. m
// may be nil.
func (m *Mirror) Follows() bool { return m != nil && m.Promoted() < max(len(m.Copied()), 1) }

// Copied returns the groups that the source still has.
func (m *Mirror) Copied() []MirroredGroup {
	return slices.DeleteFunc(slices.Clone(m.Groups), func(g MirroredGroup) bool { return g.Forgotten })
}

// Forgot reports whether the mirror has dropped a group because the source no longer has it. m may be nil.
func (m *Mirror) Forgot(name string) bool {
	g := m.Group(name)
	return g != nil && g.Forgotten
}

// undo applies an event that begins or ends the undoing of a cut-over. A cut-over can be undone only while no group is
// promoted.
func (m *Mirror) undo(e *MirroredGroup) error {
	switch {
	case m.Promoted() > 0:
		return refusal("the mirror leads a group already, which cannot be undone: finish the cut-over")
	case e.Phase == protocol.MirrorUndoing:
		m.Undo = protocol.MirrorUndo{ID: e.Undo, Running: true, Count: m.Undo.Count + 1}
	case e.Undo != m.Undo.ID:
		return refusal("a later 'goddard mirror promote --undo' has taken over")
	case m.Undo.Running:
		m.Undo.Running = false
		for i := range m.Groups {
			m.Groups[i].Phase = protocol.MirrorFollowing
		}
	}
	return nil
}

// groupName returns the name of the group with the given number. A mirrored group has its name from the source. A group
// that is added after the promotion gets the next free name of broker-a, broker-b and so on.
func (m *Mirror) groupName(number int) string {
	if number < len(m.Groups) {
		return m.Groups[number].Name
	}
	for n, next := 0, len(m.Groups); ; n++ {
		if name := letteredName(n); m.Group(name) == nil {
			if next == number {
				return name
			}
			next++
		}
	}
}

// mirror applies a MirroredGroup event.
func (s *State) mirror(e *MirroredGroup) error {
	if s.Mirror == nil {
		return refusal("this cluster is no mirror")
	}
	next := &Mirror{slices.Clone(s.Mirror.Groups), s.Mirror.Undo}
	known := next.Group(e.Name)
	g := s.Group(e.Name)
	switch {
	case known == nil && !isMirroredName(e.Name):
		return refusal("the group %.200q cannot be mirrored: want a brokerName of up to 127 letters, "+
			"digits and _.%%@+-", e.Name)
	case known == nil && (len(next.Groups) >= MaxMirroredGroups || !next.Follows()):
		return refusal("group %s is not mirrored: a mirror has up to %d groups, and gets none after its promotion",
			e.Name, MaxMirroredGroups)
	case known == nil:
		next.Groups = append(next.Groups, *e)
	case known.Phase == protocol.MirrorPromoted && e.Phase != protocol.MirrorPromoted:
		return refusal("group %s is promoted, which cannot be undone", e.Name)
	case e.Phase == protocol.MirrorForgotten:
		known.Forgotten = true
		known.Phase = protocol.MirrorFollowing
		if len(next.Copied()) == 0 {
			return refusal("%s is the last group of this mirror: promote the mirror, or stop it", e.Name)
		}
	case known.Forgotten && (e.Phase != protocol.MirrorFollowing || !next.Follows()):
		return refusal("the mirror has forgotten group %s: run the command again", e.Name)
	case known.Forgotten: // The source has the group again.
		known.Forgotten = false
		known.Settings = e.Settings
	case e.Phase == protocol.MirrorUndoing || e.Phase == protocol.MirrorFollowing:
		if err := next.undo(e); err != nil {
			return err
		}
	case g != nil && g.Epoch > 0:
		return nil
	case !e.Forced && next.Undo.Admits(e.Undo) != nil:
		return next.Undo.Admits(e.Undo)
	default:
		// The new decision may name another server as the first master, so the registered brokers are dropped.
		known.MirrorDecision = e.MirrorDecision
		s.Groups = slices.DeleteFunc(s.Groups, func(other *Group) bool { return other == g })
	}
	s.Mirror = next
	s.DefaultGroup = next.Groups[0].Name
	s.Cluster = next.Groups[0].Cluster
	return nil
}

// admitsMirrored returns an error if a broker of a mirrored group may not register yet, because the broker of another
// server has to become the first master. newest is the epoch of the group.
func (s *State) admitsMirrored(e *Register, newest int32) error {
	m := s.Mirror.Group(e.Group)
	if m != nil && newest == 0 && e.Epoch <= protocol.MirrorEpoch && (m.First == "" || m.First != e.Server) {
		return refusal("another server of the mirror becomes the first master of %s. If that server is lost, "+
			"repeat 'goddard mirror promote' with --force", e.Group)
	}
	return nil
}

// MirrorView is what a server knows about the mirror to which it belongs.
type MirrorView struct {
	// Mirror is nil unless the cluster was created as a mirror.
	*Mirror
	// Leads is true if this controller is the leader.
	Leads bool
	// Leader is the address of the leader, or "" if there is none.
	Leader string
	// Number is the position of this server in the list of servers, counted from 0.
	Number int
	// Site is the id with which the cluster was created. Unlike State.ID, it stays the same after Recover.
	Site string
}

// Mirror returns the present MirrorView. Config.Changed is called whenever the field Mirror of the view has changed.
func (c *Controller) Mirror() MirrorView {
	c.view.mu.Lock()
	defer c.view.mu.Unlock()
	number := slices.IndexFunc(c.view.state.Nodes, func(n Node) bool { return n.ID == c.view.id })
	site := c.view.state.ID
	if len(c.view.state.Former) > 0 {
		site = c.view.state.Former[0].ID
	}
	return MirrorView{
		Mirror: c.view.state.Mirror,
		Leads:  c.view.isLeader,
		Leader: c.view.leaderAddrLocked(),
		Number: number,
		Site:   site,
	}
}

// ChangeMirror adds a mirrored group, or replaces the decision about it. It works only at the leader, and blocks until
// the change is decided or ctx ends.
func (c *Controller) ChangeMirror(ctx context.Context, g MirroredGroup) error {
	done := make(chan error, 1)
	if !c.consensus.tryCall(func() { c.proposer.propose(Event{Mirror: &g}, func(r Result) { done <- r.Err }) }) {
		return errBusy
	}
	select {
	case err := <-done:
		return err
	case <-ctx.Done():
		return ctx.Err()
	}
}
