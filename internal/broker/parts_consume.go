// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// This file creates the parts of the family consume, except POP (see parts_pop.go).

package broker

import (
	"context"
	"errors"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/goddard-mq/goddard/internal/broker/brokerconfig"
	"github.com/goddard-mq/goddard/internal/broker/consume"
	"github.com/goddard-mq/goddard/internal/broker/consume/broadcast"
	"github.com/goddard-mq/goddard/internal/broker/consume/canary"
	"github.com/goddard-mq/goddard/internal/broker/consume/coordinate"
	"github.com/goddard-mq/goddard/internal/broker/consume/firstgroup"
	"github.com/goddard-mq/goddard/internal/broker/consume/growth"
	"github.com/goddard-mq/goddard/internal/broker/consume/inorder"
	"github.com/goddard-mq/goddard/internal/broker/consume/lite"
	"github.com/goddard-mq/goddard/internal/broker/consume/newqueue"
	"github.com/goddard-mq/goddard/internal/broker/consume/pacing"
	"github.com/goddard-mq/goddard/internal/broker/consume/permit"
	"github.com/goddard-mq/goddard/internal/broker/consume/queueread"
	"github.com/goddard-mq/goddard/internal/broker/consume/readers"
	"github.com/goddard-mq/goddard/internal/broker/consume/rollout"
	"github.com/goddard-mq/goddard/internal/broker/consume/rollout/memory"
	"github.com/goddard-mq/goddard/internal/broker/consume/subgroup"
	"github.com/goddard-mq/goddard/internal/broker/state"
	"github.com/goddard-mq/goddard/internal/broker/table/group"
	"github.com/goddard-mq/goddard/internal/broker/table/offset"
	"github.com/goddard-mq/goddard/internal/cluster/dataformat"
	"github.com/goddard-mq/goddard/internal/cluster/metadata"
	"github.com/goddard-mq/goddard/internal/routing/route"
	"github.com/goddard-mq/goddard/internal/wire/attr"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// createBroadcasts creates the service for the members of groups with deliver.to=all.
func (b *Broker) createBroadcasts(_ context.Context, d *Deps) error {
	now := d.Clock.Now
	s := broadcast.New(broadcast.Deps{
		Core:      b.core(),
		Subgroups: b.subgroups,
		Learnt:    b.learnt,
		Now:       func() int64 { return now().UnixMilli() },

		MemberExpiry: func() time.Duration { return b.cfg.Load().Groups.MemberExpiry },
	})
	b.broadcasts = s
	b.state.Add(state.Component{
		Name:    "messages of departed members of deliver.to=all",
		Pending: s.UnreadOfDeparted,
	}, state.Component{
		Name: "members of broadcasting groups",
		Lead: s.Lead,
		Run:  s.Run,
		RemoveGroup: func(name string, _ bool) {
			if protocol.IsMemberGroup(name) {
				b.pop.RemoveMember(name)
			} else {
				s.GroupRemoved(name)
			}
		},
	})
	return nil
}

// hasProgress reports whether a name is that of a consumer group or of a deleted lane that still returns messages, or
// the internal name of a member. It does not block.
func (b *Broker) hasProgress(name string) bool {
	if protocol.IsMemberGroup(name) {
		return b.broadcasts != nil && b.broadcasts.Label(name) != ""
	}
	return b.groups.Exists(name) || (b.canary != nil && b.canary.Divider().IsLane(name))
}

// createInOrder creates the part that remembers which groups read in order.
func (b *Broker) createInOrder(context.Context, *Deps) error {
	b.inOrder = inorder.New(inorder.Deps{
		Core:   b.core(),
		Learnt: b.learnt,
		Locks:  b.locks,
	})
	b.state.Add(state.Component{Name: "groups that read in order", Lead: b.inOrder.Lead, Run: b.inOrder.Run})
	return nil
}

// openCanary opens the service for consumer lanes.
func (b *Broker) openCanary(context.Context, *Deps) error {
	b.canary = canary.Open(canary.Deps{
		Core:          b.core(),
		Subgroups:     b.subgroups,
		InOrder:       b.inOrder,
		Retries:       b.retries,
		Delay:         b.delay,
		Timers:        b.timers,
		Compile:       b.expressions.Compile,
		StoreHost:     b.storeHost,
		PropertyLimit: func() int { return b.cfg.Load().Store.PropertyLimit() },
		Returned:      func(messages int) { b.metrics.LaneReturns.Add(float64(messages)) },
	})
	return nil
}

// createGrowth creates the part that keeps the order of a topic that gets more queues.
func (b *Broker) createGrowth(context.Context, *Deps) error {
	b.growth = growth.New(growth.Deps{
		Logger:     b.log,
		Store:      b.store,
		Topics:     b.topics,
		Offsets:    b.offsets,
		Members:    b.members,
		InOrder:    b.inOrder,
		Prepare:    b.canary.PrepareGrowth,
		Redirector: b.redirector,
		Broker:     b.cfg.Load().Identity.Name,
		Route: func(ctx context.Context, topic string) (*protocol.TopicRouteData, error) {
			b.registrar.Wait(ctx)
			return b.fetchRoute(ctx, topic)
		},
		Ready: func() error {
			if b.mirrors() {
				return errors.New("the source of the mirror advances the growth")
			}
			if refusal := b.state.Term().Refusal(); refusal != nil {
				return refusal
			}
			return b.requireFinished(dataformat.V10)
		},
	})
	b.state.Add(state.Component{Name: "growths of ordered topics", Run: b.growth.Run})
	return nil
}

// allowGrowth returns an error if a topic cannot grow before an upgrade is finished. It may block.
func (b *Broker) allowGrowth(topic string) error {
	if b.canary.DividesByQueue(topic) {
		return b.requireFinished(dataformat.V11)
	}
	return b.requireFinished(dataformat.V10)
}

// fetchRoute returns the route of a topic, or nil if the broker has no name server.
func (b *Broker) fetchRoute(ctx context.Context, topic string) (*protocol.TopicRouteData, error) {
	if len(b.cfg.Load().Names.Addrs) == 0 {
		return nil, nil
	}
	return route.Fetch(ctx, b.nameServers, topic)
}

// createPermits creates the rules that decide what pulls and pops may get.
func (b *Broker) createPermits(_ context.Context, d *Deps) error {
	filters := memory.Open(b.mapDeps(d))
	rollouts := rollout.New(rollout.Deps{
		Logger:  b.log,
		Groups:  b.groups,
		Members: b.members,
		Timeout: func() time.Duration { return b.cfg.Load().Filter.RolloutTimeout },
		Leads:   b.state.Leads,
		Filter:  b.newReadFilters().ForStore,
		Memory:  filters,

		Topics:        b.topics,
		Store:         b.store,
		StoreHost:     b.storeHost,
		PropertyLimit: func() int { return b.cfg.Load().Store.PropertyLimit() },
		DeadLetter:    b.metrics.DeadLetters.Inc,
	})
	b.state.Add(filters.Component(rollouts))
	b.permits = &permit.Rules{
		Store:    b.store,
		Rates:    b.rates,
		Divider:  b.canary.Divider(),
		Rollouts: rollouts,
		Growth:   b.growth,
		InOrder:  b.inOrder,
	}
	return nil
}

// reservedForLane reports whether a group must not be auto-created, because its name belongs to a lane. That can be a
// deleted lane, or a lane that the cluster has defined and this broker does not have yet. As an ordinary group, it would
// get all messages.
func (b *Broker) reservedForLane(name string) bool {
	if entry, defined := b.sharing.Store.Get(metadata.Groups, name); defined && canary.DefinesLane(entry) {
		return true
	}
	return b.canary != nil && b.canary.Reserved(name)
}

// createLite creates the service for lite topics.
func (b *Broker) createLite(context.Context, *Deps) error {
	lmq := b.cfg.Load().Store.LMQ
	s := lite.New(lite.Deps{
		Logger: b.log, Topics: b.topics, Groups: b.groups, Offsets: b.offsets, Store: b.store, Enabled: lmq.Enable && lmq.Dispatch,
		Pop: b.popHere, Leads: b.role.Leads, Remove: b.state.RemoveTopics, Limit: b.shares.Part.Table,
		Term:      b.state.Term(),
		Positions: b.offsets.LightPositions,
		Progress:  func(group, queue string) lite.Progress { return b.view.LiteProgress(group, queue) },
	})
	b.Pop().OnAvailable(s.Available)
	b.offsets.OnLiteChange(s.Progressed)
	b.lite = s
	b.state.Add(state.Component{Name: "lite topics", Arrived: s.Arrived, Expired: s.Expired, QueuesRemoved: s.QueuesRemoved, RemoveGroup: s.RemoveGroup})
	return nil
}

// groupReplaced makes the members of a consumer group rebalance their queues if the list of paused members has changed.
// It is called with the old and the new settings of a group. For a new group, the old settings are nil. It does not
// block.
func (b *Broker) groupReplaced(before, after *group.Config) {
	if paused := after.PausedMembers(); !slices.Equal(before.PausedMembers(), paused) {
		b.log.Info("the paused members of a consumer group have changed", "group", after.GroupName, "paused", paused)
		b.members.Notify(after.GroupName)
	}
}

// memberOn returns the client id of the member of a group that has sent heartbeats on a connection, or "".
func (b *Broker) memberOn(conn uint64, group string) string {
	return b.members.Consumers(group).OnConn(conn)
}

func (b *Broker) newReader(pacer consume.Pacer) *consume.Reader {
	if pacer == nil {
		pacer = pacing.New(pacing.ProcessTimes)
	}
	return consume.New(consume.Deps{
		Refusal:      b.stall.refusal.Load,
		Settings:     brokerconfig.Derived(b.cfg, pullSettings),
		Role:         b.role,
		Topics:       b.topics,
		Groups:       b.groups,
		Members:      b.members,
		Offsets:      b.offsets,
		Store:        b.store,
		PendingPulls: b.pendingPulls,
		Pacer:        pacer,
		Filters:      b.newReadFilters(),
		Stats:        b.stats,
		Permits:      b.permits,
		Broadcast:    b.broadcast,
		Divider:      b.canary.Divider(),
		Starts:       b.state,
		NewQueues:    b.newQueues,
	})
}

// newQueueReader returns the reader for requests that name no consumer group.
func (b *Broker) newQueueReader() *queueread.Reader {
	return &queueread.Reader{
		Refusal:      b.stall.refusal.Load,
		Perm:         func() int32 { return b.cfg.Load().Identity.Perm },
		Role:         b.role,
		Topics:       b.topics,
		Store:        b.store,
		PendingPulls: b.pendingPulls,
		Holds:        b.cutover.HoldsRead,
	}
}

// newReadFilters returns the consume.Filters of the broker, which turn the subscriptions of consumers into message
// filters.
func (b *Broker) newReadFilters() *consume.Filters {
	return consume.NewFilters(consume.FilterDeps{
		Settings:    brokerconfig.Derived(b.cfg, pullSettings),
		Registered:  b.filters,
		Expressions: b.expressions,
		Logger:      b.log,
		Fault:       b.metrics.FilterFaults.Inc,
	})
}

func pullSettings(c *Config) consume.Settings {
	return consume.Settings{
		Broker:           c.Identity.Name,
		IP:               c.Identity.IP,
		Perm:             c.Identity.Perm,
		LongPolling:      c.Pull.LongPolling,
		ShortPolling:     c.Pull.ShortPolling,
		LitePull:         c.Pull.LitePull,
		SlaveRead:        c.Pull.SlaveRead,
		InPlace:          !c.Pull.ByHeap,
		RejectPull:       c.Groups.RejectPull,
		Broadcast:        c.Offsets.Broadcast,
		CheckOffsets:     c.Replication.CheckOffsets,
		FilterProperties: c.Filter.Properties,
		FilterRetry:      c.Filter.Retry,
	}
}

// createBroadcastOffsets creates the table that follows the pulls of clients in broadcasting mode.
func (b *Broker) createBroadcastOffsets(context.Context, *Deps) error {
	b.broadcast = offset.NewBroadcast(offset.BroadcastOptions{
		Offsets:    b.offsets,
		Online:     b.isMemberID,
		Queues:     b.store,
		FirstGroup: b.firstGroups.Start,
		Expiry:     func() time.Duration { return b.cfg.Load().Offsets.BroadcastExpiry },
		MaxExpiry:  func() time.Duration { return b.cfg.Load().Offsets.BroadcastMaxExpiry },
	})
	b.state.Add(state.Component{
		Name:        "offsets of broadcasting consumers",
		RemoveTopic: b.broadcast.RemoveTopic,
		RemoveGroup: func(name string, progress bool) {
			if progress {
				b.broadcast.RemoveGroup(name)
			}
		},
	})
	return nil
}

// isMemberID reports whether the client with the given id is a connected member of a consumer group.
func (b *Broker) isMemberID(group, client string) bool {
	c := b.members.Consumers(group)
	if c == nil {
		return false
	}
	_, found := c.Find(client)
	return found
}

// openSubgroups opens the table of the parts of consumer groups that have their own progress.
func (b *Broker) openSubgroups(_ context.Context, d *Deps) (err error) {
	b.subgroups, err = subgroup.Open(subgroup.Deps{
		Core: b.core(),
		FS:   d.FS,
		Root: b.cfg.Load().Store.Root,
	})
	return err
}

// checkGroups returns why the broker refuses new settings of consumer groups, or nil. Each request that creates or
// changes groups calls it before the change is decided. It may block.
func (b *Broker) checkGroups(list ...*group.Config) error {
	if err := b.groups.CheckRetryDelays(list...); err != nil {
		return err
	}
	for _, c := range list {
		if err := b.limits.CheckGroup(c); err != nil {
			return err
		}
		if err := checkAttributeFormats(b.format, c); err != nil {
			return err
		}
		if err := coordinate.CheckSettings(b.members, c); err != nil {
			return err
		}
	}
	return nil
}

// checkAttributeFormats returns an error if the settings of a group set an attribute that needs a higher data format
// than the broker may use. A Java broker would ignore the attribute, and deliver messages to the wrong consumers.
func checkAttributeFormats(format *dataformat.Gate, c *group.Config) error {
	if c == nil {
		return nil
	}
	for _, change := range slices.Sorted(maps.Keys(c.Attributes)) {
		if strings.HasPrefix(change, "-") {
			continue
		}
		key := group.AttributeKey(change)
		if err := format.Require(attr.Group[key].Format); err != nil {
			return protocol.Errorf(protocol.SystemError, "group %.255s cannot have the attribute %s yet: %v",
				c.GroupName, key, err)
		}
	}
	return nil
}

// connectReaders completes the list of readers.
func (b *Broker) connectReaders(context.Context, *Deps) error {
	b.readers.Connect(readers.Parts{
		Subgroups:   b.subgroups,
		Divider:     b.canary.Divider(),
		Broadcasts:  b.broadcasts,
		LiteGroups:  b.lite.Groups,
		LiteBehind:  b.lite.Behind,
		RetryOwners: b.retries.Of,
		Store:       b.store,
	})
	return nil
}

// createFirstGroups creates the rule by which the first group of a topic gets its stored messages.
func (b *Broker) createFirstGroups(context.Context, *Deps) error {
	b.firstGroups = firstgroup.New(firstgroup.Deps{
		Core:    b.core(),
		Learnt:  b.learnt,
		Enabled: func() bool { return b.cfg.Load().Store.Retention.HoldUnread },
	})
	return nil
}

// createStarter creates the part that gives consumer groups their offsets in new queues.
func (b *Broker) createStarter(_ context.Context, d *Deps) error {
	b.newQueues = newqueue.New(newqueue.Deps{
		Core:       b.core(),
		Learnt:     b.learnt,
		Alone:      func() bool { return len(b.cfg.Load().Names.Addrs) == 0 },
		Readers:    b.peers(d).Readers,
		Local:      b.readers,
		Broadcasts: b.broadcasts,
		Adopt: func(topic string, past *protocol.TopicReaders) {
			if past.HadGroup {
				b.firstGroups.NoteHadGroup(topic)
			}
			b.bindings.Adopt(topic, past.Namespaces)
		},
		Define: func(c *group.Config) error {
			if refusal := b.state.Term().Refusal(); refusal != nil {
				return refusal
			}
			return b.newGroupHandler().Define(c)
		},
		Deleted: func(name string) bool {
			e, _ := d.Metadata.Get(metadata.Groups, name)
			return e.Deleted || b.canary.Reserved(name)
		},
	})
	return nil
}

// peers returns the other broker groups of the cluster.
func (b *Broker) peers(d *Deps) newqueue.Peers {
	id := &b.cfg.Load().Identity
	return newqueue.Peers{
		Cluster:     id.Cluster,
		Broker:      id.Name,
		NameServers: b.nameServers,
		Client:      b.client,
		Metadata:    d.Metadata,
	}
}
