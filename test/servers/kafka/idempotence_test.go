// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package kafka_test

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/goddard-mq/goddard/internal/disk/faultfs"
	"github.com/goddard-mq/goddard/internal/testcluster/testrun"
	"github.com/goddard-mq/goddard/internal/testcluster/testsite"
	"github.com/goddard-mq/goddard/internal/testcluster/virtual"
)

// span returns a batch of the producer 7 with the numbers from first up to end. Each value is the record's number.
func span(first, end int32) batch {
	b := batch{producer: 7, sequence: first}
	for number := first; number < end; number++ {
		b.records = append(b.records, kmsg.Record{Value: fmt.Append(nil, number)})
	}
	return b
}

// wantAt sends a batch to the topic t, and checks the offset in the response.
func (w wire) wantAt(offset int64, b batch) {
	w.t.Helper()
	if got := w.produce("t", 0, b); got.ErrorCode != 0 || got.BaseOffset != offset {
		w.t.Fatalf("batch %d: got the offset %d and %v, want %d", b.sequence, got.BaseOffset, kerr.ErrorForCode(got.ErrorCode), offset)
	}
}

// produceTogether sends batches to the topic t in one write. It returns the offset or the error of each.
func (w wire) produceTogether(batches ...batch) string {
	w.t.Helper()
	var frames []byte
	for _, b := range batches {
		frames = append(frames, kmsg.NewRequestFormatter().AppendRequest(nil, b.request("t", 0), 1)...)
	}
	if _, err := w.Write(frames); err != nil {
		w.t.Fatal(err)
	}
	var results []string
	for _, b := range batches {
		resp, err := w.receive(b.request("t", 0))
		if err != nil {
			w.t.Fatal(err)
		}
		got := resp.(*kmsg.ProduceResponse).Topics[0].Partitions[0]
		if got.ErrorCode == 0 {
			results = append(results, fmt.Sprint(got.BaseOffset))
		} else {
			results = append(results, kerr.TypedErrorForCode(got.ErrorCode).Message)
		}
	}
	return strings.Join(results, " ")
}

func (s *site) wantValues(want string) {
	s.t.Helper()
	count := len(strings.Fields(want))
	if got, end := values(s.read("t", count)), s.dial(0).offset("t", 0, -1).Offset; got != want || end != int64(count) {
		s.t.Fatalf("the topic has %s and ends at %d, want %s", got, end, want)
	}
}

// startAgain starts the first server after it has ended, and waits until it serves the topic t.
func (s *site) startAgain() {
	old := s.Servers[0]
	s.Servers = []*testsite.Server{s.StartOn(old.Machine, old.Args...)}
	testrun.Eventually(s.t, "the server is ready again", func() bool { return s.Servers[0].Printed(":9092") })
	testrun.Eventually(s.t, "the topic is served", func() bool { return s.dial(0).offset("t", 0, -1).ErrorCode == 0 })
}

func TestRepeatsAreStoredOnce(t *testing.T) {
	t.Parallel()
	for name, flags := range map[string]string{"plain": "", "with a window": "--dedup-window 5m"} {
		virtual.Run(t, name, func(t *testing.T) {
			s := single(t, "--data", t.TempDir())
			s.run("topic create t -q 1 " + flags)
			w := s.dial(0)
			w.wantAt(0, span(0, 2))
			w.wantAt(2, batch{producer: -1, records: []kmsg.Record{{Value: []byte("other")}}})
			w.wantAt(3, span(2, 4))
			for _, end := range []func(){func() { s.Servers[0].Kill() }, func() { s.Servers[0].Stop() }} {
				end()
				time.Sleep(10 * time.Minute)
				s.startAgain()
				w = s.dial(0)
				w.wantAt(3, span(2, 4))
				w.wantAt(0, span(0, 2))
			}
			// Java's client splits batches, and a failover can keep a part of one.
			w.wantAt(4, span(3, 6))
			if got := s.dial(0).produceTogether(span(0, 2), span(2, 4), span(4, 6), span(6, 7)); got != "0 3 5 7" {
				t.Fatalf("repeats and a new batch in flight together get %s", got)
			}
			s.wantValues("0 1 other 2 3 4 5 6")
		})
	}
}

// slowLog delays one kind of operation on the files of the logs.
func slowLog(kind faultfs.OpKind, delay time.Duration) func(faultfs.Op) time.Duration {
	return func(op faultfs.Op) time.Duration {
		if op.Kind == kind && filepath.Base(filepath.Dir(op.Path)) == "commitlog" {
			return delay
		}
		return 0
	}
}

func TestRequestsInFlightShareASync(t *testing.T) { virtual.Test(t, testRequestsInFlightShareASync) }

func testRequestsInFlightShareASync(t *testing.T) {
	const syncTime = 100 * time.Millisecond
	s := single(t)
	s.run("topic create t -q 1")
	w := s.dial(0)
	w.wantAt(0, span(0, 1))
	s.Servers[0].Disk.Delay(slowLog(faultfs.OpSync, syncTime))
	began := time.Now()
	got := w.produceTogether(span(1, 3), span(3, 4), span(4, 5), span(5, 7), span(7, 8))
	if took := time.Since(began); got != "1 3 4 5 7" || took < syncTime || took >= 3*syncTime {
		t.Fatalf("got %s after %v", got, took)
	}

	// A refused batch keeps the later ones out, and leaves the earlier ones alone.
	refused := batch{producer: 7, sequence: 9, records: []kmsg.Record{{Key: []byte("\x00"), Headers: make([]kmsg.Header, 1001)}}}
	if got := w.produceTogether(span(8, 9), refused, span(10, 11)); got != "8 INVALID_RECORD NOT_ENOUGH_REPLICAS" {
		t.Fatalf("got %s", got)
	}
	s.wantValues("0 1 2 3 4 5 6 7 8")
}

func TestStoredRecordIsNotReportedAsLost(t *testing.T) {
	virtual.Test(t, testStoredRecordIsNotReportedAsLost)
}

func testStoredRecordIsNotReportedAsLost(t *testing.T) {
	s := cluster(t)
	s.run("topic create t -q 1")
	described := ask[*kmsg.MetadataResponse](s.dial(0), &kmsg.MetadataRequest{Version: 8})
	master := -1
	for i, server := range s.Servers {
		for _, b := range described.Brokers {
			if b.Host == server.Host && b.NodeID == described.Topics[0].Partitions[0].Leader {
				master = i
			}
		}
	}
	delaySlaves := func(delay func(faultfs.Op) time.Duration) {
		s.Servers[(master+1)%3].Disk.Delay(delay)
		s.Servers[(master+2)%3].Disk.Delay(delay)
	}
	w := s.dial(master)
	w.wantAt(0, span(0, 1))
	for _, timeout := range []int32{1000, 30_000} { // The endpoint gives up first, or the master does.
		b := batch{producer: int64(timeout), records: []kmsg.Record{{Value: []byte("unsure")}}}
		delaySlaves(slowLog(faultfs.OpWrite, faultfs.Forever))
		req := b.request("t", 0)
		req.TimeoutMillis = timeout
		code := kerr.TypedErrorForCode(ask[*kmsg.ProduceResponse](w, req).Topics[0].Partitions[0].ErrorCode)
		if code != kerr.RequestTimedOut && code != kerr.NotEnoughReplicasAfterAppend {
			t.Fatalf("with a timeout of %d ms, a record that is in the master's log gets %v", timeout, code)
		}
		delaySlaves(nil)
		testrun.Eventually(t, "the record is acknowledged", func() bool { return w.produce("t", 0, b).ErrorCode == 0 })
		time.Sleep(time.Minute) // All slaves are in sync again.
	}
	s.wantValues("0 unsure unsure")
}

func TestRequestLargerThanTheMemoryBudget(t *testing.T) {
	virtual.Test(t, testRequestLargerThanTheMemoryBudget)
}

// A server with this memory has about 21 MiB for all requests in progress.
func testRequestLargerThanTheMemoryBudget(t *testing.T) {
	const partitions = 24
	s := single(t, "--memory", "128MiB")
	s.run(fmt.Sprint("topic create t -q ", partitions))
	req := span(0, 1).request("t", 0)
	req.Topics[0].Partitions = nil
	encoded := batch{producer: 7, records: []kmsg.Record{{Value: make([]byte, 1_000_000)}}}.encode()
	for i := range int32(partitions) {
		req.Topics[0].Partitions = append(req.Topics[0].Partitions, kmsg.ProduceRequestTopicPartition{Partition: i, Records: encoded})
	}
	req.Topics[0].Partitions[0].Records = make([]byte, 16<<20+1)
	got := ask[*kmsg.ProduceResponse](s.dial(0), req).Topics[0].Partitions
	wantCode(t, "a batch above the limit", got[0].ErrorCode, kerr.MessageTooLarge)
	for _, p := range got[1:] {
		if p.ErrorCode != 0 || p.BaseOffset != 0 || s.dial(0).offset("t", p.Partition, -1).Offset != 1 {
			t.Fatalf("got %+v", p)
		}
	}
}
