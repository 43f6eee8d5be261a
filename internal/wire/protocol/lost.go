// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package protocol

import "time"

const (
	// LostKey is the name of a JSON list of Lost in the extended runtime information. It is absent if the list is empty.
	LostKey = "lostMessages"
	// LostFor is for how long a broker reports a loss after it has last grown.
	LostFor = time.Hour
)

// LostBy is the cause of a loss.
type LostBy string

// These are the causes of a loss.
const (
	LostByDamage   LostBy = "damage"   // A file was damaged or deleted, and no other broker had the messages.
	LostByDisk     LostBy = "disk"     // The disk was too full.
	LostBySize     LostBy = "size"     // The store was larger than fileReservedBytes.
	LostByExpiry   LostBy = "expiry"   // The messages expired before their group had read them.
	LostByElection LostBy = "election" // A broker became the master although its log was too short.
)

// Lost is the sum of the recent losses of one group in one topic that have the same cause.
type Lost struct {
	// Topic is empty in the entry for the losses that the list has no room for.
	Topic string `json:"topic,omitempty"`
	// Group is empty if the messages were kept for no particular group, as for a long retention time.
	Group    string `json:"group,omitempty"`
	Cause    LostBy `json:"cause"`
	Messages int64  `json:"messages"`
	First    int64  `json:"first"` // is the time of the first loss, in ms
	Last     int64  `json:"last"`  // is the time of the latest loss, in ms
}
