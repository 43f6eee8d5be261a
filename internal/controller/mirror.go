// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package controller

import (
	"context"
	"regexp"
	"slices"

	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// The groups of a mirror have the names of its source. Their brokers register only after the promotion, and that of one server first: see
// package broker/mirror.

// Mirror is the part of the State of a cluster that was created as a mirror. It is replaced, never modified.
type Mirror struct {
	Groups []MirroredGroup `json:"groups"` // by their numbers
}

// MirroredGroup is a broker group of the source. As an event, it adds the group or replaces its decision.
type MirroredGroup struct {
	Name     string            `json:"name"`
	Cluster  string            `json:"cluster"`
	Settings map[string]string `json:"settings"` // of the source's master when the group was found
	protocol.MirrorDecision
}

// MaxMirroredGroups is the highest number of groups of a mirror.
const MaxMirroredGroups = 64

// mirroredName matches the names that are safe in the name of a directory.
var mirroredName = regexp.MustCompile(`^[\p{L}\p{N}_.%@+-]{1,127}$`)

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
func (m *Mirror) Follows() bool { return m != nil && m.Promoted() < max(len(m.Groups), 1) }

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
	next := &Mirror{slices.Clone(s.Mirror.Groups)}
	known, g := next.Group(e.Name), s.Group(e.Name)
	switch {
	case known == nil && !mirroredName.MatchString(e.Name):
		return refusal("the group %.200q cannot be mirrored: want a brokerName of up to 127 letters, digits and _.%%@+-", e.Name)
	case known == nil && (len(next.Groups) >= MaxMirroredGroups || !next.Follows()):
		return refusal("group %s is not mirrored: a mirror has up to %d groups, and gets none after its promotion", e.Name, MaxMirroredGroups)
	case known == nil:
		next.Groups = append(next.Groups, *e)
	case known.Phase == protocol.MirrorPromoted && e.Phase != protocol.MirrorPromoted:
		return refusal("group %s is promoted, which cannot be undone", e.Name)
	case g != nil && g.Epoch > 0:
		return nil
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
}

// Mirror returns the present MirrorView. Config.Changed is called when its Mirror has changed.
func (c *Controller) Mirror() MirrorView {
	c.mu.Lock()
	defer c.mu.Unlock()
	number := slices.IndexFunc(c.state.Nodes, func(n Node) bool { return n.ID == c.storage.nodeID })
	return MirrorView{c.state.Mirror, c.self, c.leaderAddrLocked(), number}
}

// ChangeMirror adds a group, or replaces its decision. It works only at the leader, and blocks until the change is decided.
func (c *Controller) ChangeMirror(ctx context.Context, g MirroredGroup) error {
	done := make(chan error, 1)
	if !c.consensus.tryCall(func() { c.propose(Event{Mirror: &g}, func(r Result) { done <- r.Err }) }) {
		return errBusy
	}
	select {
	case err := <-done:
		return err
	case <-ctx.Done():
		return ctx.Err()
	}
}
