// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package mqadmin

import (
	"bytes"
	"fmt"
	"maps"
	"slices"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/admin/change"
	"github.com/goddard-mq/goddard/internal/admin/clusteradmin"
	"github.com/goddard-mq/goddard/internal/admin/groupadmin"
	"github.com/goddard-mq/goddard/internal/admin/messageadmin"
	"github.com/goddard-mq/goddard/internal/admin/safety"
	"github.com/goddard-mq/goddard/internal/text/textfile"
	"github.com/goddard-mq/goddard/internal/wire/javajson"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// readList reads a JSON list from the file in -f.
func readList[T any](c *call) ([]*T, error) {
	text, err := textfile.Read(c.values["f"])
	if err != nil {
		return nil, err
	}
	if len(bytes.TrimSpace(text)) == 0 {
		return nil, fmt.Errorf("%s is empty: want a JSON list", c.values["f"])
	}
	var list []*T
	if err := javajson.Unmarshal(text, &list); err != nil {
		return nil, fmt.Errorf("%s: %w", c.values["f"], err)
	}
	if slices.Contains(list, nil) {
		return nil, fmt.Errorf("%s: the list contains null: want only objects", c.values["f"])
	}
	return list, nil
}

// submitted prints what RocketMQ's tool prints for a list, once for each broker.
func (c *call) submitted(what string, brokers []admin.Broker) {
	for _, b := range brokers {
		c.printf("submit batch of %s config to %s success, please check the result later.\n", what, b.Addr)
	}
}

func updateTopicList(c *call) error {
	t, err := c.target()
	if err != nil {
		return err
	}
	list, err := readList[protocol.TopicConfig](c)
	if err != nil {
		return err
	}
	var brokers []admin.Broker
	for _, cfg := range list {
		changes := map[string]string{}
		for key, value := range cfg.Attributes {
			changes["+"+key] = value
		}
		cfg.Attributes = changes
		if brokers, err = c.apply(t, &change.SetTopic{Config: cfg}); err != nil {
			return err
		}
	}
	c.submitted("topic", brokers)
	return nil
}

func updateSubGroupList(c *call) error {
	t, err := c.target()
	if err != nil {
		return err
	}
	list, err := readList[protocol.SubscriptionGroupConfig](c)
	if err != nil {
		return err
	}
	safety.GroupsReplaced(c.ctx, c.admin, t, nil, list...).Notify(c.admin)
	var brokers []admin.Broker
	for _, cfg := range list {
		if brokers, err = groupadmin.SetGroup(c.ctx, c.admin, t, cfg); err != nil {
			return err
		}
	}
	safety.SettingRetryLimits(list...).Notify(c.admin)
	c.submitted("group", brokers)
	return nil
}

func updateOrderConf(c *call) error {
	topic, conf := c.values["t"], c.get("v", "")
	switch c.values["m"] {
	case "get":
		value, known, err := c.admin.KeyValue(c.ctx, protocol.NamespaceOrderTopics, topic)
		if err == nil && !known {
			err = protocol.Errorf(protocol.QueryNotFound, "No config item, Namespace: %s Key: %s", protocol.NamespaceOrderTopics, topic)
		}
		if err != nil {
			return err
		}
		c.printf("get orderConf success. topic=[%s], orderConf=[%s] \n", topic, value)
		return nil
	case "put":
		if len(protocol.ParseOrderConf(conf)) == 0 {
			return usageError("-v " + conf + ": want BROKER:QUEUES;BROKER:QUEUES")
		}
		if err := c.admin.SetKeyValue(c.ctx, protocol.NamespaceOrderTopics, topic, conf); err != nil {
			return err
		}
		c.printf("update orderConf success. topic=[%s], orderConf=[%s]\n", topic, conf)
		return nil
	case "delete":
		if err := c.admin.DeleteKeyValue(c.ctx, protocol.NamespaceOrderTopics, topic); err != nil {
			return err
		}
		c.printf("delete orderConf success. topic=[%s]\n", topic)
		return nil
	}
	return usageError("-m " + c.values["m"] + ": want get, put or delete")
}

func producer(c *call) error {
	producers, err := groupadmin.Producers(c.ctx, c.admin, admin.Target{Broker: c.values["b"]})
	for _, p := range producers {
		c.printf("producer group (%s) instance : clientId=%s,remoteIP=/%s, language=%s, version=%d, lastUpdateTimestamp=%d\n",
			p.Group, p.ClientID, p.ClientAddr, p.Language, p.Version, p.Seen)
	}
	return err
}

func brokerConsumeStats(c *call) error {
	level, err := c.number("l", 0)
	if err != nil {
		return err
	}
	stats, err := clusteradmin.BrokerStats(c.ctx, c.admin, admin.Target{Broker: c.values["b"]}, c.isTrue("o", false))
	if err != nil {
		return err
	}
	const row = "%-64s  %-64s  %-32s  %-4v  %-20v  %-20v  %-20v  %s\n"
	c.printf(row, "#Topic", "#Group", "#Broker Name", "#QID", "#Broker Offset", "#Consumer Offset", "#Diff", "#LastTime")
	for _, list := range stats.ConsumeStatsList {
		for group, topics := range list {
			for _, s := range topics {
				for _, q := range slices.SortedFunc(maps.Keys(s.OffsetTable), protocol.MessageQueue.Compare) {
					p := s.OffsetTable[q]
					if behind := p.Lag(); behind >= level {
						c.printf(row, q.Topic, group, q.BrokerName, q.QueueID, p.BrokerOffset, p.ConsumerOffset, behind, secondsText(p.LastTimestamp))
					}
				}
			}
		}
	}
	c.printf("\nDiff Total: %d\n", stats.TotalDiff)
	return nil
}

func queryMsgTraceByID(c *call) error {
	limit, err := c.number("c", 64)
	if err != nil {
		return err
	}
	q := messageadmin.TraceQuery{Topic: c.get("t", ""), ID: c.values["i"], Max: int(limit)}
	if q.Since, q.Until, err = c.times("b", "e"); err != nil {
		return err
	}
	traces, err := messageadmin.Trace(c.ctx, c.admin, admin.Target{}, q)
	if err != nil {
		return err
	}
	if len(traces.Messages) == 0 {
		return fmt.Errorf("trace of message %s: %w", q.ID, messageadmin.ErrNoMessage)
	}
	const row = "%-10s %-20s %-20s %-20s %-10s %-10s\n"
	state := func(success bool) string {
		if success {
			return "success"
		}
		return "failed"
	}
	for _, m := range traces.Messages {
		if len(m.Sent) > 0 {
			c.printf(row, "#Type", "#ProducerGroup", "#ClientHost", "#SendTime", "#CostTimes", "#Status")
		}
		for _, s := range m.Sent {
			c.printf(row, "Pub", s.Group, s.Client, secondsText(s.Time), fmt.Sprintf("%dms", s.Cost), state(s.Success))
		}
		c.printf("\n")
		byGroup := map[string][]messageadmin.Handling{}
		for _, h := range m.Handled {
			byGroup[h.Group] = append(byGroup[h.Group], h)
		}
		for _, group := range slices.Sorted(maps.Keys(byGroup)) {
			c.printf(row, "#Type", "#ConsumerGroup", "#ClientHost", "#ConsumerTime", "#CostTimes", "#Status")
			for _, h := range byGroup[group] {
				c.printf(row, "Sub", group, h.Client, secondsText(h.Began), fmt.Sprintf("%dms", h.Cost), state(h.Ended && h.Success))
			}
			c.printf("\n")
		}
	}
	return nil
}
