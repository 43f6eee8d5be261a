// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package clients

import (
	"fmt"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/goddard-mq/goddard/internal/routing/assign"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

func TestAssignmentOfPopConsumers(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		situation       string
		with            int32
		self            string
		queues, members int
		want            []int32
	}{
		{"with all", 0, "m1", 4, 3, []int32{-1}},
		{"with as many as there are", 2, "m1", 4, 3, []int32{-1}},
		{"with the next one", 1, "m1", 4, 4, []int32{1, 2}},
		{"with the next one, round the corner", 1, "m3", 4, 4, []int32{3, 0}},
		{"with two", 2, "m0", 8, 4, []int32{0, 1, 2, 3, 4, 5}},
		{"more members than queues", 1, "m3", 2, 4, []int32{1}},
		{"a stranger", 1, "x", 4, 4, nil},
	} {
		t.Run(c.situation, func(t *testing.T) {
			var queues []protocol.MessageQueue
			for q := range c.queues {
				queues = append(queues, protocol.MessageQueue{BrokerName: "b", QueueID: int32(q), Topic: "T"})
			}
			var members []string
			for m := range c.members {
				members = append(members, fmt.Sprint("m", m))
			}
			mode := &protocol.MessageRequestMode{Mode: protocol.ModePop, PopShareQueueNum: c.with}
			var got []int32
			for _, q := range assignQueues(assign.Average{}, mode, c.self, queues, members) {
				got = append(got, q.QueueID)
			}
			if d := cmp.Diff(c.want, got); d != "" {
				t.Fatal(d)
			}
		})
	}
}
