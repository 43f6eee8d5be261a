// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package safety

import "time"

// Instant is a time as an argument of a sentence. Whoever knows the reader's time zone can show it in that zone.
type Instant time.Time

// String returns the time in RFC 3339.
func (i Instant) String() string { return time.Time(i).Format(time.RFC3339) }

// In returns the same time in a zone.
func (i Instant) In(zone *time.Location) Instant { return Instant(time.Time(i).In(zone)) }
