// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package mqadmin

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/admin/change"
	"github.com/goddard-mq/goddard/internal/admin/topicadmin"
	"github.com/goddard-mq/goddard/internal/cli/render"
	"github.com/goddard-mq/goddard/internal/routing/assign"
	"github.com/goddard-mq/goddard/internal/routing/route"
	"github.com/goddard-mq/goddard/internal/text/textvalue"
	"github.com/goddard-mq/goddard/internal/wire/javajson"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// number returns the value of an option as a number, or a default.
func (c *call) number(short string, byDefault int64) (int64, error) {
	text, ok := c.values[short]
	if !ok {
		return byDefault, nil
	}
	n, err := textvalue.Int(text, 64)
	if err != nil {
		return 0, usageError(fmt.Sprintf("-%s %s: %v", short, text, err))
	}
	return n, nil
}

// numbers is number for several options of type int32.
func (c *call) numbers(into map[string]*int32) error {
	for short, p := range into {
		n, err := c.number(short, int64(*p))
		if err != nil {
			return err
		}
		if int64(int32(n)) != n {
			return usageError(fmt.Sprintf("-%s %d: the number is too large", short, n))
		}
		*p = int32(n)
	}
	return nil
}

// isTrue reports whether an option is "true". A default applies if it is not given.
func (c *call) isTrue(short string, byDefault bool) bool {
	return strings.EqualFold(c.get(short, strconv.FormatBool(byDefault)), "true")
}

func updateTopic(c *call) error {
	t, err := c.target()
	if err != nil {
		return err
	}
	cfg := protocol.NewTopicConfig(c.values["t"])
	cfg.ReadQueueNums, cfg.WriteQueueNums = 8, 8
	if err := c.numbers(map[string]*int32{"r": &cfg.ReadQueueNums, "w": &cfg.WriteQueueNums, "p": &cfg.Perm}); err != nil {
		return err
	}
	for short, bit := range map[string]int32{"u": protocol.TopicFlagUnit, "s": protocol.TopicFlagUnitSub} {
		if c.isTrue(short, false) {
			cfg.TopicSysFlag |= bit
		}
	}
	cfg.Order = c.isTrue("o", false)
	addAttributes(cfg.Attributes, c.get("a", ""))
	if _, given := c.values["r"]; !given {
		cfg.ReadQueueNums = max(cfg.ReadQueueNums, cfg.WriteQueueNums)
	}
	if _, given := c.values["o"]; !given {
		cfg.Order = c.isOrdered(t, cfg.TopicName)
	}
	brokers, err := c.apply(t, &change.SetTopic{Config: cfg})
	for _, b := range brokers {
		c.printf("create topic to %s success.\n", b.Addr)
	}
	if err != nil {
		return err
	}
	if cfg.Order {
		conf, err := c.addOrder(t, cfg, brokers)
		if err != nil {
			return err
		}
		where := "cluster"
		if t.Broker != "" {
			where = "broker"
		}
		c.printf("set %s orderConf. isOrder=%t, orderConf=[%s]\n", where, cfg.Order, conf)
	}
	c.printf("%s\n", topicText(cfg))
	return nil
}

// apply makes a change without asking, and prints what that has cost on standard error.
func (c *call) apply(t admin.Target, what change.Change) ([]admin.Broker, error) {
	plan, err := change.Make(c.ctx, c.admin, t, what, change.Unasked)
	if err != nil {
		return nil, err
	}
	brokers, err := plan.Apply(c.ctx)
	if err == nil || len(brokers) > 0 {
		plan.Costs().Notify(c.admin)
	}
	return brokers, err
}

// isOrdered reports whether a topic exists, and is ordered at a broker. The change that follows reports any error.
func (c *call) isOrdered(t admin.Target, topic string) bool {
	configs, _ := topicadmin.TopicConfigs(c.ctx, c.admin, t, topic)
	for _, cfg := range configs {
		if cfg.Order {
			return true
		}
	}
	return false
}

// addOrder stores the number of queues of an ordered topic in the name servers, from which ordered producers read it. With one
// broker, the entries of others remain.
func (c *call) addOrder(t admin.Target, cfg *protocol.TopicConfig, brokers []admin.Broker) (string, error) {
	queues := map[string]int32{}
	if t.Broker != "" {
		conf, _, err := c.admin.KeyValue(c.ctx, protocol.NamespaceOrderTopics, cfg.TopicName)
		if err != nil {
			return "", err
		}
		for _, q := range protocol.ParseOrderConf(conf) {
			queues[q.BrokerName] = q.WriteQueueNums
		}
	}
	for _, b := range brokers {
		queues[b.Name] = cfg.WriteQueueNums
	}
	conf := protocol.FormatOrderConf(queues)
	return conf, c.admin.SetKeyValue(c.ctx, protocol.NamespaceOrderTopics, cfg.TopicName, conf)
}

func topicText(cfg *protocol.TopicConfig) string {
	return fmt.Sprintf("TopicConfig [topicName=%s, readQueueNums=%d, writeQueueNums=%d, perm=%s, topicFilterType=%s, topicSysFlag=%d, order=%t, attributes=%s]",
		cfg.TopicName, cfg.ReadQueueNums, cfg.WriteQueueNums, protocol.PermText(cfg.Perm), cfg.TopicFilterType, cfg.TopicSysFlag, cfg.Order, mapText(cfg.Attributes))
}

// mapText formats a map as Java does.
func mapText(m map[string]string) string {
	var parts []string
	for _, key := range slices.Sorted(maps.Keys(m)) {
		parts = append(parts, key+"="+m[key])
	}
	return "{" + strings.Join(parts, ", ") + "}"
}

func deleteTopic(c *call) error {
	topic, cluster := c.values["t"], c.values["c"]
	if _, err := c.apply(admin.Target{Cluster: cluster}, &change.DeleteTopic{Topic: topic}); err != nil {
		return err
	}
	c.printf("delete topic [%s] from cluster [%s] success.\ndelete topic [%s] from NameServer success.\n", topic, cluster, topic)
	return nil
}

func updateTopicPerm(c *call) error {
	t, err := c.target()
	if err != nil {
		return err
	}
	perm := int32(0)
	if err := c.numbers(map[string]*int32{"p": &perm}); err != nil {
		return err
	}
	edit := &change.EditTopic{Topic: c.values["t"], Edit: func(cfg *protocol.TopicConfig) (*protocol.TopicConfig, error) {
		if cfg.Perm == perm {
			c.printf("new perm equals to the old one!\n")
			return nil, nil
		}
		cfg.Perm, cfg.Attributes = perm, nil
		return cfg, nil
	}}
	brokers, err := c.apply(t, edit)
	for _, b := range brokers {
		c.printf("update topic perm from %d to %d in %s success.\n", edit.Before[b.Name].Perm, perm, b.Addr)
	}
	return err
}

func topicList(c *call) error {
	topics, err := topicadmin.Topics(c.ctx, c.admin)
	if err != nil {
		return err
	}
	if !c.has("c") {
		for _, topic := range topics {
			c.printf("%s\n", topic)
		}
		return nil
	}
	c.printf("%-20s  %-48s  %-48s\n", "#Cluster Name", "#Topic", "#Consumer Group")
	for _, topic := range topics {
		if protocol.IsRetryTopic(topic) || protocol.IsDeadLetterTopic(topic) {
			continue
		}
		data, err := c.admin.TopicRoute(c.ctx, topic)
		if errors.Is(err, admin.ErrNoTopic) {
			continue // deleted since
		}
		if err != nil {
			return err
		}
		groups, err := topicadmin.VisibleTopicGroups(c.ctx, c.admin, admin.Target{}, topic)
		if c.skipped(c.partial(err)) {
			continue
		}
		if c.partial(err) != nil {
			return err
		}
		if len(groups) == 0 {
			groups = []string{""}
		}
		for _, cluster := range clustersOf(data) {
			for _, group := range groups {
				c.printf("%-20s  %-64s  %-64s\n", cluster, topic, group)
			}
		}
	}
	return nil
}

// clustersOf returns the clusters of a route, sorted.
func clustersOf(data *protocol.TopicRouteData) []string {
	var names []string
	for _, b := range data.BrokerDatas {
		names = append(names, b.Cluster)
	}
	slices.Sort(names)
	return slices.Compact(names)
}

func topicClusterList(c *call) error {
	data, err := c.admin.TopicRoute(c.ctx, c.values["t"])
	if err != nil {
		return err
	}
	for _, cluster := range clustersOf(data) {
		c.printf("%s\n", cluster)
	}
	return nil
}

func topicRoute(c *call) error {
	data, err := c.admin.TopicRoute(c.ctx, c.values["t"])
	if err != nil {
		return err
	}
	if !c.has("l") {
		c.printf("%s\n", render.Lines(indent(javajson.Marshal(data, javajson.Bare))))
		return nil
	}
	const row = "%-45s %-32v %-50s %-10v %-11v %-5v\n"
	c.printf(row, "#ClusterName", "#BrokerName", "#BrokerAddrs", "#ReadQueue", "#WriteQueue", "#Perm")
	slices.SortFunc(data.QueueDatas, func(a, b protocol.QueueData) int { return strings.Compare(a.BrokerName, b.BrokerName) })
	read, write := int32(0), int32(0)
	for _, q := range data.QueueDatas {
		for _, b := range data.BrokerDatas {
			if b.BrokerName == q.BrokerName {
				c.printf(row, b.Cluster, b.BrokerName, addrsText(b.BrokerAddrs), q.ReadQueueNums, q.WriteQueueNums, q.Perm)
			}
		}
		read, write = read+q.ReadQueueNums, write+q.WriteQueueNums
	}
	c.printf("%s\n", strings.Repeat("-", 158))
	c.printf(row, "Total:", len(data.QueueDatas), "", read, write, "")
	return nil
}

func addrsText(addrs map[int64]string) string {
	var parts []string
	for _, id := range slices.Sorted(maps.Keys(addrs)) {
		parts = append(parts, fmt.Sprintf("%d=%s", id, addrs[id]))
	}
	return "{" + strings.Join(parts, ", ") + "}"
}

// indent formats JSON with one value per line and tabs, as fastjson does.
func indent(text []byte) []byte {
	var out []byte
	depth, inString := 0, false
	newline := func() {
		out = append(out, '\n')
		for range depth {
			out = append(out, '\t')
		}
	}
	for i := 0; i < len(text); i++ {
		b := text[i]
		switch {
		case inString:
			if b == '\\' {
				out = append(out, b)
				i++
				b = text[i]
			} else if b == '"' {
				inString = false
			}
			out = append(out, b)
		case b == '"':
			inString = true
			out = append(out, b)
		case (b == '{' || b == '[') && i+1 < len(text) && text[i+1] == b+2: // {} or []
			out = append(out, b, b+2)
			i++
		case b == '{' || b == '[':
			out = append(out, b)
			depth++
			newline()
		case b == '}' || b == ']':
			depth--
			newline()
			out = append(out, b)
		case b == ',':
			out = append(out, b)
			newline()
		default:
			out = append(out, b)
		}
	}
	return out
}

func topicStatus(c *call) error {
	queues, err := topicadmin.TopicStats(c.ctx, c.admin, admin.Target{Cluster: c.get("c", "")}, c.values["t"])
	if c.partial(err) != nil {
		return err
	}
	c.printf("%-32s  %-4s  %-20s  %-20s    %s\n", "#Broker Name", "#QID", "#Min Offset", "#Max Offset", "#Last Updated")
	for _, q := range slices.SortedFunc(maps.Keys(queues), protocol.MessageQueue.Compare) {
		o := queues[q]
		c.printf("%-32s  %-4d  %-20d  %-20d    %s\n", q.BrokerName, q.QueueID, o.MinOffset, o.MaxOffset, millisText(o.LastUpdateTimestamp))
	}
	c.printf("\nTopic Put TPS: 0.0\n")
	return nil
}

func allocateMQ(c *call) error {
	data, err := c.admin.TopicRoute(c.ctx, c.values["t"])
	if err != nil {
		return err
	}
	queues := route.New(c.values["t"], data).Read
	clients := strings.Split(c.values["i"], ",")
	result := map[string][]protocol.MessageQueue{}
	for _, client := range clients {
		result[client] = assign.Average{}.Assign(client, queues, clients)
	}
	c.printf("%s\n", javajson.Marshal(struct {
		Result map[string][]protocol.MessageQueue `json:"result"`
	}{result}, javajson.Bare))
	return nil
}

// addAttributes adds the changes in a text such as "+key=value,-key" to those of a request.
func addAttributes(changes map[string]string, text string) {
	if text == "" {
		return
	}
	for change := range strings.SplitSeq(text, ",") {
		key, value, _ := strings.Cut(strings.TrimSpace(change), "=")
		changes[key] = value
	}
}
