// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package topic

import (
	"maps"
	"slices"

	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// System selects the system topics that are created when the broker starts.
type System struct {
	Template       bool   // TBW102 (autoCreateTopicEnable)
	TemplateQueues int32  // of TBW102 (defaultTopicQueueNums)
	ClusterTopic   bool   // the cluster's topic may be read and written (clusterTopicEnable)
	BrokerTopic    bool   // the broker's too (brokerTopicEnable)
	TraceTopic     string // created with 1 queue; "" for none (traceTopicEnable, msgTraceTopicName)
	ReviveQueues   int32  // of the revive log (reviveQueueNum)
	TimerWheel     bool   // rmq_sys_wheel_timer (timerWheelEnable)
}

// Queues of topics of the system.
const (
	benchmarkQueues = 1024
	clusterQueues   = 16
	scheduleQueues  = 18 // one for each delay level
)

// Names that RocketMQ 5.5 reserves for stores it keeps in RocksDB. No topic of that
// name is created.
const (
	rocksTransHalf   = "RMQ_SYS_ROCKSDB_TRANS_HALF_TOPIC"
	rocksTransOpHalf = "RMQ_SYS_ROCKSDB_TRANS_OP_HALF_TOPIC"
)

// systemTopics returns the system topics that must exist after the start.
func systemTopics(o *Options) []*protocol.TopicConfig {
	make := func(name string, queues, perm int32) *protocol.TopicConfig {
		c := protocol.NewTopicConfig(name)
		c.ReadQueueNums, c.WriteQueueNums, c.Perm = queues, queues, perm
		return c
	}
	template := func(open bool) int32 {
		if open {
			return protocol.PermInherit | protocol.PermReadWrite
		}
		return protocol.PermInherit
	}
	list := []*protocol.TopicConfig{
		make(protocol.TopicSelfTest, 1, protocol.PermReadWrite),
		make(protocol.TopicBenchmark, benchmarkQueues, protocol.PermReadWrite),
		make(o.Cluster, clusterQueues, template(o.System.ClusterTopic)),
		make(o.Broker, 1, template(o.System.BrokerTopic)),
		make(protocol.TopicOffsetMoved, 1, protocol.PermReadWrite),
		make(protocol.TopicSchedule, scheduleQueues, protocol.PermReadWrite),
		make(protocol.ReplyTopic(o.Cluster), 1, protocol.PermReadWrite),
		make(protocol.TopicRevivePrefix+o.Cluster, o.System.ReviveQueues, protocol.PermReadWrite),
		make(protocol.TopicSyncMembersPrefix+o.Broker, 1, protocol.PermInherit),
		make(protocol.TopicTransHalf, 1, protocol.PermReadWrite),
		make(protocol.TopicTransOpHalf, 1, protocol.PermReadWrite),
	}
	if o.System.Template {
		list = append(list, make(protocol.TopicDefault, o.System.TemplateQueues, template(true)))
	}
	if o.System.TraceTopic != "" {
		list = append(list, make(o.System.TraceTopic, 1, protocol.PermReadWrite))
	}
	if o.System.TimerWheel {
		list = append(list, make(protocol.TopicWheelTimer, 1, protocol.PermReadWrite))
	}
	return list
}

// systemNames returns the names of topics that administrators cannot change on this broker, in addition to all names that
// begin with rmq_sys_.
func systemNames(o *Options) map[string]struct{} {
	names := map[string]struct{}{
		protocol.TopicDefault: {}, protocol.TopicTransCheckMax: {}, protocol.TopicTrace: {}, protocol.TopicCheckpoint: {},
		rocksTransHalf: {}, rocksTransOpHalf: {},
	}
	for _, c := range systemTopics(o) {
		names[c.TopicName] = struct{}{}
	}
	return names
}

// IsSystem reports whether a name is that of a system topic. The names of the broker and of its cluster are, too.
func (t *Table) IsSystem(name string) bool {
	_, ok := t.system[name]
	return ok || protocol.IsSystemTopic(name)
}

// SystemNames returns the names of all system topics, sorted, also of those that do not exist (RocketMQ:
// GET_SYSTEM_TOPIC_LIST_FROM_BROKER).
func (t *Table) SystemNames() []string { return slices.Sorted(maps.Keys(t.system)) }

// addSystem creates missing system topics. Open calls it; settings from the file stay.
func (t *Table) addSystem() (added bool) {
	for _, c := range systemTopics(&t.o) {
		if _, made := t.names.GetOrPut(c.TopicName, func() *Config { return newConfig(c) }); made {
			added = true
		}
	}
	return added
}
