// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package admin

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// ErrNoPlacement is returned if the leader of the controllers is of a version without placement.
var ErrNoPlacement = errors.New("the leader of the controllers does not know placement: upgrade all servers")

// Placement returns which servers have which broker groups. It waits for an election of the controllers.
func (a *Admin) Placement(ctx context.Context) (p *protocol.Placement, err error) {
	err = a.whileNoLeader(ctx, func() error {
		p, err = placementIn(a.askLeader(ctx, nil, &remoting.Command{Code: protocol.ControllerGetPlacement}))
		return err
	})
	return p, err
}

// ChangePlacement asks the controllers for another placement, and returns it. They move the replicas afterwards.
func (a *Admin) ChangePlacement(ctx context.Context, q *protocol.ChangePlacementRequest) (p *protocol.Placement, err error) {
	err = a.whileNoLeader(ctx, func() error {
		p, err = placementIn(a.askLeader(ctx, nil, &remoting.Command{Code: protocol.ControllerChangePlacement, Header: header.Of(q)}))
		return err
	})
	return p, err
}

// RemoveEmptiedServer is RemoveServer for a server that may still run, because its replicas were moved away. It may be the leader.
func (a *Admin) RemoveEmptiedServer(ctx context.Context, addr string) error {
	err := a.whileNoLeader(ctx, func() error { return a.RemoveServer(ctx, addr) })
	if err == nil {
		_, _ = a.Placement(ctx) // so that the next command finds a leader
	}
	return err
}

// whileNoLeader repeats a request to the controllers until they have answered it, as long as an election may take.
func (a *Admin) whileNoLeader(ctx context.Context, request func() error) error {
	for end := time.Now().Add(electionWait); ; {
		err := request()
		refused, answered := errors.AsType[*protocol.Error](err)
		if answered && refused.Code == protocol.ControllerInvalidRequest {
			return errors.New(refused.Remark)
		}
		if err == nil || errors.Is(err, ErrNoController) || errors.Is(err, ErrNoPlacement) || time.Now().After(end) ||
			answered && refused.Code != protocol.ControllerNotLeader && refused.Code != protocol.SystemBusy {
			return err
		}
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-time.After(electionWait / 30):
		}
	}
}

func placementIn(resp *remoting.Command, err error) (*protocol.Placement, error) {
	if isCode(err, protocol.RequestCodeNotSupported) {
		return nil, ErrNoPlacement
	}
	if err != nil {
		return nil, err
	}
	return read[protocol.Placement](resp, "the placement")
}

// Reasons why a topic does not get queues in new groups.
const (
	LeftOrdered = "ordered: its keys would go to other queues"
	LeftDedup   = "deduplicated: a repeated message could reach another group"
	LeftPartial = "not on all groups"
	LeftByUser  = "kept by request"
)

// Expansion says which topics get queues in the groups that a rebalance has added.
type Expansion struct {
	Topics []string          // sorted
	Left   map[string]string // the other topics, with the reason

	changes map[string][]QueueChange
}

// PlanExpansion returns the topics that the new groups of a placement lack. Those in keep, which must exist, and in p.Keep stay as they are. New
// groups need not exist yet, but ExpandTopics needs a plan that was made when they had masters.
func (a *Admin) PlanExpansion(ctx context.Context, p *protocol.Placement, keep []string) (*Expansion, error) {
	e := &Expansion{Topics: []string{}, Left: map[string]string{}, changes: map[string][]QueueChange{}}
	var old, added []Broker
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
	tables, err := a.ownTopicsAt(ctx, slices.Concat(old, added), len(old))
	if err != nil {
		return nil, err
	}
	order, err := a.orderEntries(ctx)
	if err != nil {
		return nil, err
	}
	templates, holders := map[string]*protocol.TopicConfig{}, map[string]int{}
	for _, table := range tables[:len(old)] {
		for name, cfg := range table {
			if holders[name]++; templates[name] == nil || cfg.WriteQueueNums > templates[name].WriteQueueNums {
				templates[name] = cfg
			}
			if why := whyLeft(cfg, order); why != "" {
				e.Left[name] = why
			}
		}
	}
	for _, name := range keep {
		if templates[name] == nil {
			return nil, invalid("topic %s, which is to be kept, does not exist", name)
		}
	}
	for _, name := range slices.Concat(keep, p.Keep) {
		if templates[name] != nil {
			e.Left[name] = LeftByUser
		}
	}
	for _, name := range sortedKeys(templates) {
		var changes []QueueChange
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
func MasterOf(g *protocol.PlacedGroup) Broker {
	b := Broker{Cluster: g.Cluster, Name: g.Name}
	if master := g.Master(); master != nil {
		b.Addr = master.Addr
	}
	return b
}

// ownTopicsAt returns the topics of applications at each broker. All but the first required ones may lack an address, and then have none.
func (a *Admin) ownTopicsAt(ctx context.Context, brokers []Broker, required int) ([]map[string]*protocol.TopicConfig, error) {
	info, err := a.Clusters(ctx)
	if err != nil {
		return nil, err
	}
	return each("ask for the topics", brokers, func(b Broker) (map[string]*protocol.TopicConfig, error) {
		if b.Addr == "" && slices.Index(brokers, b) >= required {
			return nil, nil
		} else if b.Addr == "" {
			return nil, errNoMaster
		}
		resp, err := a.ask(ctx, b.Addr, &remoting.Command{Code: protocol.GetAllTopicConfig})
		if err != nil {
			return nil, err
		}
		all, err := read[protocol.TopicConfigWrapper](resp, "the topics")
		if err != nil {
			return nil, err
		}
		own := map[string]*protocol.TopicConfig{}
		for name, cfg := range all.TopicConfigTable {
			if cfg != nil && name != b.Name && !ofSystem(name, info) {
				own[name] = cfg
			}
		}
		return own, nil
	})
}

// whyLeft returns why a topic must keep its queues, or "". order has the entries of ORDER_TOPIC_CONFIG.
func whyLeft(cfg *protocol.TopicConfig, order map[string]string) string {
	switch {
	case isOrdered(cfg, order):
		return LeftOrdered
	case protocol.DedupOf(cfg.Attributes).On():
		return LeftDedup
	}
	return ""
}

// changeToHave returns the change that gives a broker a topic like template. has is the topic there, or nil. An interrupted Expand leaves it
// without the permission to write.
func changeToHave(b Broker, has, template *protocol.TopicConfig) (c QueueChange, lacks bool) {
	if template.WriteQueueNums == 0 || has != nil && (protocol.CanWrite(has.Perm) || !protocol.CanWrite(template.Perm)) {
		return c, false
	}
	c = QueueChange{Broker: b, To: template.WriteQueueNums, config: template.Clone()}
	if c.config.WriteQueueNums, c.config.ReadQueueNums = 0, 0; has != nil {
		c.config.Attributes = nil
	}
	return c, true
}

// ExpandTopics executes a plan, see Expand. If it fails, make another plan.
func (a *Admin) ExpandTopics(ctx context.Context, e *Expansion) error {
	names := make([]topicName, len(e.Topics))
	for i, name := range e.Topics {
		names[i] = topicName(name)
	}
	_, err := change("expand topics", names, func(name topicName) error {
		_, err := a.Expand(ctx, string(name), e.changes[string(name)])
		return err
	})
	return err
}

// TopicsOnlyAt returns the topics that no other placed group has, and the ordered or deduplicated ones that others have, too.
func (a *Admin) TopicsOnlyAt(ctx context.Context, p *protocol.Placement, group string) (only, keyed []string, err error) {
	var masters []Broker
	for i := range p.Groups {
		if g := &p.Groups[i]; g.Name == group {
			masters = slices.Insert(masters, 0, MasterOf(g))
		} else {
			masters = append(masters, MasterOf(g))
		}
	}
	tables, err := a.ownTopicsAt(ctx, masters, 1)
	if err != nil {
		return nil, nil, fmt.Errorf("find the topics of %s: %w", group, err)
	}
	order, err := a.orderEntries(ctx)
	if err != nil {
		return nil, nil, err
	}
	for _, name := range sortedKeys(tables[0]) {
		if !slices.ContainsFunc(tables[1:], func(table map[string]*protocol.TopicConfig) bool { return table[name] != nil }) {
			only = append(only, name)
		} else if whyLeft(tables[0][name], order) != "" {
			keyed = append(keyed, name)
		}
	}
	return only, keyed, nil
}

// UnreadAt returns the topics of applications that have messages at a master which are not consumed. Unlike Remaining, it includes topics without a
// consumer group, and consumer groups that have offsets at other brokers only.
func (a *Admin) UnreadAt(ctx context.Context, master Broker) (map[string]*NotEmptyError, error) {
	tables, err := a.ownTopicsAt(ctx, []Broker{master}, 1)
	if err != nil {
		return nil, err
	}
	var names []topicName
	for name := range tables[0] {
		names = append(names, topicName(name))
	}
	results, err := each("look for unread messages", names, func(name topicName) (*NotEmptyError, error) {
		_, err := a.removable(ctx, string(name), []QueueChange{{Broker: master}}, 0)
		if unread, found := errors.AsType[*NotEmptyError](err); found || errors.Is(err, ErrNoTopic) {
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

// orderEntries returns the entries of ORDER_TOPIC_CONFIG by topic.
func (a *Admin) orderEntries(ctx context.Context) (map[string]string, error) {
	resp, err := a.askNameServer(ctx, &remoting.Command{
		Code: protocol.GetKVListByNamespace, Header: header.Of(&protocol.KVListRequest{Namespace: protocol.NamespaceOrderTopics}),
	})
	if isCode(err, protocol.QueryNotFound) {
		return nil, nil
	}
	if err != nil {
		return nil, fmt.Errorf("ask for %s: %w", protocol.NamespaceOrderTopics, err)
	}
	entries, err := read[protocol.KVTable](resp, protocol.NamespaceOrderTopics)
	if err != nil {
		return nil, err
	}
	return entries.Table, nil
}

// DropFromOrder removes a group that leaves the cluster from all entries of ORDER_TOPIC_CONFIG. Producers would keep choosing its queues.
func (a *Admin) DropFromOrder(ctx context.Context, group string) error {
	entries, err := a.orderEntries(ctx)
	if err != nil {
		return err
	}
	for topic, text := range entries {
		queues := writeQueues(protocol.ParseOrderConf(text))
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
