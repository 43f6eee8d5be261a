// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package kafka_test

import (
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/goddard-mq/goddard/internal/testcluster/testrun"
	"github.com/goddard-mq/goddard/internal/testcluster/virtual"
)

func TestCompactionKeepsEmptyValues(t *testing.T) { virtual.Test(t, testCompactionKeepsEmptyValues) }

func testCompactionKeepsEmptyValues(t *testing.T) {
	s := single(t, "--set", "mappedFileSizeCommitLog=65536", "--set", "fileReservedBytes=200000", "--set", "cleanResourceInterval=100")
	s.run("topic create prices -q 1 -a cleanup.policy=COMPACTION")
	s.run("topic create bulk -q 1")
	record := func(key string, value []byte) *kgo.Record {
		return &kgo.Record{Topic: "prices", Key: []byte(key), Value: value}
	}
	sent := []*kgo.Record{
		record("emptied", []byte("1")), record("\x00", []byte("1")), record("deleted", []byte("1")),
		record("emptied", []byte{}), record("\x00", []byte("2")), record("deleted", nil),
	}
	s.produce(sent...)
	for range 40 {
		s.produce(&kgo.Record{Topic: "bulk", Value: make([]byte, 8000)})
	}
	testrun.Eventually(t, "the topic is compacted", func() bool { return strings.Contains(s.run("topic describe prices"), "compaction keeps 2 of them") })
	if diff := cmp.Diff(contents(sent[3:5]), contents(s.read("prices", 2))); diff != "" {
		t.Fatal(diff)
	}
	if got := s.run("topic export prices --latest"); strings.Count(got, "\n") != 2 {
		t.Fatalf("the export has these values: %s", got)
	}

	// The last offset has no record. A consumer must still reach the end, for which Connect and Streams wait.
	c := s.client(kgo.ConsumeTopics("prices"), kgo.ConsumeResetOffset(kgo.NewOffset().At(5)))
	time.Sleep(3 * time.Second)
	if got := s.dial(0).fetch("prices", time.Second, 5)[0]; got.ErrorCode != 0 || len(got.RecordBatches) == 0 {
		t.Fatalf("at the removed tombstone: got %+v", got)
	}
	s.produce(record("new", []byte("1")))
	if got := s.poll(c, 1)[0]; got.Offset != 6 {
		t.Fatalf("got the offset %d", got.Offset)
	}

	// KafkaJS stops at a batch without records, so a fetch in the gap reads on.
	var got kmsg.RecordBatch
	if err := got.ReadFrom(s.dial(0).fetch("prices", time.Second, 5)[0].RecordBatches); err != nil || got.NumRecords != 1 {
		t.Fatalf("in the gap before the log: got %+v, %v", got, err)
	}
}
