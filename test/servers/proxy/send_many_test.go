// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package proxy_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	pb "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"

	"github.com/goddard-mq/goddard/internal/broker"
)

func TestMessagesOfARequestKeepTheirOrder(t *testing.T) {
	t.Parallel()
	bothWays(t, options{}, func(t *testing.T, r *rig) {
		r.topic("T", 1, "")
		var messages []*pb.Message
		for i := range 600 { // These are more messages and more bytes than a series can have.
			messages = append(messages, newMessage("T", fmt.Sprint(i), inGroup("g")))
		}
		messages[550].Body = []byte(strings.Repeat("fits into a series", 10_000))
		messages[551].Body = []byte(strings.Repeat("begins the next one", 10_000))
		messages[560].Body = []byte(strings.Repeat("goes alone", 30_000))
		messages[570].UserProperties = map[string]string{"note": "INNER_MULTI_DISPATCH"} // No series may contain this text.
		c := r.connect()
		resp := c.trySend(messages...)
		expect(t, pb.Code_OK, resp)
		for i, e := range resp.Entries {
			if e.Offset != int64(i) || e.MessageId != messages[i].SystemProperties.MessageId {
				t.Fatalf("message %d has the result %v", i, e)
			}
		}
		if !slices.Equal(bodies(c.stored("T", len(messages))), bodies(messages)) {
			t.Error("the stored messages differ from the sent ones")
		}
	})
}

func TestNoMessageOvertakesARefusedOne(t *testing.T) {
	t.Parallel()
	bothWays(t, options{broker: func(b *broker.Config) { b.Transactions.Reject = true }}, func(t *testing.T, r *rig) {
		r.topic("T", 1, "")
		c := r.connect()
		g := inGroup("g")
		resp := c.trySend(newMessage("T", "1", g), newMessage("T", "2", g), newMessage("T", "refused", g, half), newMessage("T", "3", g))
		expect(t, pb.Code_MULTIPLE_RESULTS, resp)
		for i, want := range []pb.Code{pb.Code_OK, pb.Code_OK, pb.Code_FORBIDDEN, pb.Code_FORBIDDEN} {
			expect(t, want, resp.Entries[i])
		}
		c.send(newMessage("T", "last", g))
		if got := bodies(c.stored("T", 3)); !slices.Equal(got, []string{"1", "2", "last"}) {
			t.Errorf("the queue has %q", got)
		}
	})
}

func TestEachMessageOfARequestHasItsOwnResult(t *testing.T) {
	t.Parallel()
	bothWays(t, options{}, func(t *testing.T, r *rig) {
		r.topic("T", 1, "")
		c := r.connect()
		resp := c.trySend(
			newMessage("T", "rolled back", half), newMessage("T", "committed", half),
			newMessage("T", "timed", dueIn(time.Hour)), newMessage("T", "normal"))
		expect(t, pb.Code_OK, resp)
		c.end("T", resp.Entries[0].TransactionId, pb.TransactionResolution_ROLLBACK, pb.Code_OK)
		c.end("T", resp.Entries[1].TransactionId, pb.TransactionResolution_COMMIT, pb.Code_OK)
		if got := bodies(c.stored("T", 2)); !slices.Equal(got, []string{"normal", "committed"}) {
			t.Errorf("the queue has %q", got)
		}
		for i, e := range resp.Entries {
			if (e.RecallHandle != "") != (i == 2) {
				t.Errorf("message %d has the recall handle %q", i, e.RecallHandle)
			}
		}

		r.windowedTopic("Once", "key")
		keyed := func(key string) *pb.Message {
			return newMessage("Once", key, func(p *pb.SystemProperties) { p.Keys = []string{key} })
		}
		sent := []*pb.Message{keyed("a"), keyed("b"), keyed("a"), keyed("c")}
		resp = c.trySend(sent...)
		expect(t, pb.Code_OK, resp)
		for i, original := range []int{0, 1, 0, 3} {
			e := resp.Entries[i]
			if e.MessageId != sent[original].SystemProperties.MessageId || e.Offset != resp.Entries[original].Offset {
				t.Errorf("message %d has the result %v, want that of message %d", i, e, original)
			}
		}
	})
}

func TestRequestMovesToTheBrokerGroupThatRuns(t *testing.T) {
	t.Parallel()
	r := start(t, options{brokers: 2})
	r.topic("T", 1, "")
	c := r.connect()
	c.send(newMessage("T", "m"), newMessage("T", "m"))
	r.cluster.Brokers[1].Stop()
	c.send(newMessage("T", "m"), newMessage("T", "m"), newMessage("T", "m"), newMessage("T", "m"))
	c.stored("T", 5)
}
