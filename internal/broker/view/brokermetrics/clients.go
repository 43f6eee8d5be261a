// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package brokermetrics

import (
	"cmp"
	"net"
	"strconv"
	"strings"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/goddard-mq/goddard/internal/broker/table/group"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// clientKind holds the label values that describe a connected client.
type clientKind struct{ group, language, version, mode string }

func kindOf(c *group.Client) clientKind {
	return clientKind{language: strings.ToLower(c.Language), version: strings.ToLower(protocol.VersionName(c.Version))}
}

// consumeModes maps each consume type to its value of the label consume_mode.
var consumeModes = map[protocol.ConsumeType]string{
	protocol.ConsumeActively:  "pull",
	protocol.ConsumePassively: "push",
	protocol.ConsumePop:       "pop",
}

// connectionMetrics returns a collector for the numbers of connected producers and consumers.
func (src *Sources) connectionMetrics(limit *seriesLimit) prometheus.Collector {
	s := new(scraped)
	producers := s.describe("rocketmq_producer_connections", "Connected producers.", "language", "version",
		"protocol_type")
	consumers := s.describe("rocketmq_consumer_connections", "Connected members of consumer groups.",
		"consumer_group", "language", "version", "consume_mode", "protocol_type", "is_system")
	s.collect = func(c chan<- prometheus.Metric) {
		counts := map[clientKind]int{}
		for _, list := range src.Members.AllProducers() {
			for i := range list {
				counts[kindOf(&list[i].Client)]++
			}
		}
		for k, n := range counts {
			c <- gaugeOf(producers, n, k.language, k.version, "remoting")
		}
		clear(counts)
		src.Members.EachConsumers(func(g *group.Consumers) {
			if len(counts) >= limit.max() {
				return
			}
			for i := range g.Members {
				k := kindOf(&g.Members[i])
				k.group = g.Group
				k.mode = consumeModes[g.Type]
				counts[k]++
			}
		})
		for k, n := range counts {
			c <- gaugeOf(consumers, n, k.group, k.language, k.version, k.mode, "remoting",
				strconv.FormatBool(protocol.IsSystemGroup(k.group)))
		}
	}
	return s
}

// stuckMetrics returns a collector for the number of queues in which a consumer group has members but makes no
// progress. The numbers come from the most recent group check.
func (src *Sources) stuckMetrics() prometheus.Collector {
	s := new(scraped)
	stuck := s.describe("goddard_broker_stuck_queues",
		"Queues with waiting messages in which a group with members makes no progress, see goddard group check.",
		"consumer_group", "topic", "kind")
	s.collect = func(c chan<- prometheus.Metric) {
		type place struct{ group, topic, kind string }
		queues := map[place]int{}
		for _, f := range src.Checker.Faults("").Faults {
			if f.Kind == protocol.FaultStuckMember || f.Kind == protocol.FaultUnconsumedQueue ||
				f.Kind == protocol.FaultBlockingMessage {
				// Lite topics have no queue ids, so their blocking messages are counted instead.
				queues[place{f.Group, f.Topic, f.Kind}] += cmp.Or(len(f.Queues), len(f.Blocking))
			}
		}
		for p, n := range queues {
			c <- gaugeOf(stuck, n, p.group, p.topic, p.kind)
		}
	}
	return s
}

// replicationMetrics returns a collector for the state of replication. A master reports the lag of its slaves. A slave
// reports whether it is connected to its master.
func (src *Sources) replicationMetrics() prometheus.Collector {
	s := new(scraped)
	behind := s.describe("goddard_broker_replica_lag_bytes",
		"Bytes of the log that a connected slave does not have yet.", "replica")
	slaves := s.describe("goddard_broker_replicas", "Connected slaves, by whether they are in sync.", "in_sync")
	copying := s.describe("goddard_broker_replication_connected",
		"1 if this slave copies the log of its master, otherwise 0.")
	plain := s.describe("goddard_broker_replication_plain_bytes_total",
		"Bytes of the log that this broker has sent to its slaves, before compression.")
	sent := s.describe("goddard_broker_replication_sent_bytes_total",
		"Bytes that this broker has sent to its slaves, after compression and without TLS and TCP.")
	s.collect = func(c chan<- prometheus.Metric) {
		plainBytes, sentBytes := src.Role.Traffic()
		c <- counterOf(plain, plainBytes)
		c <- counterOf(sent, sentBytes)
		status := src.Role.HAStatus()
		if !status.Master {
			connected := 0
			if status.Client.MasterAddr != "" {
				connected = 1
			}
			c <- gaugeOf(copying, connected)
			return
		}
		inSync := map[bool]int{true: 0, false: 0}
		lags := map[string]int64{} // keyed by host, because the port changes with each connection
		for _, r := range status.Connections {
			host, _, _ := net.SplitHostPort(r.Addr)
			lags[host] = max(lags[host], r.Behind, 0)
			inSync[r.InSync]++
		}
		for host, lag := range lags {
			c <- gaugeOf(behind, lag, host)
		}
		for is, n := range inSync {
			c <- gaugeOf(slaves, n, strconv.FormatBool(is))
		}
	}
	return s
}

// memberMetrics returns the numbers of paused members, and of the members of groups with deliver.to=all.
func (src *Sources) memberMetrics() prometheus.Collector {
	s := &scraped{}
	paused := s.describe("goddard_consumer_paused_members",
		"Connected members of a consumer group that are paused. Groups without a pause have no series.",
		"consumer_group")
	members := s.describe("goddard_consumer_broadcast_members",
		"Members of a group with deliver.to=all whose progress the broker keeps. The state is present or departed.",
		"consumer_group", "state")
	s.collect = func(out chan<- prometheus.Metric) {
		if !src.Role.IsMaster() {
			return
		}
		_, groups := src.Groups.All()
		for _, g := range groups {
			if g.HasPausedMembers() {
				count := 0
				if c := src.Members.Consumers(g.GroupName); c != nil {
					count = len(c.ClientIDs()) - len(c.Active(g).ClientIDs())
				}
				out <- gaugeOf(paused, count, g.GroupName)
			}
			if g.DeliversToAll() {
				present, departed := src.Broadcasts.Members(g.GroupName)
				out <- gaugeOf(members, len(present), g.GroupName, "present")
				out <- gaugeOf(members, len(departed), g.GroupName, "departed")
			}
		}
	}
	return s
}

// groupFaultMetrics returns the faults by group, so that an alert can name the group. It has at most groupcheck.MaxShown series.
func groupFaultMetrics(faults func() []protocol.GroupFault) prometheus.Collector {
	s := &scraped{}
	desc := s.describe("goddard_consumer_group_faults",
		"Faults of each consumer group. Groups without faults have no series.",
		"consumer_group", "kind")
	s.collect = func(out chan<- prometheus.Metric) {
		counts := map[[2]string]int{}
		for _, f := range faults() {
			counts[[2]string{f.Group, f.Kind}]++
		}
		for labels, n := range counts {
			out <- gaugeOf(desc, n, labels[:]...)
		}
	}
	return s
}
