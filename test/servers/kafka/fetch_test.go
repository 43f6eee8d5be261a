// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package kafka_test

import (
	"context"
	"fmt"
	"net"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/goddard-mq/goddard/internal/testcluster/virtual"
)

func (w wire) offset(topic string, partition int32, timestamp int64) kmsg.ListOffsetsResponseTopicPartition {
	w.t.Helper()
	partitions := []kmsg.ListOffsetsRequestTopicPartition{{Partition: partition, Timestamp: timestamp}}
	req := &kmsg.ListOffsetsRequest{Version: 5, Topics: []kmsg.ListOffsetsRequestTopic{{Topic: topic, Partitions: partitions}}}
	return ask[*kmsg.ListOffsetsResponse](w, req).Topics[0].Partitions[0]
}

// fetch reads the first partitions of a topic, each at its offset.
func (w wire) fetch(topic string, wait time.Duration, offsets ...int64) []kmsg.FetchResponseTopicPartition {
	w.t.Helper()
	return ask[*kmsg.FetchResponse](w, fetchRequest(topic, wait, offsets...)).Topics[0].Partitions
}

func fetchRequest(topic string, wait time.Duration, offsets ...int64) *kmsg.FetchRequest {
	asked := kmsg.FetchRequestTopic{Topic: topic}
	for i, offset := range offsets {
		asked.Partitions = append(asked.Partitions, kmsg.FetchRequestTopicPartition{Partition: int32(i), FetchOffset: offset, PartitionMaxBytes: 1 << 20})
	}
	return &kmsg.FetchRequest{Version: 11, MaxWaitMillis: int32(wait.Milliseconds()), MaxBytes: 50 << 20, Topics: []kmsg.FetchRequestTopic{asked}}
}

func TestFetchWaitsForAllPartitionsTogether(t *testing.T) {
	virtual.Test(t, testFetchWaitsForAllPartitionsTogether)
}

func testFetchWaitsForAllPartitionsTogether(t *testing.T) {
	s := cluster(t)
	s.run("topic create t -q 4")
	reader, writer := s.dial(0), s.dial(2)
	offsets := make([]int64, 12)
	reader.fetch("t", 0, offsets...)
	began := time.Now()
	for _, p := range reader.fetch("t", 2*time.Second, offsets...) {
		if took := time.Since(began); p.ErrorCode != 0 || p.HighWatermark != 0 || took < 2*time.Second {
			t.Fatalf("an idle fetch gets %+v after %v", p, took)
		}
	}
	for partition := range offsets {
		sent := make(chan time.Time, 1)
		go func() {
			time.Sleep(300 * time.Millisecond)
			writer.produce("t", int32(partition), batch{producer: -1, records: []kmsg.Record{{Value: []byte("v")}}})
			sent <- time.Now()
		}()
		got := reader.fetch("t", 4*time.Second, offsets...)
		received := time.Now()
		if late := received.Sub(<-sent); late > 100*time.Millisecond || len(got[partition].RecordBatches) == 0 || got[partition].HighWatermark != 1 {
			t.Fatalf("partition %d: got %+v, %v after the acknowledgement", partition, got[partition], late)
		}
		offsets[partition]++
	}
}

func TestOffsets(t *testing.T) { virtual.Test(t, testOffsets) }

func testOffsets(t *testing.T) {
	s := single(t)
	s.run("topic create t -q 1")
	var times []int64
	for range 3 {
		time.Sleep(time.Minute)
		times = append(times, time.Now().UnixMilli()-1000)
		s.produce(&kgo.Record{Topic: "t", Value: []byte("v")})
	}
	w := s.dial(0)
	for timestamp, want := range map[int64]int64{-2: 0, -1: 3, 0: 0, times[0]: 0, times[1]: 1, times[2]: 2, times[2] + 60_000: -1} {
		if got := w.offset("t", 0, timestamp); got.ErrorCode != 0 || got.Offset != want {
			t.Errorf("at %d: got %+v, want the offset %d", timestamp, got, want)
		}
	}
	wantCode(t, "a partition that the topic lacks", w.offset("t", 1, -1).ErrorCode, kerr.UnknownTopicOrPartition)
	wantCode(t, "beyond the end", w.fetch("t", time.Second, 4)[0].ErrorCode, kerr.OffsetOutOfRange)
	s.run("topic purge t --yes")
	if got := w.fetch("t", time.Second, 0)[0]; got.ErrorCode != kerr.OffsetOutOfRange.Code || got.LogStartOffset != 3 {
		t.Fatalf("before the start: got %+v", got)
	}
}

func TestSearchByTimestamp(t *testing.T) { virtual.Test(t, testSearchByTimestamp) }

func testSearchByTimestamp(t *testing.T) {
	s := single(t)
	s.run("topic create t -q 1")
	// Old records fill several reads. They are followed by records that are out of order, and from the future.
	now := time.Now().UnixMilli()
	var times []int64
	for i := range int64(3000) {
		times = append(times, now-5_000_000+1000*i)
	}
	times = append(times, now-9_000_000, now+60_000, now-1000, now+50_000, now+3_600_000, now-2000)
	var records []*kgo.Record
	for _, at := range times {
		records = append(records, &kgo.Record{Topic: "t", Value: make([]byte, 500), Timestamp: time.UnixMilli(at)})
	}
	s.produce(records...)
	w := s.dial(0)
	for _, asked := range []int64{0, times[0], times[18] - 1, times[2999], times[2999] + 1, now + 40_000, now + 60_001, now + 3_600_001} {
		offset, timestamp := slices.IndexFunc(times, func(at int64) bool { return at >= asked }), int64(-1)
		if offset >= 0 {
			timestamp = times[offset]
		}
		if got := w.offset("t", 0, asked); got.ErrorCode != 0 || got.Offset != int64(offset) || got.Timestamp != timestamp {
			t.Errorf("at %d: got %+v, want the offset %d with the timestamp %d", asked, got, offset, timestamp)
		}
	}

	// No client of Kafka has numbered the queues of this topic.
	s.run("topic create other -q 1")
	s.run("produce other message")
	if got := w.offset("other", 0, now); got.ErrorCode != 0 || got.Offset != 0 || got.Timestamp < now {
		t.Errorf("in a topic of RocketMQ's clients: got %+v", got)
	}
}

func TestFetchWaitsForMinBytes(t *testing.T) { virtual.Test(t, testFetchWaitsForMinBytes) }

func testFetchWaitsForMinBytes(t *testing.T) {
	s := single(t)
	s.run("topic create t -q 1")
	reader, writer := s.dial(0), s.dial(0)
	send := func() {
		writer.produce("t", 0, batch{producer: -1, records: []kmsg.Record{{Value: make([]byte, 1000)}}})
	}
	req := fetchRequest("t", 4*time.Second, 0)
	req.MinBytes = 2000
	req.SessionID, req.SessionEpoch = -1, -1 // kafka-go sends these.
	fetch := func(wantEnd int64, earliest, latest time.Duration) {
		t.Helper()
		began := time.Now()
		resp := ask[*kmsg.FetchResponse](reader, req)
		wantCode(t, "the fetch", resp.ErrorCode, nil)
		got, took := resp.Topics[0].Partitions[0], time.Since(began)
		if got.HighWatermark != wantEnd || len(got.RecordBatches) < int(wantEnd)*1000 || took < earliest || took > latest {
			t.Fatalf("got %d bytes up to the offset %d after %v", len(got.RecordBatches), got.HighWatermark, took)
		}
	}
	send()
	fetch(1, 4*time.Second, 5*time.Second)
	time.AfterFunc(time.Second, send)
	fetch(2, time.Second, 2*time.Second)
	fetch(2, 0, 100*time.Millisecond)
}

func TestOneAddressIsEnough(t *testing.T) { virtual.Test(t, testOneAddressIsEnough) }

// The dialer stands for a load balancer, which passes each connection to another server.
func testOneAddressIsEnough(t *testing.T) {
	s := cluster(t, "--kafka-advertise", "balancer.example:19092")
	s.run("topic create t -q 2")
	turns := make(chan int, 1)
	turns <- 0
	balancer := []kgo.Opt{kgo.SeedBrokers("balancer.example:19092"), kgo.Dialer(func(ctx context.Context, network, addr string) (net.Conn, error) {
		if addr != "balancer.example:19092" {
			t.Errorf("the client connects to %s", addr)
		}
		turn := <-turns
		turns <- turn + 1
		return s.process.DialContext(ctx, network, s.Servers[turn%3].Host+":9092")
	})}
	c := s.client(append(balancer, kgo.ConsumeTopics("t"), kgo.RecordPartitioner(kgo.ManualPartitioner()))...)
	for partition := range int32(6) {
		if err := c.ProduceSync(t.Context(), &kgo.Record{Topic: "t", Partition: partition, Value: fmt.Append(nil, partition)}).FirstErr(); err != nil {
			t.Fatal(err)
		}
	}
	for _, r := range s.poll(c, 6) {
		if string(r.Value) != fmt.Sprint(r.Partition) {
			t.Errorf("partition %d has %q", r.Partition, r.Value)
		}
	}
}

func TestMetadataNamesAllEndpoints(t *testing.T) { virtual.Test(t, testMetadataNamesAllEndpoints) }

func testMetadataNamesAllEndpoints(t *testing.T) {
	s := cluster(t)
	s.run("topic create a|b -q 1")
	var first string
	for server := range 3 {
		resp := ask[*kmsg.MetadataResponse](s.dial(server), &kmsg.MetadataRequest{Version: 8})
		if len(resp.Brokers) != 3 || len(resp.Topics) != 1 || *resp.Topics[0].Topic != "a.b" || len(resp.Topics[0].Partitions) != 3 {
			t.Fatalf("got %+v", resp)
		}
		if got := fmt.Sprint(resp.Brokers, resp.Topics[0].Partitions); server == 0 {
			first = got
		} else if got != first {
			t.Fatalf("server %d answers %s, and the first one %s", server, got, first)
		}
	}
}
