// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package safety

import (
	"slices"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Kind is the rule that a warning is from.
type Kind string

// Values of Kind.
const (
	Unreadable   Kind = "unreadable"   // producers write to queues that nobody can read
	Unread       Kind = "unread"       // messages are removed that a group has not consumed
	Retention    Kind = "retention"    // messages are stored for a shorter time
	Sends        Kind = "sends"        // brokers refuse sends earlier, or for some keys
	Queues       Kind = "queues"       // says what becomes of the unread messages in removed queues
	InUse        Kind = "in-use"       // a group has members or unread messages
	Order        Kind = "order"        // messages lose the order of their keys or priorities
	Growth       Kind = "growth"       // an ordered topic gets more queues, and keeps its order
	Duplicates   Kind = "duplicates"   // duplicates can pass a deduplication window
	NoTier       Kind = "no-tier"      // a tiered topic is at brokers without a tiered store
	Transactions Kind = "transactions" // undecided transactions are checked for a shorter time
	LiteExpiry   Kind = "lite-expiry"  // idle lite topics are deleted earlier
	NoLite       Kind = "no-lite"      // a parent of lite topics is at brokers without light message queues
	Retries      Kind = "retries"      // members use their own limit of retries instead of the group's
	Defaults     Kind = "defaults"     // settings that were not given return to their defaults
)

func counted(n int64, one, many *protocol.Phrase) *protocol.Phrase {
	if n == 1 {
		return one
	}
	return many
}

// UnreadMessages returns a number with its noun.
func UnreadMessages(n int64) *protocol.Phrase {
	return counted(n, protocol.Say("1 unread message"), protocol.Say("%d unread messages", n))
}

// Refusal is an error whose text the console can translate. It wraps admin.ErrInvalid.
type Refusal struct{ *protocol.Phrase }

func (r Refusal) Error() string { return r.String() }

func (r Refusal) Unwrap() error { return admin.ErrInvalid }

// Warning is a consequence of a change that the user should know.
type Warning struct {
	Kind Kind
	*protocol.Phrase
}

// Warnings are those of one change, the losses first.
type Warnings []Warning

// First returns the first warning that has one of some kinds, or nil.
func (all Warnings) First(kinds ...Kind) *Warning {
	if i := slices.IndexFunc(all, func(w Warning) bool { return slices.Contains(kinds, w.Kind) }); i >= 0 {
		return &all[i]
	}
	return nil
}

// Without returns the warnings that have none of some kinds, such as those that the user has accepted.
func (all Warnings) Without(kinds ...Kind) Warnings {
	return slices.DeleteFunc(slices.Clone(all), func(w Warning) bool { return slices.Contains(kinds, w.Kind) })
}

// Notify passes the warnings to admin.Config.Notice.
func (all Warnings) Notify(a *admin.Conn) {
	for _, w := range all {
		a.Notice("%s", w)
	}
}
