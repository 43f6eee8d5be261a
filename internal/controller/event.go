// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package controller

// Event is a change of the State. The raft log stores events as JSON. Exactly one field is set.
type Event struct {
	Register *Register `json:"register,omitempty"`
	ApplyID  *ApplyID  `json:"applyId,omitempty"`
	Alter    *Alter    `json:"alter,omitempty"`
	Elect    *Elect    `json:"elect,omitempty"`
	Remove   *Remove   `json:"remove,omitempty"`
	Layout   *Layout   `json:"layout,omitempty"`
	Release  *Release  `json:"release,omitempty"`

	Metadata *ChangeMetadata `json:"metadata,omitempty"`
	Mirror   *MirroredGroup  `json:"mirror,omitempty"`
	Upgrade  *FinishUpgrade  `json:"upgrade,omitempty"`
	Copies   *NoteCopies     `json:"copies,omitempty"`
}

// Result is the outcome of an event. Group and Replica are the group and the broker that the event concerns, or nil if
// they do not exist. After an error, they are unchanged.
type Result struct {
	Group   *Group
	Replica *Replica
	// Err is the reason why the event was refused. A refused event has changed nothing. Err is a *protocol.Error, or an
	// error of package metadata.
	Err error
}

// Apply changes the state by an event. The outcome depends only on the state and the event, so all controllers get the
// same result.
func (s *State) Apply(e Event) (r Result) {
	switch {
	case e.Register != nil:
		r.Group, r.Replica, r.Err = s.register(e.Register)
	case e.Metadata != nil:
		r.Err = s.changeMetadata(e.Metadata)
	case e.Mirror != nil:
		r.Err = s.mirror(e.Mirror)
	case e.Upgrade != nil:
		s.finishUpgrade(e.Upgrade.Format)
	case e.ApplyID != nil:
		r.Err = s.applyID(e.ApplyID)
	case e.Alter != nil:
		r.Group, r.Err = s.alter(e.Alter)
	case e.Elect != nil:
		r.Group, r.Err = s.elect(e.Elect)
	case e.Remove != nil:
		r.Group, r.Err = s.remove(e.Remove)
	case e.Layout != nil:
		r.Err = s.layout(e.Layout)
	case e.Release != nil:
		r.Group, r.Err = s.release(e.Release)
	case e.Copies != nil:
		r.Group, r.Err = s.noteCopies(e.Copies)
	}
	return r
}
