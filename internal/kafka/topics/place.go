// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package topics

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strconv"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/admin/topicadmin"
	"github.com/goddard-mq/goddard/internal/kafka/backend"
	"github.com/goddard-mq/goddard/internal/routing/route"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// master is the master of a broker group, with its settings.
type master struct {
	admin.Broker
	settings map[string]string
}

// number returns the value of a setting, or 0 if the broker has none.
func (m master) number(key string) int64 {
	n, _ := strconv.ParseInt(m.settings[key], 10, 64)
	return n
}

// answeringMasters returns the masters of this server's cluster that tell their settings. It is an error if there is none.
func answeringMasters(ctx context.Context, call *backend.Call) ([]master, error) {
	a := call.Cluster.Admin
	all, err := a.Masters(ctx, admin.Target{Cluster: call.ClusterName()})
	if err != nil {
		return nil, err
	}
	masters, err := admin.Each("ask for the settings", all, func(b admin.Broker) (m master, err error) {
		if b.Addr == "" {
			return m, admin.ErrNoMaster
		}
		m.Broker = b
		m.settings, err = a.SettingsAt(ctx, admin.NodeSettings(admin.Node{Broker: b}))
		return m, err
	})
	if masters = slices.DeleteFunc(masters, func(m master) bool { return m.settings == nil }); len(masters) == 0 {
		return nil, cmp.Or(err, admin.ErrNoMaster)
	}
	return masters, nil
}

// openMasters returns the masters that can get new partitions. Those that are being drained cannot.
func openMasters(ctx context.Context, call *backend.Call) ([]master, error) {
	masters, err := answeringMasters(ctx, call)
	if err != nil {
		return nil, err
	}
	masters = slices.DeleteFunc(masters, func(m master) bool { return !protocol.CanWrite(int32(m.number("brokerPermission"))) })
	if len(masters) == 0 {
		return nil, errors.New("no broker group accepts messages: see 'goddard status'")
	}
	return masters, nil
}

// chooseMasters returns those of the open masters that should share the partitions of a topic. They include the groups
// in numbers, which is nil for a new topic. count is the usual number of a topic's groups.
func chooseMasters(
	ctx context.Context, a *admin.Conn, topic string, numbers protocol.QueueNumbers, partitions, count int, open []master,
) []master {
	var brokers []admin.Broker
	var names, chosen []string
	for _, m := range open {
		brokers = append(brokers, m.Broker)
		names = append(names, m.Name)
	}
	for _, q := range numbers {
		if q.ID == 0 { // A group counts even while it is down, or an outage would widen the topic.
			chosen = append(chosen, q.Broker)
		}
	}
	if all := slices.Compact(slices.Sorted(slices.Values(slices.Concat(names, chosen)))); len(all) <= count {
		return open
	}
	if len(numbers) == 0 {
		// The home decides between two servers that create the topic at once, so only the name may choose it. It is
		// also the first in the order of grow.
		chosen = []string{route.Home(names, topic)}
	}
	if count = min(count, partitions); len(chosen) < count {
		chosen = topicadmin.ReadGroups(ctx, a, brokers).Choose(topic, count, chosen)
	}
	return slices.DeleteFunc(slices.Clone(open), func(m master) bool { return !slices.Contains(chosen, m.Name) })
}

// grow returns the numbers of a topic that has grown to some partitions. Each new partition goes to the master that has
// the fewest. The order among equals depends on the topic, so that small topics spread over the cluster.
func grow(topic string, numbers protocol.QueueNumbers, partitions int, masters []master) (protocol.QueueNumbers, error) {
	if partitions < 1 || partitions > protocol.MaxNumberedQueues {
		return nil, backend.Refuse(kerr.InvalidPartitions, "%d partitions: a topic can have 1 to %d", partitions, protocol.MaxNumberedQueues)
	}
	var left, order []string
	counts := map[string]int32{}
	for _, m := range masters {
		left = append(left, m.Name)
		counts[m.Name] = numbers.CountAt(m.Name)
	}
	for len(left) > 0 {
		next := route.Home(left, topic)
		order = append(order, next)
		left = slices.DeleteFunc(left, func(name string) bool { return name == next })
	}
	for range partitions - len(numbers) {
		counts[slices.MinFunc(order, func(a, b string) int { return cmp.Compare(counts[a], counts[b]) })]++
	}
	for _, name := range order {
		numbers = numbers.With(name, counts[name])
	}
	return numbers, nil
}
