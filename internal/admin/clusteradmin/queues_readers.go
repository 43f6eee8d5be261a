// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package clusteradmin

// The step of Expand between making new queues readable and making them writable.

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/admin/groupadmin"
	"github.com/goddard-mq/goddard/internal/admin/topicadmin"
	"github.com/goddard-mq/goddard/internal/sleep"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

const (
	// definitionWait is how long a broker may need to get the settings of groups from other brokers or the controllers.
	definitionWait = 10 * time.Second
	// definitionPause is the time between two checks during that wait.
	definitionPause = 50 * time.Millisecond
)

// readersOf returns the settings of the groups that consume a topic, and of their lanes. It leaves out groups in the
// mode BROADCASTING, in which an offset would be a lag without end.
func readersOf(
	ctx context.Context, a *admin.Conn, cluster admin.Target, topic string,
) (readers []*protocol.SubscriptionGroupConfig, err error) {
	names, err := topicadmin.TopicGroups(ctx, a, cluster, topic)
	if err != nil || len(names) == 0 {
		return nil, err
	}
	all, err := groupadmin.Groups(ctx, a, cluster)
	if err != nil {
		return nil, err
	}
	for _, name := range admin.SortedKeys(all) {
		if !slices.Contains(names, name) && !slices.Contains(names, all[name].LaneOf()) {
			continue
		}
		var settings *protocol.SubscriptionGroupConfig
		for _, broker := range admin.SortedKeys(all[name]) {
			// A new broker may have auto-created the group as an ordinary one.
			if c := all[name][broker]; settings == nil || c.Delivery() != "" {
				settings = c
			}
		}
		// After an error, the group counts: an offset too many does less harm than a missing one.
		members, _ := groupadmin.ReadMembers(ctx, a, cluster, name)
		if members == nil || members.Model != protocol.Broadcasting || startedByBroker(settings) {
			readers = append(readers, settings)
		}
	}
	return readers, nil
}

// startedByBroker reports whether only Goddard has groups of this kind. Its brokers set their offsets in new queues.
func startedByBroker(g *protocol.SubscriptionGroupConfig) bool {
	return g.LaneOf() != "" || g.DeliversToAll()
}

// prepareReaders returns nil when all readers will get their messages from the new queues of a broker.
func prepareReaders(
	ctx context.Context, a *admin.Conn, c topicadmin.QueueChange, readers []*protocol.SubscriptionGroupConfig,
	topic string,
) error {
	for _, g := range readers {
		if startedByBroker(g) && c.From == 0 {
			if err := awaitDefinition(ctx, a, c.Broker, g); err != nil {
				return err
			}
		}
	}
	for _, g := range readers {
		if startedByBroker(g) {
			continue
		}
		if err := startAt(ctx, a, c, g, topic); err != nil {
			return fmt.Errorf("set the offsets of group %s: %w", g.GroupName, err)
		}
	}
	return nil
}

// awaitDefinition waits until a group is a lane or a broadcasting group at a broker, as it is elsewhere.
func awaitDefinition(ctx context.Context, a *admin.Conn, b admin.Broker, g *protocol.SubscriptionGroupConfig) error {
	at := admin.Target{Cluster: b.Cluster, Broker: b.Name}
	starting := func(l groupadmin.LaneAtBroker) bool { return l.State == protocol.LaneStarting }
	for end := time.Now().Add(definitionWait); time.Now().Before(end); {
		configs, err := groupadmin.Group(ctx, a, at, g.GroupName)
		if err != nil && !errors.Is(err, groupadmin.ErrNoGroup) {
			return err
		}
		if configs[b.Name].Delivery() == g.Delivery() {
			checks, err := groupadmin.CheckGroups(ctx, a, at, g.GroupName)
			if err != nil || !slices.ContainsFunc(groupadmin.LanesIn(checks), starting) {
				return err
			}
		}
		if !sleep.For(ctx, definitionPause) {
			return ctx.Err()
		}
	}
	return fmt.Errorf("group %s has %s, but not at %s, where its consumers would get the wrong messages: "+
		"see the log of that broker, give the group the same attributes there, and repeat the command",
		g.GroupName, g.Delivery(), b.Name)
}
