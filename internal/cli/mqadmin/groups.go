// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package mqadmin

import (
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/admin/change"
	"github.com/goddard-mq/goddard/internal/admin/groupadmin"
	"github.com/goddard-mq/goddard/internal/admin/safety"
	"github.com/goddard-mq/goddard/internal/cli/render"
	"github.com/goddard-mq/goddard/internal/text/dirname"
	"github.com/goddard-mq/goddard/internal/text/textvalue"
	"github.com/goddard-mq/goddard/internal/wire/javajson"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// millisText formats a time in ms, "" for none: 2026-11-30 11:11:13,066.
func millisText(ms int64) string {
	if ms <= 0 {
		return ""
	}
	return time.UnixMilli(ms).Format("2006-01-02 15:04:05,000")
}

// secondsText formats a time in ms without the milliseconds, "N/A" for none.
func secondsText(ms int64) string {
	if ms <= 0 {
		return "N/A"
	}
	return time.UnixMilli(ms).Format(time.DateTime)
}

// groupOptions has the option of updateSubGroup for each setting that safety.GroupsReplaced compares.
var groupOptions = map[string]string{
	"consumeEnable":                  "s",
	"consumeBroadcastEnable":         "d",
	"notifyConsumerIdsChangedEnable": "a",
	"retryQueueNums":                 "q",
	"retryMaxTimes":                  "r",
	"groupRetryPolicy":               "p",
}

func updateSubGroup(c *call) error {
	t, err := c.target()
	if err != nil {
		return err
	}
	cfg := protocol.NewSubscriptionGroupConfig(c.values["g"])
	cfg.ConsumeEnable = c.isTrue("s", true)
	cfg.ConsumeFromMinEnable = c.isTrue("m", false)
	cfg.ConsumeBroadcastEnable = c.isTrue("d", false)
	cfg.ConsumeMessageOrderly = c.isTrue("o", false)
	cfg.NotifyConsumerIDsChangedEnable = c.isTrue("a", true)
	if err := c.numbers(map[string]*int32{"q": &cfg.RetryQueueNums, "r": &cfg.RetryMaxTimes}); err != nil {
		return err
	}
	if cfg.BrokerID, err = c.number("i", cfg.BrokerID); err != nil {
		return err
	}
	if cfg.WhichBrokerWhenConsumeSlowly, err = c.number("w", cfg.WhichBrokerWhenConsumeSlowly); err != nil {
		return err
	}
	if text := c.get("p", ""); text != "" {
		cfg.GroupRetryPolicy = new(protocol.GroupRetryPolicy)
		if err := javajson.Unmarshal([]byte(text), cfg.GroupRetryPolicy); err != nil {
			return usageError(fmt.Sprintf("-p %s: %v", text, err))
		}
	}
	addAttributes(cfg.Attributes, c.get("attributes", ""))
	given := func(setting string) bool { return c.get(groupOptions[setting], "") != "" }
	warnings := safety.GroupsReplaced(c.ctx, c.admin, t, given, cfg)
	brokers, err := groupadmin.SetGroup(c.ctx, c.admin, t, cfg)
	if len(brokers) > 0 {
		warnings.Notify(c.admin)
	}
	for _, b := range brokers {
		c.printf("create subscription group to %s success.\n", b.Addr)
	}
	if err != nil {
		return err
	}
	safety.SettingRetryLimit(c.ctx, c.admin, t, cfg).Notify(c.admin)
	var parts []string
	for _, f := range groupFields(cfg) {
		parts = append(parts, f.name+"="+f.value)
	}
	c.printf("SubscriptionGroupConfig{%s}\n", strings.Join(parts, ", "))
	return nil
}

type field struct{ name, value string }

// groupFields returns the settings of a group as Java prints them.
func groupFields(g *protocol.SubscriptionGroupConfig) []field {
	subscriptions := "null"
	if g.SubscriptionDataSet != nil {
		subscriptions = string(javajson.Marshal(g.SubscriptionDataSet, javajson.Bare))
	}
	return []field{
		{"groupName", g.GroupName},
		{"consumeEnable", strconv.FormatBool(g.ConsumeEnable)},
		{"consumeFromMinEnable", strconv.FormatBool(g.ConsumeFromMinEnable)},
		{"consumeBroadcastEnable", strconv.FormatBool(g.ConsumeBroadcastEnable)},
		{"consumeMessageOrderly", strconv.FormatBool(g.ConsumeMessageOrderly)},
		{"retryQueueNums", strconv.Itoa(int(g.RetryQueueNums))},
		{"retryMaxTimes", strconv.Itoa(int(g.RetryMaxTimes))},
		{"groupRetryPolicy", retryPolicyText(g.GroupRetryPolicy)},
		{"brokerId", strconv.FormatInt(g.BrokerID, 10)},
		{"whichBrokerWhenConsumeSlowly", strconv.FormatInt(g.WhichBrokerWhenConsumeSlowly, 10)},
		{"notifyConsumerIdsChangedEnable", strconv.FormatBool(g.NotifyConsumerIDsChangedEnable)},
		{"groupSysFlag", strconv.Itoa(int(g.GroupSysFlag))},
		{"consumeTimeoutMinute", strconv.Itoa(int(g.ConsumeTimeoutMinute))},
		{"subscriptionDataSet", subscriptions},
		{"attributes", mapText(g.Attributes)},
	}
}

func retryPolicyText(p *protocol.GroupRetryPolicy) string {
	if p == nil {
		return "null"
	}
	exponential, customized := "null", "null"
	if e := p.ExponentialRetryPolicy; e != nil {
		exponential = fmt.Sprintf("ExponentialRetryPolicy{initial=%d, max=%d, multiplier=%d}", e.Initial, e.Max, e.Multiplier)
	}
	if n := p.CustomizedRetryPolicy; n != nil {
		customized = "CustomizedRetryPolicy{next=" + strings.ReplaceAll(fmt.Sprint(n.Next), " ", ", ") + "}"
	}
	return fmt.Sprintf("GroupRetryPolicy{type=%s, exponentialRetryPolicy=%s, customizedRetryPolicy=%s}", p.Type, exponential, customized)
}

func deleteSubGroup(c *call) error {
	t, err := c.target()
	if err != nil {
		return err
	}
	brokers, err := c.apply(t, &change.DeleteGroup{Group: c.values["g"], Offsets: c.isTrue("r", false)})
	for _, b := range brokers {
		if t.Cluster == "" {
			c.printf("delete subscription group [%s] from broker [%s] success.\n", c.values["g"], b.Addr)
		} else {
			c.printf("delete subscription group [%s] from broker [%s] in cluster [%s] success.\n", c.values["g"], b.Addr, b.Cluster)
		}
	}
	return err
}

func getConsumerConfig(c *call) error {
	masters, err := c.admin.Masters(c.ctx, admin.AllClusters)
	if err != nil {
		return c.unlessNoBrokers(err)
	}
	configs, err := groupadmin.Group(c.ctx, c.admin, admin.AllClusters, c.values["g"])
	if c.partial(err) != nil {
		return err
	}
	for _, b := range masters {
		cfg := configs[b.Name]
		if cfg == nil {
			continue
		}
		line := strings.Repeat("=", 29)
		c.printf("%s%s:%s%s\n", line, b.Cluster, b.Name, line)
		for _, f := range groupFields(cfg) {
			if f.name == "subscriptionDataSet" && f.value == "null" {
				f.value = ""
			}
			c.printf("%-40s=  %s\n", f.name, f.value)
		}
	}
	return nil
}

func consumerProgress(c *call) error {
	if c.has("g") {
		return c.progressOfGroup(c.values["g"])
	}
	c.printf("%-64s  %-6s  %-24s %-5s  %-14s  %-7s  %s\n", "#Group", "#Count", "#Version", "#Type", "#Model", "#TPS", "#Diff Total")
	t := c.cluster()
	groups, err := groupadmin.Groups(c.ctx, c.admin, t)
	if c.partial(err) != nil {
		return c.unlessNoBrokers(err)
	}
	for _, group := range slices.Sorted(maps.Keys(groups)) {
		if protocol.IsPredefinedGroup(group) || strings.HasPrefix(group, protocol.SystemGroupPrefix) {
			continue
		}
		t := c.clusterWith(t, groups[group])
		stats, err := groupadmin.ConsumeStats(c.ctx, c.admin, t, group, "")
		if c.partial(err) != nil {
			return err
		}
		members, err := groupadmin.ReadMembers(c.ctx, c.admin, t, group)
		if c.partial(err) != nil {
			return err
		}
		behind := int64(0)
		for _, p := range stats.OffsetTable {
			behind += p.Lag()
		}
		version, kind, model := "OFFLINE", "", ""
		if len(members.Clients) > 0 {
			oldest := protocol.HigherVersion
			for _, m := range members.Clients {
				oldest = min(oldest, m.Version)
			}
			version, kind, model = protocol.VersionName(oldest), "PUSH", string(members.Model)
			if members.Type == protocol.ConsumeActively {
				kind, model = "PULL", ""
			}
		}
		c.printf("%-64s  %-6d  %-24s %-5s  %-14s  %-7d  %d\n", group, len(members.Clients), version, kind, model, int(stats.ConsumeTps), behind)
	}
	return nil
}

func (c *call) progressOfGroup(group string) error {
	topic := c.get("t", "")
	t, err := c.findGroup(c.cluster(), group, topic)
	if err != nil {
		return err
	}
	stats, err := groupadmin.ConsumeStats(c.ctx, c.admin, t, group, topic)
	if c.partial(err) != nil {
		return err
	}
	holders := map[protocol.MessageQueue]string{}
	column := func(string) string { return "" }
	if c.isTrue("s", false) {
		column = func(text string) string { return fmt.Sprintf("%-20s ", text) }
		members, err := groupadmin.ReadMembers(c.ctx, c.admin, t, group)
		if c.partial(err) != nil {
			return err
		}
		for _, m := range groupadmin.Consumers(c.ctx, c.admin, members, group, false) {
			if m.Info != nil {
				for q := range m.Info.MQTable {
					holders[q], _, _ = strings.Cut(m.ClientID, "@")
				}
			}
		}
	}
	c.printf("%-64s  %-32s  %-4s  %-20s  %-20s  %s%-20s %-20s%s\n",
		"#Topic", "#Broker Name", "#QID", "#Broker Offset", "#Consumer Offset", column("#Client IP"), "#Diff", "#Inflight", "#LastTime")
	behind, inFlight := int64(0), int64(0)
	for _, q := range slices.SortedFunc(maps.Keys(stats.OffsetTable), protocol.MessageQueue.Compare) {
		p := stats.OffsetTable[q]
		holder := holders[q]
		if holder == "" {
			holder = "N/A"
		}
		pulled := p.InFlight()
		c.printf("%-64s  %-32s  %-4d  %-20d  %-20d  %s%-20d %-20d %s\n", q.Topic, q.BrokerName, q.QueueID, p.BrokerOffset, p.ConsumerOffset, column(holder),
			p.Lag(), pulled, secondsText(p.LastTimestamp))
		behind, inFlight = behind+p.Lag(), inFlight+pulled
	}
	c.printf("\nConsume TPS: %.2f\nConsume Diff Total: %d\nConsume Inflight Total: %d\n", stats.ConsumeTps, behind, inFlight)
	return nil
}

// members returns the members of the group in -g, or the error that RocketMQ's tool shows if there are none.
func (c *call) members() (*groupadmin.Members, error) {
	t, group := admin.AllClusters, c.values["g"]
	if c.has("b") {
		t = admin.Target{Broker: c.values["b"]}
	}
	t, err := c.findGroup(t, group, "")
	if err != nil {
		return nil, err
	}
	members, err := groupadmin.ReadMembers(c.ctx, c.admin, t, group)
	if err = c.partial(err); err == nil && len(members.Clients) == 0 {
		err = protocol.Errorf(protocol.ConsumerNotOnline, "the consumer group[%s] not online", group)
	}
	return members, err
}

func consumerConnection(c *call) error {
	members, err := c.members()
	if err != nil {
		return err
	}
	c.printf("%-36s %-22s %-10s %s\n", "#ClientId", "#ClientAddr", "#Language", "#Version")
	for _, id := range slices.Sorted(maps.Keys(members.Clients)) {
		m := members.Clients[id]
		c.printf("%-36s %-22s %-10s %s\n", id, m.ClientAddr, m.Language, groupadmin.VersionOf(m))
	}
	c.printf("\nBelow is subscription:\n%-20s %s\n", "#Topic", "#SubExpression")
	for _, topic := range slices.Sorted(maps.Keys(members.Subscriptions)) {
		c.printf("%-20s %s\n", topic, members.Subscriptions[topic].SubString)
	}
	c.printf("\nConsumeType: %s\nMessageModel: %s\nConsumeFromWhere: %s\n", members.Type, members.Model, members.From)
	return nil
}

func producerConnection(c *call) error {
	if _, err := c.admin.TopicRoute(c.ctx, c.values["t"]); err != nil {
		return err
	}
	producers, err := groupadmin.Producers(c.ctx, c.admin, admin.AllClusters.Around(c.values["t"]))
	if c.partial(err) != nil {
		return err
	}
	i := 0
	for _, p := range producers {
		if p.Group == c.values["g"] {
			i++
			c.printf("%04d  %-32s %-22s %-8s %s\n", i, p.ClientID, p.ClientAddr, p.Language, protocol.VersionName(p.Version))
		}
	}
	if i == 0 {
		return protocol.Errorf(protocol.SystemError, "the producer group[%s] not exist", c.values["g"])
	}
	return nil
}

func consumerStatus(c *call) error {
	members, err := c.members()
	if err != nil {
		return err
	}
	if id, one := c.values["i"]; one {
		if _, ok := members.Clients[id]; !ok {
			return fmt.Errorf("client %s: %w %s", id, groupadmin.ErrNoMember, c.values["g"])
		}
		maps.DeleteFunc(members.Clients, func(other string, _ protocol.Connection) bool { return other != id })
		m := groupadmin.Consumers(c.ctx, c.admin, members, c.values["g"], c.has("s"))[0]
		if m.Err == nil {
			c.printf("%s", infoText(c.out, m.Info))
		}
		return m.Err
	}
	c.printf("%-10s %-40s %-20s %s\n", "#Index", "#ClientId", "#Version", "#ConsumerRunningInfoFile")
	folder := strconv.FormatInt(time.Now().UnixMilli(), 10)
	if err := os.Mkdir(folder, 0o755); err != nil {
		return err
	}
	var errs []error
	consumers := groupadmin.Consumers(c.ctx, c.admin, members, c.values["g"], c.has("s"))
	files := dirname.NewTable(dirname.OS, folder)
	for i, m := range consumers {
		if m.Err != nil {
			errs = append(errs, m.Err)
			continue
		}
		file, err := files.Path(fileName(m.ClientID))
		if err == nil {
			err = os.MkdirAll(filepath.Dir(file), 0o755)
		}
		if err != nil {
			return err
		}
		if err := os.WriteFile(file, []byte(infoText(render.Verbatim(io.Discard), m.Info)), 0o644); err != nil {
			return err
		}
		c.printf("%-10d %-40s %-20s %s\n", i+1, m.ClientID, protocol.VersionName(m.Version), file)
	}
	if len(errs) < len(consumers) {
		c.printf("%s", groupVerdict(consumers))
	}
	return errors.Join(errs...)
}

// groupVerdict reports whether the members have the same subscriptions, and whether each queue has one member.
func groupVerdict(consumers []groupadmin.Consumer) render.Lines {
	var first map[string]string
	holders := map[protocol.MessageQueue]int{}
	for _, m := range consumers {
		if m.Info == nil {
			continue
		}
		subscriptions := map[string]string{}
		for _, s := range m.Info.SubscriptionSet {
			subscriptions[s.Topic] = s.SubString
		}
		if first == nil {
			first = subscriptions
		}
		if !maps.Equal(first, subscriptions) {
			return "\n\nWARN: Different subscription in the same group of consumer!!!"
		}
		for q := range m.Info.MQTable {
			holders[q]++
		}
	}
	result := render.Lines("OK")
	for _, n := range holders {
		if n > 1 {
			result = "Failed"
		}
	}
	return "\n\nSame subscription in the same group of consumer\n\nRebalance " + result + "\n"
}

func resetOffsetByTime(c *call) error {
	at, err := parseTime(c.values["s"], textvalue.Clock.Time)
	if err != nil {
		return err
	}
	to := groupadmin.Position{At: at, Latest: at.UnixMilli() < 0 && strings.HasPrefix(c.values["s"], "-")}
	var queue *groupadmin.QueueRef
	t := c.cluster()
	if c.has("q") {
		if !c.has("b") {
			return usageError("-q needs -b, the address of the broker")
		}
		id := int32(0)
		if err := c.numbers(map[string]*int32{"q": &id}); err != nil {
			return err
		}
		masters, err := c.admin.Masters(c.ctx, admin.Target{Broker: c.values["b"]})
		if err != nil {
			return err
		}
		queue = &groupadmin.QueueRef{Broker: masters[0].Name, ID: id}
		if c.has("o") {
			offset, err := c.number("o", 0)
			if err != nil {
				return err
			}
			to = groupadmin.Position{Offset: &offset}
		}
	}
	which := fmt.Sprintf("force[%t]", c.isTrue("f", true))
	if queue != nil {
		which = fmt.Sprintf("queueId[%d], broker[%s]", queue.ID, c.values["b"])
	}
	c.printf("start reset consumer offset by specified, group[%s], topic[%s], %s, timestamp(string)[%s], timestamp(long)[%d]\n",
		c.values["g"], c.values["t"], which, c.values["s"], at.UnixMilli())
	return c.reset(t, queue, to)
}

func skipAccumulatedMessage(c *call) error {
	return c.reset(c.cluster(), nil, groupadmin.Position{Latest: true})
}

func (c *call) reset(t admin.Target, queue *groupadmin.QueueRef, to groupadmin.Position) error {
	plan, err := groupadmin.PlanReset(c.ctx, c.admin, t, c.values["g"], c.values["t"], queue, to)
	if err != nil {
		return err
	}
	groupadmin.NoteNewTopic(c.ctx, c.admin, t, plan, c.values["t"])
	if _, err := groupadmin.SetOffsets(c.ctx, c.admin, plan); err != nil {
		return err
	}
	if to.Latest {
		groupadmin.NoteRemainingRetries(c.ctx, c.admin, t, plan, c.values["t"])
	}
	if queue != nil {
		c.printf("reset consumer offset to %d\n", plan.Changes[0].To)
		return nil
	}
	c.printf("%-40s  %-40s  %-40s\n", "#brokerName", "#queueId", "#offset")
	for _, change := range plan.Changes {
		c.printf("%-40s  %-40d  %-40d\n", change.Broker.Name, change.QueueID, change.To)
	}
	return nil
}

func cloneGroupOffset(c *call) error {
	plan, err := groupadmin.PlanClone(c.ctx, c.admin, admin.AllClusters, c.values["s"], c.values["d"], c.values["t"])
	if err != nil {
		return err
	}
	if _, err := groupadmin.SetOffsets(c.ctx, c.admin, plan); err != nil {
		return err
	}
	c.printf("clone group offset success. srcGroup[%s], destGroup=[%s], topic[%s]", c.values["s"], c.values["d"], c.values["t"])
	return nil
}
