// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package protocol

import (
	"fmt"
	"strings"
)

// Suspicion is the reason why a broker may have lost messages that it has confirmed. It is "" if there is none.
//
// Brokers and controllers send and store it as a text, which operators also read. Decide by its Kind. Earlier releases
// read the same texts, so SuspectMemory and SuspectDamage must never change.
type Suspicion string

// Reasons for suspicion. The functions below return those that have details.
const (
	SuspectMemory       Suspicion = "memory"
	SuspectDamage       Suspicion = "the commit log is damaged" // begins each reason of the kind DamagedStore
	SuspectEpochFile    Suspicion = SuspectDamage + ", or the list of its epochs"
	SuspectUnknownEpoch Suspicion = "its newest epoch is not known to it"
	SuspectOldData      Suspicion = "its data is from an old backup or a copy"
	SuspectReplacedLog  Suspicion = "it has to copy the whole log of the master"
)

// SuspectDamageAt returns the reason of a broker whose log is damaged at a physical offset.
func SuspectDamageAt(offset int64) Suspicion {
	return SuspectDamage + Suspicion(fmt.Sprintf(" at offset %d", offset))
}

// SuspectTables returns the reason of a broker whose tables lack a change because of err.
func SuspectTables(err error) Suspicion {
	return SuspectDamage + Suspicion(fmt.Sprintf(", or %.150s", err))
}

// SuspectShortLog returns the reason of a broker whose log ends before the physical offset that it has confirmed.
func SuspectShortLog(logEnd, confirmed int64) Suspicion {
	return Suspicion(fmt.Sprintf("its log ends at %d, but messages up to %d were confirmed", logEnd, confirmed))
}

// SuspicionKind determines when the controllers may elect a suspect broker, and so accept a loss of messages.
type SuspicionKind int

// Kinds of suspicion.
const (
	// NotSuspect means that the broker has all messages that it has confirmed.
	NotSuspect SuspicionKind = iota
	// LostMemory means that the broker has confirmed messages that were only in memory (ASYNC_FLUSH), and they may not
	// have reached the disk. If this is so for all members of the in-sync set, the one with the longest log is elected.
	LostMemory
	// DamagedStore means that the broker's log, epochs or tables are incomplete. The broker is elected if its group has
	// no other broker.
	DamagedStore
	// OtherLoss is any other reason, also one of a later release. Only an operator can have the broker elected.
	OtherLoss
)

// Kind returns the kind of the suspicion.
func (s Suspicion) Kind() SuspicionKind {
	switch {
	case s == "":
		return NotSuspect
	case s == SuspectMemory:
		return LostMemory
	case strings.HasPrefix(string(s), string(SuspectDamage)):
		return DamagedStore
	}
	return OtherLoss
}
