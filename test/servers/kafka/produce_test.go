// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package kafka_test

import (
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/goddard-mq/goddard/internal/testcluster/testrun"
	"github.com/goddard-mq/goddard/internal/testcluster/virtual"
)

// batch is a record batch. A producer of -1 is not idempotent.
type batch struct {
	producer int64
	sequence int32
	records  []kmsg.Record
}

// numberedBatch returns a batch of the producer 7 with one record, whose value is its sequence number.
func numberedBatch(sequence int32) batch {
	return batch{producer: 7, sequence: sequence, records: []kmsg.Record{{Value: fmt.Append(nil, sequence)}}}
}

func (b batch) encode() []byte {
	head := kmsg.RecordBatch{Magic: 2, ProducerID: b.producer, FirstSequence: b.sequence, NumRecords: int32(len(b.records))}
	for _, r := range b.records {
		fields := r.AppendTo(nil)[1:] // without the length, which is 0
		head.Records = append(binary.AppendVarint(head.Records, int64(len(fields))), fields...)
	}
	head.Length = int32(49 + len(head.Records))
	encoded := head.AppendTo(nil)
	binary.BigEndian.PutUint32(encoded[17:], crc32.Checksum(encoded[21:], crc32.MakeTable(crc32.Castagnoli)))
	return encoded
}

func (w wire) produce(topic string, partition int32, b batch) kmsg.ProduceResponseTopicPartition {
	w.t.Helper()
	return ask[*kmsg.ProduceResponse](w, b.request(topic, partition)).Topics[0].Partitions[0]
}

func (b batch) request(topic string, partition int32) *kmsg.ProduceRequest {
	partitions := []kmsg.ProduceRequestTopicPartition{{Partition: partition, Records: b.encode()}}
	return &kmsg.ProduceRequest{Version: 8, Acks: -1, TimeoutMillis: 5000, Topics: []kmsg.ProduceRequestTopic{{Topic: topic, Partitions: partitions}}}
}

func values(records []*kgo.Record) string {
	var all []string
	for _, r := range records {
		all = append(all, string(r.Value))
	}
	return strings.Join(all, " ")
}

func TestFirstProducerWaitsForAGrowth(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		s := single(t)
		s.run("topic create t -q 2 --order")
		s.run("topic expand t -q 4 --settle 20s")
		w := s.dial(0)
		if err := kerr.ErrorForCode(w.produce("t", 2, numberedBatch(0)).ErrorCode); !kerr.IsRetriable(err) {
			t.Fatalf("while the topic settles, the result is %v", err)
		}
		time.Sleep(25 * time.Second)
		wantCode(t, "after the growth", w.produce("t", 2, numberedBatch(0)).ErrorCode, nil)
		if got := s.run("consume t -o body --queue 2"); got != "0\n" {
			t.Errorf("the queue of partition 2 has %q", got)
		}
	})
}

func TestBatchNeverOvertakesAFailedOne(t *testing.T) {
	virtual.Test(t, testBatchNeverOvertakesAFailedOne)
}

func testBatchNeverOvertakesAFailedOne(t *testing.T) {
	s := single(t)
	s.run("topic create t -q 1")
	w := s.dial(0)
	send := func(w wire, sequence int32, want *kerr.Error) {
		t.Helper()
		wantCode(t, fmt.Sprint("batch ", sequence), w.produce("t", 0, numberedBatch(sequence)).ErrorCode, want)
	}
	send(w, 0, nil)
	s.Servers[0].Disk.Fill(1<<30, 99)
	time.Sleep(30 * time.Second)
	send(w, 1, kerr.NotLeaderForPartition)
	s.Servers[0].Disk.SetCapacity(1 << 40)
	time.Sleep(30 * time.Second)
	send(w, 2, kerr.NotEnoughReplicas)
	send(w, 3, kerr.NotEnoughReplicas)
	send(w, 1, nil)
	send(w, 2, nil)

	// The batch before may still be under way on the first connection.
	other := s.dial(0)
	send(other, 4, kerr.NotEnoughReplicas)
	send(other, 2, nil) // This is a repeat.
	send(other, 3, nil)
	send(other, 4, nil)
	if got := values(s.read("t", 5)); got != "0 1 2 3 4" || w.offset("t", 0, -1).Offset != 5 {
		t.Fatalf("got %s", got)
	}
}

// Each fault hits a server while an idempotent producer writes through all of them.
func TestIdempotentProducerThroughFailover(t *testing.T) {
	t.Parallel()
	for name, fault := range map[string]func(s *site){
		"killed":  func(s *site) { s.Servers[1].Kill() },
		"stopped": func(s *site) { go s.Servers[1].Stop() },
		"cut off": func(s *site) {
			s.t.Cleanup(s.Cut(virtual.Around(s.Servers[1].Host)))
		},
	} {
		virtual.Run(t, name, func(t *testing.T) {
			const count, keys = 1500, 20
			s := cluster(t)
			s.run("topic create stream -q 2")
			c := s.client(kgo.DefaultProduceTopic("stream"), kgo.ProducerLinger(0))
			var acknowledged atomic.Int64
			for i := range count {
				c.Produce(t.Context(), &kgo.Record{Key: fmt.Append(nil, i%keys), Value: fmt.Append(nil, i)}, func(_ *kgo.Record, err error) {
					if acknowledged.Add(1); err != nil {
						t.Error(err)
					}
				})
				if i%5 == 0 {
					time.Sleep(time.Millisecond)
				}
				if i == count/2 {
					fault(s)
				}
			}
			testrun.Within(t, 3*time.Minute, "all records are acknowledged", func() bool { return acknowledged.Load() == count })
			next := map[int]int{}
			for _, r := range s.read("stream", count) {
				i, _ := strconv.Atoi(string(r.Value))
				if i/keys != next[i%keys] {
					t.Fatalf("key %d: got its record %d, want %d", i%keys, i/keys, next[i%keys])
				}
				next[i%keys]++
			}
			if stored := strings.Count(s.run("topic export stream"), "\n"); stored != count {
				t.Fatalf("%d records are stored, want %d", stored, count)
			}
		})
	}
}

func TestTransactionsFailAtOnce(t *testing.T) { virtual.Test(t, testTransactionsFailAtOnce) }

func testTransactionsFailAtOnce(t *testing.T) {
	s := single(t)
	resp := ask[*kmsg.InitProducerIDResponse](s.dial(0), &kmsg.InitProducerIDRequest{Version: 4, TransactionalID: new("x")})
	wantCode(t, "InitProducerId", resp.ErrorCode, kerr.TransactionalIDAuthorizationFailed)
	if _, err := s.dial(0).try(&kmsg.EndTxnRequest{}); err == nil {
		t.Fatal("EndTxn is answered")
	}
	for _, reason := range []string{"transactions are not supported", "EndTxn (26) is not supported"} {
		testrun.Eventually(t, "the log says: "+reason, func() bool { return s.Servers[0].Printed(reason) })
	}
}
