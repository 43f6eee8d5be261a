// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package mirror

import (
	"math"

	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Site is what a broker of a mirrored group gets from its server, also after the promotion.
type Site struct {
	ID     string  // the same at all servers of the mirror, and at no other cluster
	Remote *Remote // nil: the server was started without --mirror
	// Standing returns what the controllers have decided about the group. It does not block.
	Standing func() Standing
	// Settings has the RequiredSettings and InheritedSettings of the source at the time when the group was found.
	Settings map[string]string
}

// Copied returns the physical offset below which the log is a copy: math.MaxInt64 until the promotion.
func (s *Site) Copied() int64 {
	if now := s.Standing(); now.Phase == protocol.MirrorPromoted {
		return now.End
	}
	return math.MaxInt64
}

// Standing is the place of a broker in a mirror.
type Standing struct {
	protocol.MirrorDecision
	// BrokerID is the id at the name servers until the promotion. One broker of the group has the id of a master, because tools ask only masters.
	BrokerID int64
}

// Settings of the source that the controllers of a mirror store. The log cannot be read without RequiredSettings. InheritedSettings only
// replace defaults, until package datasettings gets the present values.
var (
	RequiredSettings  = []string{"mappedFileSizeCommitLog", "enableLmq", "enableMultiDispatch"}
	InheritedSettings = []string{"messageDelayLevel", "timerPrecisionMs", "timerMaxDelaySec", "fileReservedTime", "maxMessageSize"}
)
