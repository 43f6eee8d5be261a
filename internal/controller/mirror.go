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

// The groups of a mirror have the names of its source. Their brokers register only after the promotion, and that of one server first: see
// package broker/mirror.

// Mirror is the part of the State of a cluster that was created as a mirror. It is replaced, never modified.
type Mirror struct {
	Groups []MirroredGroup     `json:"groups"` // by their numbers
	Undo   protocol.MirrorUndo `json:"undo,omitzero"`
}

// MirroredGroup is a broker group of the source. As an event, it adds the group or replaces its decision.
type MirroredGroup struct {
	Name     string            `json:"name"`
	Cluster  string            `json:"cluster"`
	Settings map[string]string `json:"settings"` // of the source's master when the group was found
	protocol.MirrorDecision
	// Forgotten is set while the group has left the source. It has no brokers, and keeps its number, which decides the ports of later groups.
	Forgotten bool   `json:"forgotten,omitempty"`
	Undo      string `json:"undo,omitempty"` // only in an event, see protocol.LeadMirrorHeader
}

// MaxMirroredGroups is the highest number of groups of a mirror.
const MaxMirroredGroups = 64

// isMirroredName reports whether the name of a group is safe in the name of a directory.
func isMirroredName(name string) bool {
	return name != "" && utf8.RuneCountInString(name) <= 127 && !strings.ContainsFunc(name, func(r rune) bool {
		return !unicode.IsLetter(r) && !unicode.IsNumber(r) && !strings.ContainsRune("_.%@+-", r)
	})
}

// Group returns the group with a name, or nil. m may be nil.
func (m *Mirror) Group(name string) *MirroredGroup {
	for i := range m.count() {
		if m.Groups[i].Name == name {
			return &m.Groups[i]
		}
	}
	return nil
}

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

// Follows reports whether the cluster is a mirror that is not completely promoted. m may be nil.
func (m *Mirror) Follows() bool { return m != nil && m.Promoted() < max(len(m.Copied()), 1) }

// Copied returns the groups that are not forgotten.
func (m *Mirror) Copied() []MirroredGroup {
	return slices.DeleteFunc(slices.Clone(m.Groups), func(g MirroredGroup) bool { return g.Forgotten })
}

// Forgot reports whether a group is forgotten. m may be nil.
func (m *Mirror) Forgot(name string) bool {
	g := m.Group(name)
	return g != nil && g.Forgotten
}

// undo begins or ends an undo.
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

// groupName is State.groupName for a mirror. Groups that are added after the promotion get the usual names, as far as these are free.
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

func (s *State) mirror(e *MirroredGroup) error {
	if s.Mirror == nil {
		return refusal("this cluster is no mirror")
	}
	next := &Mirror{slices.Clone(s.Mirror.Groups), s.Mirror.Undo}
	known, g := next.Group(e.Name), s.Group(e.Name)
	switch {
	case known == nil && !isMirroredName(e.Name):
		return refusal("the group %.200q cannot be mirrored: want a brokerName of up to 127 letters, digits and _.%%@+-", e.Name)
	case known == nil && (len(next.Groups) >= MaxMirroredGroups || !next.Follows()):
		return refusal("group %s is not mirrored: a mirror has up to %d groups, and gets none after its promotion", e.Name, MaxMirroredGroups)
	case known == nil:
		next.Groups = append(next.Groups, *e)
	case known.Phase == protocol.MirrorPromoted && e.Phase != protocol.MirrorPromoted:
		return refusal("group %s is promoted, which cannot be undone", e.Name)
	case e.Phase == protocol.MirrorForgotten:
		if known.Forgotten, known.Phase = true, protocol.MirrorFollowing; len(next.Copied()) == 0 {
			return refusal("%s is the last group of this mirror: promote the mirror, or stop it", e.Name)
		}
	case known.Forgotten && (e.Phase != protocol.MirrorFollowing || !next.Follows()):
		return refusal("the mirror has forgotten group %s: run the command again", e.Name)
	case known.Forgotten: // the source has the group again
		known.Forgotten, known.Settings = false, e.Settings
	case e.Phase == protocol.MirrorUndoing || e.Phase == protocol.MirrorFollowing:
		if err := next.undo(e); err != nil {
			return err
		}
	case g != nil && g.Epoch > 0:
		return nil
	case !e.Forced && next.Undo.Admits(e.Undo) != nil:
		return next.Undo.Admits(e.Undo)
	default: // another server may be the first one now
		known.MirrorDecision = e.MirrorDecision
		s.Groups = slices.DeleteFunc(s.Groups, func(other *Group) bool { return other == g })
	}
	s.Mirror, s.DefaultGroup, s.Cluster = next, next.Groups[0].Name, next.Groups[0].Cluster
	return nil
}

// admitsMirrored returns an error if a broker of a mirrored group has to wait until another one is the first master.
func (s *State) admitsMirrored(e *Register, newest int32) error {
	if m := s.Mirror.Group(e.Group); m != nil && newest == 0 && e.Epoch <= protocol.MirrorEpoch && (m.First == "" || m.First != e.Server) {
		return refusal("another server of the mirror becomes the first master of %s. If that server is lost, repeat 'goddard mirror promote' with --force", e.Group)
	}
	return nil
}

// MirrorView is what a server knows about the mirror to which it belongs.
type MirrorView struct {
	*Mirror        // nil: the cluster never was one
	Leads   bool   // this controller is the leader
	Leader  string // address of the leader; "": none
	Number  int    // of this server, from 0 on
	Site    string // the id with which the cluster was created
}

// Mirror returns the present MirrorView. Config.Changed is called when its Mirror has changed.
func (c *Controller) Mirror() MirrorView {
	c.view.mu.Lock()
	defer c.view.mu.Unlock()
	number := slices.IndexFunc(c.view.state.Nodes, func(n Node) bool { return n.ID == c.view.id })
	site := c.view.state.ID
	if len(c.view.state.Former) > 0 {
		site = c.view.state.Former[0].ID
	}
	return MirrorView{c.view.state.Mirror, c.view.isLeader, c.view.leaderAddrLocked(), number, site}
}

// ChangeMirror adds a group, or replaces its decision. It works only at the leader, and blocks until the change is decided.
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
