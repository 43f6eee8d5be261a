// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package clusteradmin

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/admin/groupadmin"
	"github.com/goddard-mq/goddard/internal/admin/topicadmin"
	"github.com/goddard-mq/goddard/internal/routing/topicplace"
	"github.com/goddard-mq/goddard/internal/sleep"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/attr"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Placement returns which servers have which broker groups. It waits for an election of the controllers.
func Placement(ctx context.Context, a *admin.Conn) (p *protocol.Placement, err error) {
	err = whileNoLeader(ctx, a, func() error {
		p, err = placementIn(askLeader(ctx, a, nil, &remoting.Command{Code: protocol.ControllerGetPlacement}))
		return err
	})
	return p, err
}

// ChangePlacement asks the controllers for another placement, and returns it. They move the replicas afterwards.
func ChangePlacement(ctx context.Context, a *admin.Conn, q *protocol.ChangePlacementRequest) (p *protocol.Placement, err error) {
	err = whileNoLeader(ctx, a, func() error {
		p, err = placementIn(askLeader(ctx, a, nil, &remoting.Command{Code: protocol.ControllerChangePlacement, Header: header.Of(q)}))
		return err
	})
	return p, err
}

// RemoveEmptiedServer is RemoveServer for a server that may still run, because its replicas were moved away. It may be the leader.
func RemoveEmptiedServer(ctx context.Context, a *admin.Conn, addr string) error {
	err := whileNoLeader(ctx, a, func() error { return RemoveServer(ctx, a, addr) })
	if err == nil {
		_, _ = Placement(ctx, a) // so that the next command finds a leader
	}
	return err
}

// whileNoLeader repeats a request to the controllers until they have answered it, as long as an election may take.
func whileNoLeader(ctx context.Context, a *admin.Conn, request func() error) error {
	for end := time.Now().Add(admin.ElectionWait); ; {
		err := request()
		refused, answered := errors.AsType[*protocol.Error](err)
		if answered && refused.Code == protocol.ControllerInvalidRequest {
			return errors.New(refused.Remark)
		}
		if err == nil || errors.Is(err, ErrNoController) || time.Now().After(end) ||
			answered && refused.Code != protocol.ControllerNotLeader && refused.Code != protocol.SystemBusy {
			return err
		}
		if !sleep.For(ctx, admin.ElectionWait/30) {
			return ctx.Err()
		}
	}
}

func placementIn(resp *remoting.Command, err error) (*protocol.Placement, error) {
	if err != nil {
		return nil, err
	}
	return admin.Read[protocol.Placement](resp, "the placement")
}

const keysWouldMove = ": its keys would go to other queues"

// Reasons why a topic does not get queues in new groups.
const (
	LeftOrdered  = string(attr.KeysOrdered) + keysWouldMove // likewise for each attr.KeyDependence
	LeftDedup    = "deduplicated: a repeated message could reach another group"
	LeftPriority = "prioritized: priorities hold only within a group"
	LeftNumbered = "numbered: Kafka's clients would see more partitions"
	LeftPartial  = "not on all groups"
	LeftByUser   = "kept by request"
)

// Expansion says which topics get queues in the groups that a rebalance has added.
type Expansion struct {
	Topics []string          // sorted
	Left   map[string]string // the other topics, with the reason

	changes map[string][]topicadmin.QueueChange
}

// PlanExpansion returns the topics that the new groups of a placement lack. Those in keep, which must exist, and in p.Keep stay as they are. New
// groups need not exist yet, but ExpandTopics needs a plan that was made when they had masters.
func PlanExpansion(ctx context.Context, a *admin.Conn, p *protocol.Placement, keep []string) (*Expansion, error) {
	e := &Expansion{Topics: []string{}, Left: map[string]string{}, changes: map[string][]topicadmin.QueueChange{}}
	var old, added []admin.Broker
	for i := range p.Groups {
		if g := &p.Groups[i]; g.New {
			added = append(added, MasterOf(g))
		} else if g.Placed() {
			old = append(old, MasterOf(g))
		}
	}
	if len(added) == 0 {
		return e, nil
	}
	tables, err := ownTopicsAt(ctx, a, slices.Concat(old, added), len(old))
	if err != nil {
		return nil, err
	}
	order, err := topicadmin.OrderEntries(ctx, a)
	if err != nil {
		return nil, err
	}
	templates, holders := map[string]*protocol.TopicConfig{}, map[string]int{}
	for _, table := range tables[:len(old)] {
		for name, cfg := range table {
			if holders[name]++; templates[name] == nil || cfg.WriteQueueNums > templates[name].WriteQueueNums {
				templates[name] = cfg
			}
		}
	}
	for _, table := range tables[:len(old)] {
		for name, cfg := range table {
			// A large cluster has thousands of topics with their usual groups, and whyLeft sends requests.
			hasItsGroups := holders[name] >= topicplace.UsualCount && holders[name] < len(old)
			if e.Left[name] != "" || hasItsGroups {
				continue
			}
			if why, err := whyLeft(ctx, a, cfg, order); err != nil {
				return nil, err
			} else if why != "" {
				e.Left[name] = why
			}
		}
	}
	for _, name := range keep {
		if templates[name] == nil {
			return nil, admin.Invalid("topic %s, which is to be kept, does not exist", name)
		}
	}
	for _, name := range slices.Concat(keep, p.Keep) {
		if templates[name] != nil {
			e.Left[name] = LeftByUser
		}
	}
	for _, name := range admin.SortedKeys(templates) {
		var changes []topicadmin.QueueChange
		for i, b := range added {
			if c, lacks := changeToHave(b, tables[len(old)+i][name], templates[name]); lacks {
				changes = append(changes, c)
			}
		}
		switch {
		case len(changes) == 0:
			delete(e.Left, name)
		case e.Left[name] != "":
		case holders[name] < len(old):
			e.Left[name] = LeftPartial
		default:
			e.Topics, e.changes[name] = append(e.Topics, name), changes
		}
	}
	return e, nil
}

// MasterOf returns the master of a group. It has no address if there is none.
func MasterOf(g *protocol.PlacedGroup) admin.Broker {
	b := admin.Broker{Cluster: g.Cluster, Name: g.Name}
	if master := g.Master(); master != nil {
		b.Addr = master.Addr
	}
	return b
}

// ownTopicsAt returns the topics of applications at each broker. All but the first required ones may lack an address, and then have none.
func ownTopicsAt(ctx context.Context, a *admin.Conn, brokers []admin.Broker, required int) ([]map[string]*protocol.TopicConfig, error) {
	info, err := a.Clusters(ctx)
	if err != nil {
		return nil, err
	}
	return admin.Each("ask for the topics", brokers, func(b admin.Broker) (map[string]*protocol.TopicConfig, error) {
		if b.Addr == "" && slices.Index(brokers, b) >= required {
			return nil, nil
		} else if b.Addr == "" {
			return nil, admin.ErrNoMaster
		}
		req := &remoting.Command{Code: protocol.GetAllTopicConfig}
		all, err := admin.Fetch[protocol.TopicConfigWrapper](ctx, a, b.Addr, req, "the topics")
		if err != nil {
			return nil, err
		}
		own := map[string]*protocol.TopicConfig{}
		for name, cfg := range all.TopicConfigTable {
			if cfg != nil && name != b.Name && !topicadmin.OfSystem(name, info) {
				own[name] = cfg
			}
		}
		return own, nil
	})
}

// whyLeft returns why a topic must keep its queues, or "". order has the entries of ORDER_TOPIC_CONFIG.
func whyLeft(ctx context.Context, a *admin.Conn, cfg *protocol.TopicConfig, order map[string]string) (string, error) {
	if protocol.IsNumbered(cfg.Attributes) {
		return LeftNumbered, nil
	}
	switch why, err := topicadmin.KeyDependence(ctx, a, admin.Target{}, cfg, order); {
	case why != attr.KeysOrdered && protocol.DedupOf(cfg.Attributes).On():
		return LeftDedup, nil
	case why != attr.KeysMayMove:
		return string(why) + keysWouldMove, nil
	case topicadmin.HasPriorities(cfg):
		return LeftPriority, nil
	default:
		return "", err
	}
}

// KeyedTopicsAt returns the topics of a broker that must keep their queues, sorted.
func KeyedTopicsAt(ctx context.Context, a *admin.Conn, b admin.Broker) (keyed []string, err error) {
	tables, err := ownTopicsAt(ctx, a, []admin.Broker{b}, 1)
	if err != nil {
		return nil, err
	}
	order, err := topicadmin.OrderEntries(ctx, a)
	if err != nil {
		return nil, err
	}
	for _, name := range admin.SortedKeys(tables[0]) {
		why, _ := whyLeft(ctx, a, tables[0][name], order) // The other brokers of the topic need not respond.
		if why != "" && why != LeftNumbered && why != LeftPriority {
			keyed = append(keyed, name)
		}
	}
	return keyed, nil
}

// changeToHave returns the change that gives a broker a topic like template. has is the topic there, or nil. An interrupted Expand leaves it
// without the permission to write.
func changeToHave(b admin.Broker, has, template *protocol.TopicConfig) (c topicadmin.QueueChange, lacks bool) {
	if template.WriteQueueNums == 0 || has != nil && (protocol.CanWrite(has.Perm) || !protocol.CanWrite(template.Perm)) {
		return c, false
	}
	c = topicadmin.QueueChange{Broker: b, To: template.WriteQueueNums, Config: template.Clone()}
	if c.Config.WriteQueueNums, c.Config.ReadQueueNums = 0, 0; has != nil {
		c.Config.Attributes = nil
	}
	return c, true
}

// ExpandTopics executes a plan, see Expand. If it fails, make another plan.
func ExpandTopics(ctx context.Context, a *admin.Conn, e *Expansion) error {
	names := make([]groupadmin.TopicName, len(e.Topics))
	for i, name := range e.Topics {
		names[i] = groupadmin.TopicName(name)
	}
	_, err := admin.Change("expand topics", names, func(name groupadmin.TopicName) error {
		_, err := Expand(ctx, a, string(name), e.changes[string(name)])
		return err
	})
	return err
}

// TopicsOnlyAt returns the topics that no other placed group has, and the result of KeyedTopicsAt. It is an error if the group has
// numbered queues.
func TopicsOnlyAt(ctx context.Context, a *admin.Conn, p *protocol.Placement, group string) (only, keyed []string, err error) {
	var masters []admin.Broker
	for i := range p.Groups {
		if g := &p.Groups[i]; g.Name == group {
			masters = slices.Insert(masters, 0, MasterOf(g))
		} else {
			masters = append(masters, MasterOf(g))
		}
	}
	tables, err := ownTopicsAt(ctx, a, masters, 1)
	if err != nil {
		return nil, nil, fmt.Errorf("find the topics of %s: %w", group, err)
	}
	if err := checkNoneNumbered(group, tables[0]); err != nil {
		return nil, nil, err
	}
	if keyed, err = KeyedTopicsAt(ctx, a, masters[0]); err != nil {
		return nil, nil, err
	}
	for _, name := range admin.SortedKeys(tables[0]) {
		if !slices.ContainsFunc(tables[1:], func(table map[string]*protocol.TopicConfig) bool { return table[name] != nil }) {
			only = append(only, name)
		}
	}
	return only, keyed, nil
}

// UnreadAt returns the topics of applications that have messages at a master which are not consumed. Unlike Remaining, it includes topics without a
// consumer group, and consumer groups that have offsets at other brokers only.
func UnreadAt(ctx context.Context, a *admin.Conn, master admin.Broker) (map[string]*NotEmptyError, error) {
	tables, err := ownTopicsAt(ctx, a, []admin.Broker{master}, 1)
	if err != nil {
		return nil, err
	}
	var names []groupadmin.TopicName
	for name := range tables[0] {
		names = append(names, groupadmin.TopicName(name))
	}
	results, err := admin.Each("look for unread messages", names, func(name groupadmin.TopicName) (*NotEmptyError, error) {
		_, err := removable(ctx, a, string(name), []topicadmin.QueueChange{{Broker: master}}, 0)
		if unread, found := errors.AsType[*NotEmptyError](err); found || errors.Is(err, admin.ErrNoTopic) {
			return unread, nil
		}
		return nil, err
	})
	unread := map[string]*NotEmptyError{}
	for i, e := range results {
		if e != nil && len(e.Unread) > 0 {
			unread[string(names[i])] = e
		}
	}
	return unread, err
}

// DropFromOrder removes a group that leaves the cluster from all entries of ORDER_TOPIC_CONFIG. Producers would keep choosing its queues.
func DropFromOrder(ctx context.Context, a *admin.Conn, group string) error {
	entries, err := topicadmin.OrderEntries(ctx, a)
	if err != nil {
		return err
	}
	for topic, text := range entries {
		queues := topicadmin.WriteQueues(protocol.ParseOrderConf(text))
		if _, listed := queues[group]; !listed {
			continue
		}
		if delete(queues, group); len(queues) == 0 {
			err = a.DeleteKeyValue(ctx, protocol.NamespaceOrderTopics, topic)
		} else {
			err = a.SetKeyValue(ctx, protocol.NamespaceOrderTopics, topic, protocol.FormatOrderConf(queues))
		}
		if err != nil {
			return err
		}
	}
	return nil
}
