// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package mqadmin

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/admin/change"
	"github.com/goddard-mq/goddard/internal/admin/clusteradmin"
	"github.com/goddard-mq/goddard/internal/admin/groupadmin"
	"github.com/goddard-mq/goddard/internal/admin/safety"
	"github.com/goddard-mq/goddard/internal/admin/topicadmin"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// repeat calls f once, or with -i again and again until it fails or the user interrupts it.
func (c *call) repeat(f func() error) error {
	seconds, err := c.number("i", 0)
	if err != nil {
		return err
	}
	for {
		if err := f(); err != nil || seconds <= 0 {
			return err
		}
		select {
		case <-time.After(time.Duration(seconds) * time.Second):
		case <-c.ctx.Done():
			return nil
		}
	}
}

// clusterList fails only if no name server responds, as RocketMQ's tool does. It is the usual health check of a name
// server, which must pass before the brokers start, and also if their addresses are for other networks.
func clusterList(c *call) error {
	return c.repeat(func() error {
		if _, err := c.admin.Clusters(c.ctx); err != nil {
			return err
		}
		infos, err := clusteradmin.NodeInfos(c.ctx, c.admin, c.cluster())
		if err != nil {
			c.admin.Notice("%v", withCode(err))
		}
		if c.has("m") {
			c.printf("%-16s  %-32s %14s %14s %14s %14s\n", "#Cluster Name", "#Broker Name", "#InTotalYest", "#OutTotalYest", "#InTotalToday", "#OutTotalToday")
			for i := range infos {
				n := &infos[i]
				day := func(kind, from, to string) int64 {
					return int64(n.Number("msg"+kind+"Total"+to) - n.Number("msg"+kind+"Total"+from))
				}
				c.printf("%-16s  %-32s %14d %14d %14d %14d\n", n.Cluster, n.Name, day("Put", "YesterdayMorning", "TodayMorning"),
					day("Get", "YesterdayMorning", "TodayMorning"), day("Put", "TodayMorning", "TodayNow"), day("Get", "TodayMorning", "TodayNow"))
			}
			return nil
		}
		const row = "%-22s  %-22s  %-4v  %-22s %-16s  %16s  %30s  %-22s  %11s  %-12s  %-8s  %10s\n"
		c.printf("%-22s  %-22s  %-4s  %-22s %-16s  %16s  %30s  %-22s  %-11s  %-12s  %-8s  %-10s\n", "#Cluster Name", "#Broker Name", "#BID", "#Addr", "#Version",
			"#InTPS(LOAD)", "#OutTPS(LOAD)", "#Timer(Progress)", "#PCWait(ms)", "#Hour", "#SPACE", "#ACTIVATED")
		for i := range infos {
			n := &infos[i]
			t := n.Table
			hours := 0.0
			if oldest := n.Number("earliestMessageTimeStamp"); oldest > 0 {
				hours = time.Since(time.UnixMilli(int64(oldest))).Hours()
			}
			c.printf(row, n.Cluster, n.Name, n.ID, n.Addr, t["brokerVersionDesc"],
				fmt.Sprintf("%9.2f(%s,%sms)", n.Rate("putTps"), t["sendThreadPoolQueueSize"], t["sendThreadPoolQueueHeadWaitTimeMills"]),
				fmt.Sprintf("%9.2f(%s,%sms|%s,%sms)", n.Rate("getTransferredTps"), t["pullThreadPoolQueueSize"], t["pullThreadPoolQueueHeadWaitTimeMills"],
					t["ackThreadPoolQueueSize"], t["ackThreadPoolQueueHeadWaitTimeMills"]),
				fmt.Sprintf("%s-%s(%.1fw, %.1f, %.1f)", t["timerReadBehind"], t["timerOffsetBehind"], n.Number("timerCongestNum")/10_000,
					n.Number("timerEnqueueTps"), n.Number("timerDequeueTps")),
				t["pageCacheLockTimeMills"], fmt.Sprintf("%.2f", hours), fmt.Sprintf("%.4f", n.Number("commitLogDiskRatio")), t["brokerActive"])
		}
		return nil
	})
}

func brokerStatus(c *call) error {
	t, err := c.target()
	if err != nil {
		return err
	}
	infos, err := clusteradmin.NodeInfos(c.ctx, c.admin, t)
	for _, n := range infos {
		for _, key := range slices.Sorted(maps.Keys(n.Table)) {
			if t.Broker == "" {
				c.printf("%-24s %-32s: %s\n", n.Addr, key, n.Table[key])
			} else {
				c.printf("%-32s: %s\n", key, n.Table[key])
			}
		}
	}
	return err
}

func haStatus(c *call) error {
	t, err := c.target()
	if err != nil {
		return err
	}
	return c.repeat(func() error {
		states, err := clusteradmin.Replications(c.ctx, c.admin, t)
		for _, s := range states {
			if !s.Master {
				c.printf("\n#MasterAddr\t%s\n#CommitLogMaxOffset\t%d\n#TransferSpeed(KB/s)\t%.2f\n#LastReadTime\t%s\n#LastWriteTime\t%s\n#MasterFlushOffset\t%d\n",
					s.Client.MasterAddr, s.Client.LogEnd, float64(s.Client.Rate)/1024, millisText(s.Client.LastRead), millisText(s.Client.LastWrite), s.Client.MasterFlushed)
				continue
			}
			c.printf("\n#MasterAddr\t%s\n#MasterCommitLogMaxOffset\t%d\n#SlaveNum\t%d\n#InSyncSlaveNum\t%d\n", s.Addr, s.MasterLogEnd, len(s.Connections), s.InSyncSlaves)
			c.printf("%-32s  %-16s %16s %16s %16s %16s\n", "#SlaveAddr", "#SlaveAckOffset", "#Diff", "#TransferSpeed(KB/s)", "#Status", "#TransferFromWhere")
			for _, f := range s.Connections {
				state := "Fall Behind"
				if f.InSync {
					state = "OK"
				}
				c.printf("%-32s  %-16d %16d %16.2f %16s %16d\n", f.Addr, f.Reported, f.Behind, float64(f.Rate)/1024, state, f.Sent)
			}
		}
		return err
	})
}

func (c *call) printSettings(title string, values map[string]string) {
	c.printf("============%s============\n", title)
	for _, key := range slices.Sorted(maps.Keys(values)) {
		c.printf("%-50s=  %s\n", key, values[key])
	}
	c.printf("\n")
}

func getBrokerConfig(c *call) error {
	t, err := c.target()
	if err != nil {
		return err
	}
	nodes, err := c.admin.Nodes(c.ctx, t)
	if err != nil {
		return err
	}
	all, err := c.admin.BrokerSettings(c.ctx, t)
	for _, s := range all {
		title := s.Addr
		switch {
		case t.Broker != "":
		case slices.ContainsFunc(nodes, func(n admin.Node) bool { return n.Addr == s.Addr && n.ID == protocol.MasterID }):
			title = "Master: " + s.Addr
		default:
			title = "Slave: " + s.Addr
		}
		c.printSettings(title, s.Values)
	}
	return err
}

func getNamesrvConfig(c *call) error {
	all, err := c.admin.NameServerSettings(c.ctx)
	for _, s := range all {
		c.printSettings(s.Addr, s.Values)
	}
	return err
}

func updateBrokerConfig(c *call) error {
	t, err := c.target()
	if err != nil {
		return err
	}
	set := &change.SetSettings{Values: map[string]string{c.values["k"]: c.values["v"]}, OnlyMasters: !c.has("a")}
	plan, err := change.Make(c.ctx, c.admin, t, set, change.Unasked)
	if err != nil {
		return err
	}
	if err := plan.Warnings.Refusal(); err != nil {
		return fmt.Errorf("%w. To make it anyway, run 'goddard config set %s=%s --force'", err, c.values["k"], c.values["v"])
	}
	plan.Costs().AfterChange().Without(safety.Outage).Notify(c.admin) // Test containers change the address on purpose.
	_, err = plan.Apply(c.ctx)
	for _, changed := range set.Changed {
		c.printf("update broker config success, %s\n", changed.Addr)
	}
	return err
}

func updateNamesrvConfig(c *call) error {
	key, value := c.values["k"], c.values["v"]
	changes, err := clusteradmin.SetNameServerSettings(c.ctx, c.admin, map[string]string{key: value})
	var addrs []string
	for _, change := range changes {
		addrs = append(addrs, change.Addr)
	}
	if len(addrs) > 0 {
		c.printf("update name server config success!%s\n%s : %s\n", addrs, key, value)
	}
	return err
}

func updateKvConfig(c *call) error {
	if err := c.admin.SetKeyValue(c.ctx, c.values["s"], c.values["k"], c.values["v"]); err != nil {
		return err
	}
	c.printf("create or update kv config to namespace success.\n")
	return nil
}

func deleteKvConfig(c *call) error {
	if err := c.admin.DeleteKeyValue(c.ctx, c.values["s"], c.values["k"]); err != nil {
		return err
	}
	c.printf("delete kv config from namespace success.\n")
	return nil
}

func wipeWritePerm(c *call) error { return c.writePerm("wipe", false) }
func addWritePerm(c *call) error  { return c.writePerm("add", true) }

func (c *call) writePerm(verb string, writable bool) error {
	done, err := clusteradmin.SetWritePerm(c.ctx, c.admin, c.values["b"], writable)
	for _, d := range done {
		c.printf("%s write perm of broker[%s] in name server[%s] OK, %d\n", verb, c.values["b"], d.NameServer, d.Topics)
	}
	return err
}

func cleanExpiredCQ(c *call) error         { return c.clean(clusteradmin.CleanExpiredQueues) }
func cleanUnusedTopic(c *call) error       { return c.clean(clusteradmin.CleanUnusedTopics) }
func deleteExpiredCommitLog(c *call) error { return c.clean(clusteradmin.CleanExpiredLog) }

// clean runs a task at the selected brokers; without -b and -c at all brokers of all clusters.
func (c *call) clean(task clusteradmin.Cleaning) error {
	targets := []admin.Target{{Broker: c.get("b", ""), Cluster: c.get("c", "")}}
	if targets[0] == (admin.Target{}) {
		clusters, err := clusteradmin.ClusterNames(c.ctx, c.admin)
		if err != nil {
			return err
		}
		targets = nil
		for _, name := range clusters {
			targets = append(targets, admin.Target{Cluster: name})
		}
	}
	var errs []error
	for _, t := range targets {
		_, err := clusteradmin.Clean(c.ctx, c.admin, t, task)
		errs = append(errs, err)
	}
	if err := errors.Join(errs...); err != nil {
		c.printf("false\n")
		return err
	}
	c.printf("success\n")
	return nil
}

func statsAll(c *call) error {
	topics, err := topicadmin.Topics(c.ctx, c.admin)
	if err != nil {
		return err
	}
	c.printf("%-64s  %-64s %12s %11s %11s %14s %14s\n", "#Topic", "#Consumer Group", "#Accumulation", "#InTPS", "#OutTPS", "#InMsg24Hour", "#OutMsg24Hour")
	if only := c.get("t", ""); only != "" {
		if !slices.Contains(topics, only) {
			return c.unlessNoBrokers(&admin.MissingError{What: "topic", Name: only, Err: admin.ErrNoTopic})
		}
		topics = []string{only}
	}
	for _, topic := range topics {
		if protocol.IsRetryTopic(topic) || protocol.IsDeadLetterTopic(topic) {
			continue
		}
		if err := c.statsOf(topic); err != nil && !c.skipped(err) && !errors.Is(err, admin.ErrNoTopic) {
			return err
		}
	}
	return nil
}

func (c *call) statsOf(topic string) error {
	in, err := clusteradmin.ReadTraffic(c.ctx, c.admin, topic, clusteradmin.CounterTopicIn, topic)
	if c.partial(err) != nil {
		return err
	}
	groups, err := topicadmin.VisibleTopicGroups(c.ctx, c.admin, admin.Target{}, topic)
	if c.partial(err) != nil {
		return err
	}
	if len(groups) == 0 && (!c.has("a") || in.Day > 0) {
		c.printf("%-64s  %-64s %12d %11.2f %11s %14d %14s\n", topic, "", 0, in.Rate, "", in.Day, "NO_CONSUMER")
	}
	for _, group := range groups {
		out, err := clusteradmin.ReadTraffic(c.ctx, c.admin, topic, clusteradmin.CounterGroupOut, topic+"@"+group)
		if c.partial(err) != nil {
			return err
		}
		if c.has("a") && in.Day == 0 && out.Day == 0 {
			continue
		}
		stats, err := groupadmin.ConsumeStats(c.ctx, c.admin, admin.AllClusters.Around(topic), group, topic)
		if c.partial(err) != nil {
			return err
		}
		behind := int64(0)
		for _, p := range stats.OffsetTable {
			behind += p.Lag()
		}
		c.printf("%-64s  %-64s %12d %11.2f %11.2f %14d %14d\n", topic, group, max(behind, 0), in.Rate, out.Rate, in.Day, out.Day)
	}
	return nil
}
