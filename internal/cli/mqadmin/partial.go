// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package mqadmin

// Queries ask only the clusters that they need, and print what the responding brokers have. The errors of the others follow the output.

import (
	"cmp"
	"errors"
	"slices"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/admin/groupadmin"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// partial returns nil if the error is only that of some brokers. The command then continues, and fails at its end.
func (c *call) partial(err error) error {
	if p, ok := errors.AsType[*admin.PartialError](err); ok && len(p.Done) > 0 {
		c.incomplete = cmp.Or(c.incomplete, err)
		return nil
	}
	return err
}

// skipped reports whether a row of a list is left out because brokers have failed. The command continues, and fails at its end.
func (c *call) skipped(err error) bool {
	_, failed := errors.AsType[*admin.PartialError](err)
	if failed {
		c.incomplete = cmp.Or(c.incomplete, err)
	}
	return failed
}

// unlessNoBrokers returns nil if the name servers respond and know no broker, and otherwise err. It is for the queries
// that RocketMQ's tool then ends with an empty result.
func (c *call) unlessNoBrokers(err error) error {
	if info, failure := c.admin.Clusters(c.ctx); failure != nil || len(info.BrokerAddrTable) > 0 {
		return err
	}
	c.admin.Notice("no broker is registered")
	return nil
}

// findGroup narrows a target to the clusters of a topic or, if topic is "", to those with the retry topic of the group, as RocketMQ's tool
// does. It is an error if the group does not exist there.
func (c *call) findGroup(t admin.Target, group, topic string) (admin.Target, error) {
	routed := cmp.Or(topic, protocol.RetryTopic(group))
	if _, err := c.admin.TopicRoute(c.ctx, routed); err == nil {
		t = t.Around(routed)
	} else if topic != "" {
		return t, err
	}
	configs, err := groupadmin.Group(c.ctx, c.admin, t, group)
	if configs == nil {
		return t, err
	}
	return c.clusterWith(t, configs), c.partial(err)
}

// clusterWith narrows a target of several clusters if only one of them has a group.
func (c *call) clusterWith(t admin.Target, configs groupadmin.GroupConfigs) admin.Target {
	if !t.All {
		return t
	}
	masters, _ := c.admin.Masters(c.ctx, t) // the next query reports the error
	masters = slices.DeleteFunc(masters, func(b admin.Broker) bool { return configs[b.Name] == nil })
	if len(masters) == 0 || slices.ContainsFunc(masters, func(b admin.Broker) bool { return b.Cluster != masters[0].Cluster }) {
		return t
	}
	return admin.Target{Cluster: masters[0].Cluster}
}
