// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package kafka_test

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/goddard-mq/goddard/internal/testcluster/virtual"
)

// creation returns the request that creates a topic with settings of the form NAME=VALUE.
func creation(topic string, partitions int32, settings ...string) *kmsg.CreateTopicsRequest {
	t := kmsg.CreateTopicsRequestTopic{Topic: topic, NumPartitions: partitions, ReplicationFactor: 3}
	for _, pair := range settings {
		name, value, _ := strings.Cut(pair, "=")
		t.Configs = append(t.Configs, kmsg.CreateTopicsRequestTopicConfig{Name: name, Value: &value})
	}
	return &kmsg.CreateTopicsRequest{Version: 6, Topics: []kmsg.CreateTopicsRequestTopic{t}}
}

func (w wire) createTopic(want *kerr.Error, topic string, partitions int32, settings ...string) {
	w.t.Helper()
	result := ask[*kmsg.CreateTopicsResponse](w, creation(topic, partitions, settings...)).Topics[0]
	text, _ := json.Marshal(result.ErrorMessage)
	wantCode(w.t, fmt.Sprintf("create %s (%s)", topic, text), result.ErrorCode, want)
}

func (w wire) deleteTopic(want *kerr.Error, topic string) {
	w.t.Helper()
	resp := ask[*kmsg.DeleteTopicsResponse](w, &kmsg.DeleteTopicsRequest{Version: 5, TopicNames: []string{topic}})
	wantCode(w.t, "delete "+topic, resp.Topics[0].ErrorCode, want)
}

func (w wire) growTopic(want *kerr.Error, topic string, partitions int32) {
	w.t.Helper()
	req := &kmsg.CreatePartitionsRequest{Version: 3, Topics: []kmsg.CreatePartitionsRequestTopic{{Topic: topic, Count: partitions}}}
	result := ask[*kmsg.CreatePartitionsResponse](w, req).Topics[0]
	text, _ := json.Marshal(result.ErrorMessage)
	wantCode(w.t, fmt.Sprintf("grow %s (%s)", topic, text), result.ErrorCode, want)
}

// partitionCount returns the number of partitions in the metadata of a topic, which is 0 if it is missing.
func (w wire) partitionCount(topic string, create bool) int {
	req := &kmsg.MetadataRequest{Version: 8, Topics: []kmsg.MetadataRequestTopic{{Topic: &topic}}, AllowAutoTopicCreation: create}
	return len(ask[*kmsg.MetadataResponse](w, req).Topics[0].Partitions)
}

func (w wire) wantPartitions(topic string, want int) {
	w.t.Helper()
	if got := w.partitionCount(topic, false); got != want {
		w.t.Fatalf("topic %s has %d partitions, want %d", topic, got, want)
	}
}

// wantSettings checks settings of the form NAME=VALUE.
func (w wire) wantSettings(kind kmsg.ConfigResourceType, name string, want ...string) {
	w.t.Helper()
	for _, pair := range want {
		key, value, _ := strings.Cut(pair, "=")
		r := kmsg.DescribeConfigsRequestResource{ResourceType: kind, ResourceName: name, ConfigNames: []string{key}}
		req := &kmsg.DescribeConfigsRequest{Version: 4, Resources: []kmsg.DescribeConfigsRequestResource{r}}
		got := ask[*kmsg.DescribeConfigsResponse](w, req).Resources[0]
		if len(got.Configs) != 1 || *got.Configs[0].Value != value {
			text, _ := json.Marshal(got)
			w.t.Errorf("%s: want %s, got %s", name, pair, text)
		}
	}
}

func (w wire) alterSetting(want *kerr.Error, topic, name, value string) {
	w.t.Helper()
	r := kmsg.IncrementalAlterConfigsRequestResource{ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: topic}
	r.Configs = []kmsg.IncrementalAlterConfigsRequestResourceConfig{{Name: name, Value: &value}}
	req := &kmsg.IncrementalAlterConfigsRequest{Version: 1, Resources: []kmsg.IncrementalAlterConfigsRequestResource{r}}
	wantCode(w.t, name+"="+value, ask[*kmsg.IncrementalAlterConfigsResponse](w, req).Resources[0].ErrorCode, want)
}

// deleteRecords returns the first offset afterwards.
func (w wire) deleteRecords(want *kerr.Error, topic string, partition int32, offset int64) int64 {
	w.t.Helper()
	t := kmsg.DeleteRecordsRequestTopic{Topic: topic, Partitions: []kmsg.DeleteRecordsRequestTopicPartition{{Partition: partition, Offset: offset}}}
	result := ask[*kmsg.DeleteRecordsResponse](w, &kmsg.DeleteRecordsRequest{Version: 2, Topics: []kmsg.DeleteRecordsRequestTopic{t}}).Topics[0]
	wantCode(w.t, fmt.Sprint("delete records below ", offset), result.Partitions[0].ErrorCode, want)
	return result.Partitions[0].LowWatermark
}

func TestCreateAndDeleteTopics(t *testing.T) { virtual.Test(t, testCreateAndDeleteTopics) }

func testCreateAndDeleteTopics(t *testing.T) {
	s := single(t)
	w := s.dial(0)
	check := creation("shop.orders", 5)
	check.ValidateOnly = true
	if got := ask[*kmsg.CreateTopicsResponse](w, check).Topics[0]; got.ErrorCode != 0 || got.NumPartitions != 5 {
		t.Errorf("validation: %+v", got)
	}
	w.wantPartitions("shop.orders", 0)
	w.createTopic(nil, "shop.orders", 5)
	w.wantPartitions("shop.orders", 5)
	w.createTopic(kerr.TopicAlreadyExists, "shop.orders", 5)
	w.createTopic(kerr.TopicAlreadyExists, "shop.orders", 6)
	twice := creation("twice", 1)
	twice.Topics = append(twice.Topics, twice.Topics...)
	if got := ask[*kmsg.CreateTopicsResponse](w, twice).Topics; len(got) != 1 || got[0].ErrorCode != kerr.InvalidRequest.Code {
		t.Errorf("a topic that is named twice: %+v", got)
	}
	w.createTopic(kerr.InvalidPartitions, "none", 0)
	w.createTopic(kerr.InvalidPartitions, "many", 1<<30)
	w.createTopic(kerr.InvalidConfig, "odd", 1, "retention.hours=1")
	w.createTopic(kerr.InvalidTopicException, strings.Repeat("x", 128), 1)
	if shown := s.run("topic describe shop.orders"); strings.Contains(shown, "dedup.window") || !strings.Contains(shown, "PARTITION") {
		t.Errorf("topic describe shows a window, or no partitions:\n%s", shown)
	}

	w.deleteTopic(nil, "shop.orders")
	w.deleteTopic(kerr.UnknownTopicOrPartition, "shop.orders")
	w.createTopic(nil, "shop.orders", 2)
	w.wantPartitions("shop.orders", 2)

	s.run("config set autoCreateTopicEnable=true")
	if got := w.partitionCount("by.use", true); got != 1 {
		t.Errorf("a topic that is created by use has %d partitions", got)
	}
	w.wantSettings(kmsg.ConfigResourceTypeTopic, "by.use", "retention.ms=604800000")
	s.run("config set autoCreateTopicLimit=1")
	if got := w.partitionCount("too.many", true); got != 0 {
		t.Errorf("a topic beyond the limit has %d partitions", got)
	}
	reassignments := ask[*kmsg.ListPartitionReassignmentsResponse](w, &kmsg.ListPartitionReassignmentsRequest{})
	wantCode(t, "reassignments", reassignments.ErrorCode, nil)
}

func TestTopicSettings(t *testing.T) { virtual.Test(t, testTopicSettings) }

func testTopicSettings(t *testing.T) {
	const topic = kmsg.ConfigResourceTypeTopic
	s := single(t, "--set", "fileReservedTime=48")
	w := s.dial(0)
	w.createTopic(nil, "plain", 1)
	w.createTopic(nil, "short", 1, "retention.ms=1", "segment.bytes=1000")
	w.createTopic(nil, "endless", 1, "retention.ms=-1")
	w.createTopic(nil, "table", 1, "cleanup.policy=compact", "retention.ms=-1")
	w.createTopic(nil, "windows", 1, "cleanup.policy=compact,delete", "retention.ms=90000000")
	w.wantSettings(topic, "plain", "cleanup.policy=delete", "retention.ms=604800000")
	w.wantSettings(topic, "short", "retention.ms=3600000")
	w.wantSettings(topic, "endless", "retention.ms=-1")
	w.wantSettings(topic, "table", "cleanup.policy=compact", "delete.retention.ms=172800000")
	w.wantSettings(topic, "windows", "retention.ms=90000000")
	w.wantSettings(kmsg.ConfigResourceTypeBroker, "1", "log.retention.ms=604800000", "message.max.bytes=4194304")

	w.alterSetting(nil, "plain", "retention.ms", "360000001")
	w.wantSettings(topic, "plain", "retention.ms=363600000")
	w.alterSetting(nil, "table", "retention.ms", "1")
	w.wantSettings(topic, "table", "delete.retention.ms=172800000")
	w.alterSetting(nil, "plain", "cleanup.policy", "compact")
	w.wantSettings(topic, "plain", "cleanup.policy=delete", "retention.ms=-1")
	w.alterSetting(kerr.InvalidConfig, "table", "cleanup.policy", "compact,delete")
	w.alterSetting(kerr.UnknownTopicOrPartition, "missing", "retention.ms", "1")

	replace := func(configs ...kmsg.AlterConfigsRequestResourceConfig) {
		r := kmsg.AlterConfigsRequestResource{ResourceType: topic, ResourceName: "short", Configs: configs}
		resp := ask[*kmsg.AlterConfigsResponse](w, &kmsg.AlterConfigsRequest{Version: 1, Resources: []kmsg.AlterConfigsRequestResource{r}})
		wantCode(t, "AlterConfigs", resp.Resources[0].ErrorCode, nil)
	}
	replace(kmsg.AlterConfigsRequestResourceConfig{Name: "retention.ms", Value: new("7200000")})
	w.wantSettings(topic, "short", "retention.ms=7200000")
	replace()
	w.wantSettings(topic, "short", "retention.ms=604800000")

	w.createTopic(nil, "tuned", 1, "min.insync.replicas=2", "retention.bytes=-1", "preallocate=TRUE", "min.cleanable.dirty.ratio=0.5",
		"compression.type=lz4")
	for _, bad := range []string{
		"min.insync.replicas=abc", "min.insync.replicas=0", "segment.bytes=1G", "preallocate=yes", "min.cleanable.dirty.ratio=2", "compression.type=zip",
	} {
		w.createTopic(kerr.InvalidConfig, "mistyped", 1, bad)
	}
	w.alterSetting(kerr.InvalidConfig, "tuned", "min.insync.replicas", "abc")
}

func TestDeleteRecords(t *testing.T) { virtual.Test(t, testDeleteRecords) }

func testDeleteRecords(t *testing.T) {
	const earliest = -2
	s := single(t)
	w := s.dial(0)
	w.createTopic(nil, "app.repartition", 2)
	for i := range 8 {
		s.produce(&kgo.Record{Topic: "app.repartition", Partition: int32(i % 2), Value: fmt.Append(nil, i)})
	}
	if first := w.deleteRecords(nil, "app.repartition", 1, 3); first != 3 || w.offset("app.repartition", 1, earliest).Offset != 3 {
		t.Errorf("the partition begins at %d", first)
	}
	if first := w.deleteRecords(nil, "app.repartition", 1, 1); first != 3 {
		t.Errorf("after a lower offset, the partition begins at %d", first)
	}
	if left := s.run("topic export app.repartition"); strings.Count(left, "\n") != 5 {
		t.Errorf("want all four records of partition 0, and one of partition 1:\n%s", left)
	}
	w.deleteRecords(kerr.OffsetOutOfRange, "app.repartition", 1, 5)
	w.deleteRecords(kerr.UnknownTopicOrPartition, "app.repartition", 2, 0)

	s.run("group create slow.reader")
	s.run("offset reset slow.reader app.repartition --to beginning --yes")
	w.deleteRecords(kerr.PolicyViolation, "app.repartition", 0, 1)
	s.run("offset reset slow.reader app.repartition --to latest --yes")
	if first := w.deleteRecords(nil, "app.repartition", 0, -1); first != 4 {
		t.Errorf("the emptied partition begins at %d", first)
	}

	w.createTopic(nil, "table", 1, "cleanup.policy=compact")
	w.deleteRecords(kerr.PolicyViolation, "table", 0, 0)
}

func TestOrderedTopicInUseGetsNoPartitions(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		s := single(t)
		s.run("topic create orders -q 2 --order")
		s.run("produce orders created")
		w := s.dial(0)
		w.growTopic(kerr.PolicyViolation, "orders", 4)
		if n := w.partitionCount("orders", false); n != 2 {
			t.Errorf("the refused change leaves %d partitions", n)
		}
		time.Sleep(time.Minute)
		w.growTopic(nil, "orders", 4)
	})
}

func TestTopicWithoutDeclaredOrderGetsPartitions(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		s := single(t)
		s.run("topic create prices -q 2 -a cleanup.policy=COMPACTION")
		s.run("topic create orders -q 2")
		s.run("group create tracking --orderly")
		s.run("offset reset tracking orders --to end -y")
		w := s.dial(0)
		for _, topic := range []string{"prices", "orders"} {
			s.run("produce " + topic + " --keys a 1")
			w.growTopic(nil, topic, 3)
			w.wantPartitions(topic, 3)
		}
	})
}
