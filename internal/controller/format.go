// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package controller

import (
	"github.com/goddard-mq/goddard/internal/cluster/dataformat"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Formats of brokers are not part of the State. Each controller learns them from heartbeats.

// formatsOf returns the formats that the present process of a broker has reported. Both are 0 if this controller has
// not heard of it.
func (l *Liveness) formatsOf(g *Group, r *Replica) protocol.Formats {
	c := l.brokers[brokerKey{g.Name, r.ID}]
	if c == nil || c.assumed || c.Registration != r.Registration {
		return protocol.Formats{}
	}
	return protocol.Formats{Format: dataformat.Reported(c.Format), StoredFormat: dataformat.Reported(c.StoredFormat)}
}

// checkFormat returns an error if a broker that reports a format must not join a group, because a member has stored a
// higher one. A controller that has just started may not know this. Then the master refuses the broker.
func (v *view) checkFormat(group string, reported int) error {
	v.mu.Lock()
	defer v.mu.Unlock()
	// the master refuses the others
	if err := dataformat.CheckMember(dataformat.Reported(reported), v.state.Format); err != nil && reported != 0 {
		return protocol.Errorf(protocol.ControllerInvalidRequest, "%v", err)
	}
	g := v.state.Group(group)
	if g == nil {
		return nil
	}
	for _, r := range g.Replicas {
		if err := dataformat.CheckMember(dataformat.Reported(reported),
			v.live.formatsOf(g, r).StoredFormat); err != nil {
			return protocol.Errorf(protocol.ControllerInvalidRequest, "%v", err)
		}
	}
	return nil
}
