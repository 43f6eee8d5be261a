// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package findings

import (
	"cmp"
	"encoding/json"
	"slices"
	"time"

	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// maxNamedLosses is the number of losses that one finding describes.
const maxNamedLosses = 3

// losses adds one finding for each group that has lost messages, and for each topic that has lost some of no group.
func (j *judgement) losses() {
	all := j.recentLosses()
	slices.SortStableFunc(all, func(a, b protocol.Lost) int { return cmp.Compare(b.Messages, a.Messages) })
	type subject struct{ group, topic string }
	subjectOf := func(l protocol.Lost) subject {
		if l.Group != "" {
			return subject{group: l.Group}
		}
		return subject{topic: l.Topic}
	}
	var order []subject
	bySubject := map[subject][]protocol.Lost{}
	for _, l := range all {
		s := subjectOf(l)
		if bySubject[s] == nil {
			order = append(order, s)
		}
		bySubject[s] = append(bySubject[s], l)
	}
	for _, s := range order {
		j.addLosses(bySubject[s])
	}
}

// recentLosses returns the sums of the losses at all brokers. A slave reports what it has lost as the master.
func (f *Facts) recentLosses() (sums []protocol.Lost) {
	for i := range f.Nodes {
		var list []protocol.Lost
		if json.Unmarshal([]byte(f.Nodes[i].Table[protocol.LostKey]), &list) != nil {
			continue
		}
		for _, l := range list {
			at := slices.IndexFunc(sums, func(s protocol.Lost) bool { return s.Topic == l.Topic && s.Group == l.Group && s.Cause == l.Cause })
			if at < 0 {
				sums = append(sums, l)
				continue
			}
			sums[at].Messages += l.Messages
			sums[at].First = min(sums[at].First, l.First)
		}
	}
	return sums
}

// addLosses adds the finding for the losses of one subject, of which the largest comes first.
func (j *judgement) addLosses(list []protocol.Lost) {
	largest := list[0]
	first, sum := largest.First, int64(0)
	var texts []*protocol.Phrase
	for i, l := range list {
		first = min(first, l.First)
		sum += l.Messages
		if i < maxNamedLosses {
			texts = append(texts, lossText(l))
		}
	}
	if len(list) > maxNamedLosses {
		texts = append(texts, protocol.Say("Lost in all: %d.", sum))
	}
	scope, subject := OfCluster, j.clusterName()
	switch {
	case largest.Group != "":
		scope, subject = OfGroup, largest.Group
	case largest.Topic != "":
		scope, subject = OfTopic, largest.Topic
	}
	f := j.add(MessagesLost, Error, scope, subject, "cluster events", protocol.Join(" ", texts...))
	f.Since = time.UnixMilli(first)
	f.count = sum
}

// lossText returns a sentence about what is lost, and why.
func lossText(l protocol.Lost) *protocol.Phrase {
	var text *protocol.Phrase
	switch {
	case l.Topic == "":
		text = protocol.Say("Lost messages of other or unknown topics: %d.", l.Messages)
	case l.Topic == protocol.TopicTransCheckMax:
		text = protocol.Say("Lost messages of transactions that were given up: %d.", l.Messages)
	case protocol.IsDeadLetterTopic(l.Topic):
		text = protocol.Say("Lost dead letters that were not resent: %d.", l.Messages)
	case l.Group != "":
		text = protocol.Say("Lost unread messages of topic %s: %d.", l.Topic, l.Messages)
	default:
		text = protocol.Say("Lost messages of topic %s that had not expired: %d.", l.Topic, l.Messages)
	}
	switch l.Cause {
	case protocol.LostByDamage:
		return text.And(protocol.Say("A file was damaged or deleted, and no other broker had them."))
	case protocol.LostByDisk:
		return text.And(protocol.Say("The disk was too full to keep them."))
	case protocol.LostBySize:
		return text.And(protocol.Say("They did not fit into fileReservedBytes."))
	case protocol.LostByExpiry:
		return text.And(protocol.Say("They have expired: let the group catch up, or raise the retention time."))
	case protocol.LostByElection:
		return text.And(protocol.Say("A broker that lacked them has become the master."))
	}
	return text
}
