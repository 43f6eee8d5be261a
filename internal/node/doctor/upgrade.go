// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package doctor

// This file finds the steps of the changelog that concern a server of the last release. The steps without which the new
// version does not start are failures of the configuration.

import (
	"context"
	"errors"
	"net/netip"
	"slices"
	"strings"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/admin/clusteradmin"
	"github.com/goddard-mq/goddard/internal/admin/groupadmin"
	"github.com/goddard-mq/goddard/internal/broker/brokerconfig"
	"github.com/goddard-mq/goddard/internal/cluster/dataformat"
	"github.com/goddard-mq/goddard/internal/config"
	"github.com/goddard-mq/goddard/internal/wire/filter"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

const upgradeCheck = "upgrade"

// checkUpgrade checks a running server whose data this version has never served.
func (d *diagnosis) checkUpgrade(ctx context.Context) {
	if implied := d.cfg.TLS.Settings.Implied(); len(implied) > 0 {
		d.add(upgradeCheck, Warning, "give all clients and servers matching certificates first; see docs/operate/tls.md",
			"your TLS settings will also turn on %s", strings.Join(implied, ", "))
	}
	if d.cfg.MetricsNeedLogin() && d.cfg.HTTP+d.cfg.Exporter != "" {
		d.add(upgradeCheck, Warning, "give Prometheus a user with the role viewer, or set GODDARD_PUBLIC_METRICS=true",
			"/metrics will need a login")
	}
	if d.cfg.Kafka != nil {
		d.add(upgradeCheck, Warning, "plan the disk for that, and check these settings of Kafka's clients",
			"new topics of Kafka's clients will keep their records for 7 days, and have no deduplication window\n"+
				"a fetch will wait for fetch.min.bytes, and ListGroups will return only the groups of the server that is asked")
	}
	if d.cfg.Broker != nil {
		d.checkNewDefaults()
		d.checkFixedName()
		if err := d.checkRunningCluster(ctx); err != nil {
			d.add(upgradeCheck, Warning, withAccessKey, "not all versions and filters could be checked: %v", err)
		}
	}
	d.add(upgradeCheck, Warning, "read the beginning of CHANGELOG.md",
		"scripts, applications and dashboards cannot be checked: deletions will need --yes or confirm, "+
			"delays in batches will be refused, and some flags and metrics are gone")
}

// checkNewDefaults names the settings that change because the server has so far run with RocketMQ's defaults.
func (d *diagnosis) checkNewDefaults() {
	if d.hasOwnDefaults() {
		return
	}
	var keys []string
	for _, kv := range config.RocketMQValues {
		if !slices.Contains(d.cfg.Pinned, kv.Key) && !slices.Contains(d.cfg.InFile, kv.Key) {
			keys = append(keys, kv.Key)
		}
	}
	if len(keys) > 0 {
		d.add(upgradeCheck, Warning, "set those whose values you want to keep; see docs/rocketmq/defaults.md",
			"these settings will get Goddard's defaults, unless 'goddard config set' has changed them: %s", strings.Join(keys, ", "))
	}
}

// checkFixedName warns if a new address would keep the server from deleting what it has stored elsewhere.
func (d *diagnosis) checkFixedName() {
	b := d.cfg.Broker
	if b.Tier.URL == "" && b.Backup.URL == "" {
		return
	}
	addr, _, _ := brokerconfig.Advertised(b.Identity) // checkAddress reports an error.
	if numeric, err := netip.ParseAddrPort(addr); err == nil {
		d.add(upgradeCheck, Warning, "if the address can change, give the server a fixed name with --advertise",
			"at another address than %s, the server will delete no tiered objects and no backups", numeric.Addr())
	}
}

// checkRunningCluster asks the brokers for their versions, and for the filters of their consumers.
func (d *diagnosis) checkRunningCluster(ctx context.Context) error {
	a, err := d.connect(true)
	if err != nil {
		return err
	}
	defer func() { _ = a.Close() }()
	target := admin.Target{Cluster: d.cfg.Broker.Identity.Cluster}
	nodes, nodesErr := clusteradmin.NodeInfos(ctx, a, target)
	if len(nodes) == 0 {
		return nodesErr
	}
	for _, n := range nodes {
		if err := dataformat.CheckRelease(int(n.Number(protocol.FormatKey))); err != nil {
			d.add(upgradeCheck, Failure, "see docs/operate/upgrade.md#from-an-older-version", "%s: %v", n.Addr, err)
			break
		}
	}
	groups, groupsErr := groupadmin.GroupsWithLight(ctx, a, target)
	var names []groupadmin.GroupName
	for _, name := range admin.SortedKeys(groups) {
		names = append(names, groupadmin.GroupName(name))
		d.checkLaneFilter(name, groups[name])
	}
	members, membersErr := admin.Each("ask for the members", names, func(g groupadmin.GroupName) (*groupadmin.Members, error) {
		return groupadmin.ReadMembers(ctx, a, target, string(g))
	})
	for i, m := range members {
		if m != nil {
			d.checkFilters(string(names[i]), m.Subscriptions)
		}
	}
	return errors.Join(nodesErr, groupsErr, membersErr)
}

// checkFilters reports the SQL92 filters of a group that this version refuses.
func (d *diagnosis) checkFilters(group string, subscriptions map[string]*protocol.SubscriptionData) {
	for _, topic := range admin.SortedKeys(subscriptions) {
		s := subscriptions[topic]
		if s == nil || s.ExpressionType != protocol.ExpressionSQL92 {
			continue
		}
		if _, err := filter.Compile(s.SubString); err != nil {
			d.add(upgradeCheck, Failure, "correct the filter in the application first",
				"group %s will get no messages of topic %s, because its filter will be refused: %v", group, topic, err)
		}
	}
}

// checkLaneFilter warns of a lane whose filter has a digit, and so may compare a property with an integer.
func (d *diagnosis) checkLaneFilter(lane string, configs groupadmin.GroupConfigs) {
	for _, c := range configs {
		if source := c.Attributes[protocol.AttrLaneFilter]; strings.ContainsAny(source, "0123456789") {
			d.add(upgradeCheck, Warning, "if the property has such values, let the lane and its base catch up first",
				"in the filter %q of lane %s, an integer will also match values with decimals", source, lane)
			return
		}
	}
}
