// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package attr

import (
	"strconv"
	"time"
)

// Forever is the result of History for a topic whose messages never expire.
const Forever = 100 * 365 * 24 * time.Hour

// History returns for how long a topic keeps consumed messages because somebody has asked for that: its own retention
// time, or Forever for a tiered topic without one. It returns 0 for a topic that follows a default.
func History(attributes map[string]string) time.Duration {
	text := attributes[ReserveTime]
	hours, _ := strconv.ParseInt(text, 10, 64)
	local, err := strconv.ParseInt(attributes[LocalTime], 10, 64)
	tiered := err == nil && local >= 0
	switch {
	case hours > 0 && (tiered || text != attributes["reserve.assumed"]):
		return time.Duration(min(hours, int64(Forever/time.Hour))) * time.Hour
	case tiered:
		return Forever
	}
	return 0
}
