// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall && !quick

package listener_test

import (
	"fmt"
	"sync"
	"testing"
	"time"

	pb "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"
	"google.golang.org/protobuf/types/known/timestamppb"

	"github.com/goddard-mq/goddard/internal/testcluster/virtual"
)

// serverRoundTrip is the time of a round trip between two servers after spreadOut.
const serverRoundTrip = 80 * time.Millisecond

// spreadOut delays the packets between servers. Clients stay near all of them.
func (s *site) spreadOut() {
	betweenServers := func(from, to string) bool { return from != clientHost && to != clientHost }
	s.t.Cleanup(s.Slow(betweenServers, virtual.Link{Delay: serverRoundTrip/2 - virtual.Latency}))
}

func roundTripsSince(began time.Time) float64 {
	return float64(time.Since(began)) / float64(serverRoundTrip)
}

// sendMany sends one request with n messages, which must all be stored.
func (c *grpcClient) sendMany(topic string, n int, change func(i int, p *pb.SystemProperties)) {
	req := new(pb.SendMessageRequest)
	for i := range n {
		p := &pb.SystemProperties{MessageId: fmt.Sprintf("01%016X%016X", time.Now().UnixNano(), i)}
		change(i, p)
		req.Messages = append(req.Messages, &pb.Message{Topic: &pb.Resource{Name: topic}, Body: make([]byte, 1024), SystemProperties: p})
	}
	resp, err := c.SendMessage(c.ctx, req)
	check(c.t, err)
	if resp.Status.Code != pb.Code_OK || len(resp.Entries) != n {
		c.t.Fatalf("send to %s: %v", topic, resp)
	}
}

func unchanged(int, *pb.SystemProperties) {}

// One round trip leads to the masters on other servers, and one from there to their replicas.
func TestGRPCSendOfManyMessagesTakesTwoRoundTrips(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		s := startSite(t, 3, "--listener", outside)
		s.run("topic create orders")
		s.run("topic create once --dedup-window 10m")
		s.relayFor("broker-a")
		c := s.connectGRPC(balancer)
		s.spreadOut()
		for _, row := range []struct {
			kind, topic string
			change      func(int, *pb.SystemProperties)
		}{
			{"normal", "orders", unchanged},
			{"deduplicated", "once", unchanged},
			{"ordered", "orders", func(i int, p *pb.SystemProperties) { p.MessageGroup = new(fmt.Sprint("customer-", i%8)) }},
			{"half", "orders", func(_ int, p *pb.SystemProperties) { p.MessageType = pb.MessageType_TRANSACTION }},
			{"timed", "orders", func(_ int, p *pb.SystemProperties) { p.DeliveryTimestamp = timestamppb.New(time.Now().Add(time.Hour)) }},
		} {
			c.sendMany(row.topic, 32, row.change) // The endpoint connects, and reads the settings of the topic.
			began := time.Now()
			c.sendMany(row.topic, 32, row.change)
			if n := roundTripsSince(began); n > 2.3 {
				t.Errorf("32 %s messages have taken %.1f round trips, want 2", row.kind, n)
			}
		}
	})
}

func TestBusyGroupPopsAndAcksInOneRoundTrip(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		const consumers, rounds = 16, 10
		s := startSite(t, 3, "--listener", outside)
		s.run("topic create orders --queues 4 -b broker-a")
		s.behind.Store(s.masterOf("broker-a"))
		c := s.connectGRPC(balancer)
		c.sendMany("orders", consumers*rounds+1, unchanged)
		<-c.receive("billing", false) // This creates the group.
		s.spreadOut()

		var mu sync.Mutex
		trips := map[string]float64{}
		count := func(call string, began time.Time) {
			mu.Lock()
			defer mu.Unlock()
			trips[call] += roundTripsSince(began) / (consumers * rounds)
		}
		var working sync.WaitGroup
		for i := range consumers {
			working.Go(func() {
				for range rounds {
					time.Sleep(time.Duration(i) * 3 * time.Millisecond)
					began := time.Now()
					m := <-c.receive("billing", false)
					count("receive", began)
					began = time.Now()
					resp, err := c.AckMessage(c.ctx, &pb.AckMessageRequest{
						Group: &pb.Resource{Name: "billing"}, Topic: orders,
						Entries: []*pb.AckMessageEntry{{ReceiptHandle: m.GetSystemProperties().GetReceiptHandle()}},
					})
					count("ack", began)
					if resp.GetStatus().GetCode() != pb.Code_OK {
						t.Errorf("ack: %v, %v", resp, err)
					}
				}
			})
		}
		working.Wait()
		for call, mean := range trips {
			t.Logf("%s: %.2f round trips", call, mean)
			if mean < 1 || mean > 1.25 {
				t.Errorf("%s takes %.2f round trips on average, want 1", call, mean)
			}
		}
	})
}
