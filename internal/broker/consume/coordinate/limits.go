// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package coordinate

import (
	"time"

	"github.com/goddard-mq/goddard/internal/broker/table/nametable"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// The limits of coordinated groups.
const (
	MinSession   = 6 * time.Second
	MaxSession   = 30 * time.Minute
	MaxRebalance = 24 * time.Hour // a longer rebalance timeout is lowered to this

	MaxMembers    = 1000     // of a group
	MaxProtocols  = 32       // of a member
	MaxName       = 255      // bytes in the name of a client, an instance or a protocol
	MaxGroupBytes = 8 << 20  // metadata and assignments of a group, which must fit into one response
	MaxBytes      = 64 << 20 // the same for all groups of a coordinator
	MaxNote       = 4096     // bytes of the text that is kept with an offset

	maxPromised   = 10_000       // ids of clients that have not joined with them yet
	maxNoteBytes  = 16 << 20     // of all notes
	maxSavedBytes = 2 * MaxBytes // of the saved groups at a master, which then saves no further ones
	// memberBytes and nameBytes estimate the memory of a member, and of a list's element beyond its text.
	memberBytes = 2 << 10
	nameBytes   = 64
)

// checkJoin returns an error if a request to join is invalid or exceeds a limit.
func checkJoin(req *protocol.JoinGroupBody) error {
	if err := protocol.CheckGroup(req.Group); err != nil {
		return err
	}
	if session := millis(req.SessionMillis); session < MinSession || session > MaxSession {
		return protocol.ErrSessionTimeout.Refuse("it is %s, but must be from %s to %s", session, MinSession, MaxSession)
	}
	if req.ProtocolType == "" || len(req.Protocols) == 0 || len(req.Protocols) > MaxProtocols {
		return protocol.ErrNoCommonProtocol.Refuse("a member needs a protocol type, and 1 to %d protocols", MaxProtocols)
	}
	longest := max(len(req.Client), len(req.Instance), len(req.Addr), len(req.ProtocolType))
	for _, p := range req.Protocols {
		longest = max(longest, len(p.Name))
	}
	if longest > MaxName {
		return protocol.Errorf(protocol.InvalidParameter,
			"the name of a client, an instance or a protocol has %d bytes, at most %d are allowed", longest, MaxName)
	}
	for _, name := range req.Topics {
		if !nametable.ValidTopic(name) {
			return protocol.Errorf(protocol.InvalidParameter, "%.64q is not the name of a topic", name)
		}
	}
	return nil
}

func millis(n int32) time.Duration { return time.Duration(n) * time.Millisecond }

// joinBytes estimates the memory that a member needs without its assignment.
func joinBytes(req *protocol.JoinGroupBody) int {
	n := memberBytes
	for _, p := range req.Protocols {
		n += nameBytes + len(p.Name) + len(p.Metadata)
	}
	for _, name := range req.Topics {
		n += nameBytes + len(name)
	}
	return n
}

// assignmentBytes estimates the memory of an assignment.
func assignmentBytes(a *protocol.CoordinatedMember) int {
	const idBytes = 8
	n := len(a.Assignment)
	for _, q := range a.Queues {
		n += nameBytes + len(q.Topic) + len(q.Broker) + idBytes*len(q.IDs)
	}
	return n
}

// savedBytes estimates the memory of a saved group.
func savedBytes(g *protocol.SavedGroup) (n int) {
	for i := range g.Members {
		if m := &g.Members[i]; m.Joined != nil {
			n += joinBytes(m.Joined) + assignmentBytes(&m.Assigned)
		}
	}
	return n
}
