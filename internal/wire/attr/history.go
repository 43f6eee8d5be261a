// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package attr

import (
	"strconv"
	"time"

	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Forever is the result of History for a topic whose messages never expire.
const Forever = protocol.NoDeadline * time.Hour

// History returns for how long a topic keeps consumed messages because somebody has asked for that: its own retention
// time, or Forever for a tiered topic without one. It returns 0 for a topic that follows a default.
func History(attributes map[string]string) time.Duration {
	hours, _ := strconv.ParseInt(attributes[ReserveTime], 10, 64)
	local, err := strconv.ParseInt(attributes[LocalTime], 10, 64)
	tiered := err == nil && local >= 0
	switch {
	case hours > 0 && (tiered || !IsAssumed(attributes)):
		return time.Duration(min(hours, int64(Forever/time.Hour))) * time.Hour
	case tiered:
		return Forever
	}
	return 0
}
