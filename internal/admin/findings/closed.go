// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package findings

import (
	"slices"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// closedRoutes adds the cluster or the topics if their routes offer producers no queue.
func (j *judgement) closedRoutes() {
	if j.Mirror != nil { // A mirror takes no sends.
		return
	}
	var closed protocol.ClosedRoutes
	for _, s := range j.NameServers {
		one := s.Closed[j.Cluster]
		closed.All = closed.All || one.All
		closed.Stranded = append(closed.Stranded, one.Stranded...)
		closed.ReadOnly = append(closed.ReadOnly, one.ReadOnly...)
	}
	if closed.All {
		j.add(SendsClosed, Error, OfCluster, j.clusterName(), "config get brokerPermission", protocol.Say(
			"The cluster accepts no messages, because all its broker groups are closed for sends. Open one with 'goddard broker drain BROKER --undo'.",
		)).grace = electionGrace
		return
	}
	for _, topic := range slices.Compact(slices.Sorted(slices.Values(closed.Stranded))) {
		j.add(SendsClosed, Error, OfTopic, topic, "topic describe "+admin.ShellWord(topic), protocol.Say(
			"Topic %s accepts no messages, because its broker groups are closed for sends. Open one, or give the topic another with 'goddard topic expand'.",
			topic)).grace = electionGrace
	}
	for _, topic := range slices.Compact(slices.Sorted(slices.Values(closed.ReadOnly))) {
		j.add(SendsClosed, Notice, OfTopic, topic, "topic describe "+admin.ShellWord(topic),
			protocol.Say("Topic %s accepts no messages, because its settings allow no sends.", topic))
	}
}
