// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package messagestory

import (
	"time"

	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Moment is a time as an argument of a story's phrase. The console shows it in the reader's zone.
type Moment time.Time

// String returns the local time.
func (m Moment) String() string { return time.Time(m).Local().Format(time.DateTime) }

// say is protocol.Say with each time as a Moment.
func say(format string, args ...any) *protocol.Phrase {
	for i, arg := range args {
		if at, ok := arg.(time.Time); ok {
			args[i] = Moment(at)
		}
	}
	return protocol.Say(format, args...)
}
