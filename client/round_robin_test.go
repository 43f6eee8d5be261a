// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package client

import (
	"math"
	"slices"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// twoBrokers is a:0..3 b:0..3.
func twoBrokers() []protocol.MessageQueue {
	var queues []protocol.MessageQueue
	for _, b := range []string{"a", "b"} {
		for id := range int32(4) {
			queues = append(queues, protocol.MessageQueue{Topic: "T", BrokerName: b, QueueID: id})
		}
	}
	return queues
}

func TestRoundRobin(t *testing.T) {
	t.Parallel()
	queues := twoBrokers()
	only := func(brokers ...string) func(string) bool {
		return func(b string) bool { return slices.Contains(brokers, b) }
	}
	for _, test := range []struct {
		situation string
		begin     uint32
		tests     []func(string) bool
		want      []int // index of the queues picked
	}{
		{"one after another", 6, nil, []int{6, 7, 0, 1}},
		{"across the end of the numbers", math.MaxUint32, nil, []int{7, 0, 1}},
		{"only b: a's share is spread over all queues of b", 0, []func(string) bool{only("b")}, []int{4, 5, 6, 7, 4, 5, 6, 7}},
		{"no broker passes the first test", 1, []func(string) bool{only(), only("b")}, []int{5, 6}},
		{"no broker passes any test", 2, []func(string) bool{only(), only()}, []int{2, 3}},
	} {
		t.Run(test.situation, func(t *testing.T) {
			r := newRoundRobin()
			r.counts["T"] = test.begin
			var got []int
			for range test.want {
				q := r.next("T", queues, test.tests...)
				got = append(got, int(q.QueueID)+map[string]int{"a": 0, "b": 4}[q.BrokerName])
			}
			if diff := cmp.Diff(test.want, got); diff != "" {
				t.Errorf("(-want +got):\n%s", diff)
			}
		})
	}
}

func TestRoundRobinIsEven(t *testing.T) {
	t.Parallel()
	queues := twoBrokers()
	for _, test := range []struct {
		situation string
		test      func(string) bool
		each      map[string]int // sends per queue of a broker
	}{
		{"all brokers", func(string) bool { return true }, map[string]int{"a": 10, "b": 10}},
		{"without a", func(b string) bool { return b != "a" }, map[string]int{"a": 0, "b": 20}},
	} {
		t.Run(test.situation, func(t *testing.T) {
			r, used := newRoundRobin(), map[protocol.MessageQueue]int{}
			for range 10 * len(queues) {
				used[r.next("T", queues, test.test)]++
			}
			for _, q := range queues {
				if used[q] != test.each[q.BrokerName] {
					t.Errorf("%v was used %d times, want %d", q, used[q], test.each[q.BrokerName])
				}
			}
		})
	}
}

// The places were chosen by a Java producer with SelectMessageQueueByHash.
func TestShardingKeyUsesSameQueueAsJava(t *testing.T) {
	t.Parallel()
	for key, want := range map[string]string{"k1": "b:2", "k2": "b:3", "polygenelubricants": "a:0"} {
		if q := queueOf(queueByKey(key, twoBrokers())); q.Broker+":"+string(rune('0'+q.ID)) != want {
			t.Errorf("key %s goes to %v, want %s", key, q, want)
		}
	}
}
