// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package protocol

import "slices"

// CheckTakeover asks a replica or a broker of a mirror what it lacks to replace its master. The response is a JSON array of Lack. Goddard only.
const CheckTakeover int32 = 901604

// Lack is a reason why a copy cannot replace its master without a loss.
type Lack struct {
	Kind string `json:"kind"`
	Text string `json:"text"`
}

func (l Lack) String() string { return l.Kind + ": " + l.Text }

// Values of Lack.Kind.
const (
	LackTables   = "tables"   // topics, groups, offsets, compacted messages, or another table
	LackDisk     = "disk"     // the copy could not store a message
	LackTiered   = "tiered"   // objects of the tiered store
	LackQueues   = "queues"   // messages at the beginning or the end of a queue
	LackSettings = "settings" // the copy would treat the messages differently
)

// AcceptableLacks are the kinds that can be intended, as at a mirror with a smaller disk. An operator can accept them for a planned move.
var AcceptableLacks = []string{LackQueues, LackSettings}

// Acceptable reports whether the kind is one of AcceptableLacks.
func (l Lack) Acceptable() bool { return slices.Contains(AcceptableLacks, l.Kind) }
