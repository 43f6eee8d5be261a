// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package change

import (
	"github.com/goddard-mq/goddard/internal/admin/safety"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Kind is what an Item counts.
type Kind string

// Values of Kind.
const (
	Unread       Kind = "unread"
	Retries      Kind = "retries"
	DeadLetters  Kind = "dead-letters"
	Timed        Kind = "timed"
	Delayed      Kind = "delayed"
	Values       Kind = "values"  // of a compacted topic
	History      Kind = "history" // messages within the own retention time of their topic
	Transactions Kind = "transactions"
	Keys         Kind = "keys"    // the secret keys of a user
	Clients      Kind = "clients" // the hosts that use a key
	Stored       Kind = "stored"  // messages, whether or not they were read
	Again        Kind = "again"   // messages that a group consumes again
	Resend       Kind = "resend"  // dead letters to resend
	Resent       Kind = "resent"  // dead letters that were resent before
	Topics       Kind = "topics"
	Groups       Kind = "groups"
	Readers      Kind = "readers" // groups that stay, and lose a topic
	Users        Kind = "users"
	Quotas       Kind = "quotas"
)

// Item is a count in a plan.
type Item struct {
	Kind  Kind
	Count int64
	// Group and Topic are set if the plan counts separately for each of them.
	Group, Topic string
	// IgnoresFilter is true if the count includes messages that the group's filter passes over. Brokers know a filter
	// only while the group has members.
	IgnoresFilter bool
	// Grows is true if traffic still raises the count. An answer to the plan accepts that.
	Grows bool
	Text  *protocol.Phrase
}

// Sentence returns the text of an item, with remarks if the count ignores a filter, or grows.
func (i *Item) Sentence() *protocol.Phrase {
	text := i.Text
	if i.IgnoresFilter {
		text = protocol.Say("%s (counted without the group's filter)", text)
	}
	if i.Grows {
		text = protocol.Say("%s (still growing)", text)
	}
	return text
}

// Unnamed returns an item that stands for groups or topics whose names are not shown.
func Unnamed(kind Kind, count int64) Item {
	return Item{Kind: kind, Count: count, Text: protocol.Say("messages of other groups or topics: %d", count)}
}

// maxNamed is the number of groups or topics that a plan names for one kind of loss. It limits the size of a token.
const maxNamed = 50

// shortened sums the items beyond maxNamed of each kind.
func shortened(items []Item) (short []Item) {
	named := map[Kind]int{}
	indexOfRest := map[Kind]int{}
	for _, item := range items {
		named[item.Kind]++
		switch n := named[item.Kind]; {
		case n <= maxNamed:
			short = append(short, item)
		case n == maxNamed+1:
			indexOfRest[item.Kind] = len(short)
			short = append(short, Unnamed(item.Kind, item.Count))
		default:
			rest := &short[indexOfRest[item.Kind]]
			*rest = Unnamed(item.Kind, rest.Count+item.Count)
		}
	}
	return short
}

// unreadOf returns the item for the unread messages that a group loses. It has the text of the brokers' warning.
func unreadOf(group string, count int64) Item {
	return Item{Kind: Unread, Count: count, Group: group, Text: safety.GroupLoses(group, count)}
}

// unreadIn returns the item for the unread messages that a group loses in one topic.
func unreadIn(group, topic string, count int64) Item {
	text := protocol.Say("group %s loses %s of topic %s", group, safety.UnreadMessages(count), topic)
	return Item{Kind: Unread, Count: count, Group: group, Topic: topic, Text: text}
}

func lostRetries(group string, count int64) Item {
	text := protocol.Say("retries that group %s loses: %d", group, count)
	return Item{Kind: Retries, Count: count, Group: group, Text: text}
}

func keptRetries(group string, count int64) Item {
	text := protocol.Say("retries of group %s that stay: %d", group, count)
	return Item{Kind: Retries, Count: count, Group: group, Text: text}
}

// LostTimed returns the item for timed messages that are never delivered.
func LostTimed(count int64) Item {
	return Item{Kind: Timed, Count: count, Text: protocol.Say("timed messages that will never be delivered: %d", count)}
}

// LostTransactions returns the item for undecided transactions whose messages are never delivered.
func LostTransactions(count int64) Item {
	return Item{Kind: Transactions, Count: count, Text: safety.GivenUp(count)}
}
