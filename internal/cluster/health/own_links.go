// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package health

// hasSlowLinks reports whether the recent round trips of a server to most controllers were slow, unlike those of most other
// servers. reports holds the reports of each server.
//
// It uses the mean, and not the floor that SlowNetwork needs. A link that is full at times already distorts what a controller
// sees of the others. A wrong result costs little, because it has no probation.
func hasSlowLinks(server string, reports map[string][]*Report) bool {
	roundTrip := func(server string) (millis int64) {
		for _, r := range reports[server] {
			millis = max(millis, r.RoundTripMillis)
		}
		return millis
	}
	own := roundTrip(server)
	if own < slowRoundTripMillis {
		return false
	}
	alike := 0
	for other := range reports {
		if other != server && roundTrip(other) > own/slowFactor {
			alike++
		}
	}
	return alike == 0 || 2*alike < len(reports)-1
}
