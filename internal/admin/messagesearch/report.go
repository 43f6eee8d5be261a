// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package messagesearch

import (
	"time"

	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Report describes how far a search has looked.
type Report struct {
	Matches  int64
	Searched int64 // is the number of messages that were compared with the conditions
	// Oldest and Newest are the earliest and the latest store time of the searched messages, or zero.
	Oldest, Newest time.Time
	// Remaining is the number of offsets that the search has not reached. A compacted topic has fewer messages.
	Remaining int64
	Cursor    string // continues the search in Query.Cursor; it is empty if nothing remains
	Gaps      []Gap
	Notes     []Note
}

// These reasons of a Gap concern a whole broker group. Package protocol has the reasons that concern some messages.
const (
	GapUnreachable = "unreachable" // the queues of the group are unknown
	GapNoMaster    = "no-master"   // a replica was searched, which may lack the newest messages
)

// Gap describes the messages of a broker group that could not be searched for one reason.
type Gap struct {
	Broker string
	Reason string
	Count  int64  // is the number of messages, or 0 if it is unknown
	First  string // is the place of the first message as BROKER:QUEUE@OFFSET, or "" if it is unknown
	Detail string // is the text of the first error, or ""
}

// Text describes the gap. The function say formats a sentence, and may translate it.
func (g Gap) Text(say func(format string, args ...any) string) string {
	var reason string
	switch g.Reason {
	case GapUnreachable:
		reason = say("Broker %s was not searched, because it is not available.", g.Broker)
	case GapNoMaster:
		reason = say("Broker %s has no master. Its replica was searched, which may lack the newest messages.", g.Broker)
	case protocol.GapRemoved:
		reason = say("They expired or were purged during the search.")
	case protocol.GapMissing:
		reason = say("Their queue became shorter during the search, for example in a failover.")
	case protocol.GapDamaged:
		reason = say("They are damaged or lost.")
	case protocol.GapUndecodable:
		reason = say("Their bodies cannot be unpacked.")
	default:
		reason = say("They cannot be read at the moment.")
	}
	if g.Count > 0 {
		reason = say("Messages not searched: %d, the first at %s.", g.Count, g.First) + " " + reason
	}
	if g.Detail != "" {
		reason += " (" + g.Detail + ")"
	}
	return reason
}

// Note describes an event at a broker group after which the search went on.
type Note struct {
	Broker string
	// MovedTo is the address at which the search continued after a failover. If it is empty, messages were downloaded.
	MovedTo string
}

// Text describes the note. The function say formats a sentence, and may translate it.
func (n Note) Text(say func(format string, args ...any) string) string {
	if n.MovedTo != "" {
		return say("The search of broker %s continued at another replica, %s.", n.Broker, n.MovedTo)
	}
	return say("Broker %s cannot search by itself, so its messages were downloaded.", n.Broker) + " " +
		say("That is slower, and damaged messages are skipped without notice.")
}

// addGap adds a gap. Gaps with the same broker and reason are merged, which limits the size of the report.
func (r *Report) addGap(g Gap) {
	for i := range r.Gaps {
		if known := &r.Gaps[i]; known.Broker == g.Broker && known.Reason == g.Reason {
			known.Count += g.Count
			return
		}
	}
	r.Gaps = append(r.Gaps, g)
}

// addSearched adds the messages that a step has searched.
func (r *Report) addSearched(step *protocol.SearchResponse) {
	if step.Searched == 0 {
		return
	}
	if oldest := time.UnixMilli(step.Oldest); r.Searched == 0 || oldest.Before(r.Oldest) {
		r.Oldest = oldest
	}
	if newest := time.UnixMilli(step.Newest); newest.After(r.Newest) {
		r.Newest = newest
	}
	r.Searched += step.Searched
}
