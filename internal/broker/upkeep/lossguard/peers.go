// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package lossguard

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync/atomic"
	"time"

	"github.com/goddard-mq/goddard/internal/cluster/metadata"
	"github.com/goddard-mq/goddard/internal/parallel"
	"github.com/goddard-mq/goddard/internal/routing/route"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/transport/response"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/javajson"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

const (
	// peerTimeout limits the wait for all peers together. It leaves time for the decision before a tool gives up.
	peerTimeout = 2 * time.Second
	// routeTimeout limits the wait for a route. It is short, because a new topic need not wait for a name server.
	routeTimeout = time.Second
	// maxCalls is the number of peers that are asked at once.
	maxCalls = 16
)

// Peers holds what a Guard needs to ask the masters of the broker groups that follow the cluster's metadata.
type Peers struct {
	Metadata *metadata.Store
	Client   route.Caller
	// Masters returns the address of each broker group's master.
	Masters func(ctx context.Context) (map[string]string, error)
	// Leads reports whether this broker is the master of its group.
	Leads func() bool
	// Route returns the route of a topic, or nil if the broker has no name server.
	Route func(ctx context.Context, topic string) (*protocol.TopicRouteData, error)
}

// assessGroups returns the costs of a change at some broker groups, or at all. unknown has a sentence for each group that
// has not answered, although the change seems to lower a limit there.
func (g *Guard) assessGroups(
	ctx context.Context, change *protocol.ProposedChange, groups []string, all bool,
) (costs *protocol.Assessment, unknown []string, err error) {
	costs = &protocol.Assessment{Guarded: g.d.Refuses()}
	sharing := g.d.Peers.Metadata.BrokerGroups()
	sharing[g.d.Broker] = ""
	var others []string
	for _, name := range slices.Sorted(maps.Keys(sharing)) {
		switch {
		case !all && !slices.Contains(groups, name):
		case name == g.d.Broker && g.d.Peers.Leads():
			own, err := g.Assess(change)
			if err != nil {
				return nil, nil, err
			}
			costs.Add(own)
		case g.mayCost(change, name):
			others = append(others, name)
		}
	}
	answers, errs := g.d.Peers.askAll(ctx, others, change)
	for i, name := range others {
		if errs[i] != nil && name == g.d.Broker { // this slave has the messages, too
			answers[i], errs[i] = g.Assess(change)
		}
		if errs[i] == nil {
			costs.Add(answers[i])
			costs.Guarded = costs.Guarded || (answers[i].Guarded && answers[i].Harms() != 0)
			continue
		}
		p, err := g.plan(change, name, g.d.Peers.topicsOf(name))
		if err != nil {
			return nil, nil, err
		}
		if len(p.lowered) > 0 {
			costs.Add(&protocol.Assessment{Lowered: p.lowered})
			unknown = append(unknown, fmt.Sprintf("those at %s cannot be counted now (%v)", name, errs[i]))
		}
	}
	return costs, unknown, nil
}

// Uncounted returns the consent that CheckGroups needs for a change, because the groups in its field Silent do not answer.
func (g *Guard) Uncounted(change *protocol.ProposedChange) (protocol.Consent, error) {
	for name := range g.d.Peers.Metadata.BrokerGroups() {
		if !slices.Contains(change.Silent, name) {
			continue
		}
		p, err := g.plan(change, name, g.d.Peers.topicsOf(name))
		if err != nil {
			return 0, err
		}
		if len(p.lowered) > 0 {
			return protocol.ConsentUncounted, nil
		}
	}
	return 0, nil
}

// mayCost reports whether a change touches a limit at another broker group, whose settings may differ from this broker's.
func (g *Guard) mayCost(change *protocol.ProposedChange, broker string) bool {
	if slices.ContainsFunc(slices.Collect(maps.Keys(change.Settings)), IsLimit) || slices.ContainsFunc(change.Unset, IsLimit) {
		return true
	}
	if len(g.expiryChanges(change, broker)) > 0 {
		return true
	}
	current := g.d.Peers.topicsOf(broker)
	return slices.ContainsFunc(change.Topics, func(t protocol.ProposedTopic) bool {
		before := current(t.Name)
		if before == nil || (len(t.Brokers) > 0 && !slices.Contains(t.Brokers, broker)) {
			return false
		}
		old, next := limitsOf(before), limitsOf(changed(before, &t))
		next.readable = min(next.readable, old.readable)
		return next != old
	})
}

// topicsOf returns a function that finds the settings of a topic at a broker group in the cluster's metadata.
func (p Peers) topicsOf(broker string) func(topic string) *protocol.TopicConfig {
	return func(name string) *protocol.TopicConfig {
		var d metadata.Definition
		e, exists := p.Metadata.Get(metadata.Topics, name)
		if !exists || e.Decode(&d) != nil || d.On(broker) == nil {
			return nil
		}
		c, _ := metadata.TopicConfig(name, d.On(broker)) // the decision fails for an invalid definition
		return c
	}
}

// addRouted adds to the settings of a topic, by broker group, those at the further groups in its route. own is the group
// of this broker. After an error, some may be missing.
func (p Peers) addRouted(ctx context.Context, name, own string, places map[string]*protocol.TopicConfig) (err error) {
	ctx, cancel := context.WithTimeout(ctx, routeTimeout)
	defer cancel()
	data, err := p.Route(ctx, name)
	if protocol.CodeOf(err) == protocol.TopicNotExist {
		return nil
	}
	if err != nil || data == nil {
		return err
	}
	for _, b := range data.BrokerDatas {
		if b.BrokerName == own || places[b.BrokerName] != nil {
			continue
		}
		switch c, failure := p.topicAt(ctx, b.Master(), name); {
		case failure == nil:
			places[b.BrokerName] = c
		case protocol.CodeOf(failure) != protocol.TopicNotExist:
			err = fmt.Errorf("%s: %w", b.BrokerName, failure)
		}
	}
	return err
}

// ofTopic returns Peers that also know the masters in the route of a topic, which may belong to another cluster.
func (p Peers) ofTopic(name string) Peers {
	wider := p
	wider.Masters = func(ctx context.Context) (map[string]string, error) {
		masters, err := p.Masters(ctx)
		if data, _ := p.Route(ctx, name); data != nil && err == nil { // Without a route, those of this cluster remain.
			for _, b := range data.BrokerDatas {
				masters[b.BrokerName] = b.Master()
			}
		}
		return masters, err
	}
	return wider
}

// readInOrder reports whether the master of one of some broker groups knows a group that reads a topic in order. A master
// that does not answer counts as knowing none, so that an outage does not stop the changes of all ordinary topics.
func (p Peers) readInOrder(ctx context.Context, name string, groups []string) bool {
	if len(groups) == 0 || protocol.IsRetryTopic(name) || protocol.IsDeadLetterTopic(name) {
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, routeTimeout)
	defer cancel()
	data, _ := p.Route(ctx, name) // Without a route, no master can be asked.
	if data == nil {
		return false
	}
	var found atomic.Bool
	parallel.Each(maxCalls, data.BrokerDatas, func(_ int, b protocol.BrokerData) {
		if b.Master() == "" || !slices.Contains(groups, b.BrokerName) {
			return
		}
		req := &remoting.Command{Code: protocol.QueryTopicConsumeByWho, Header: header.Of(&protocol.TopicHeader{Topic: name})}
		resp, err := response.Check(p.Client.Call(ctx, b.Master(), req))
		var list protocol.GroupList
		if err == nil && javajson.Unmarshal(resp.Body, &list) == nil && list.ReadInOrder {
			found.Store(true)
		}
	})
	return found.Load()
}

func (p Peers) topicAt(ctx context.Context, addr, name string) (*protocol.TopicConfig, error) {
	if addr == "" {
		return nil, errNoMaster
	}
	req := &remoting.Command{Code: protocol.GetTopicConfig, Header: header.Of(&protocol.TopicHeader{Topic: name})}
	resp, err := response.Check(p.Client.Call(ctx, addr, req))
	if err != nil {
		return nil, err
	}
	c := new(protocol.TopicConfigAndMapping)
	return &c.TopicConfig, javajson.Unmarshal(resp.Body, c)
}

var errNoMaster = errors.New("the broker group has no master")

// askAll returns an assessment or an error for each broker group.
func (p Peers) askAll(
	ctx context.Context, groups []string, change *protocol.ProposedChange,
) ([]*protocol.Assessment, []error) {
	if len(groups) == 0 {
		return nil, nil
	}
	ctx, cancel := context.WithTimeout(ctx, peerTimeout)
	defer cancel()
	masters, err := p.Masters(ctx)
	limitsOnly := *change // other settings may be secrets
	limitsOnly.Settings = maps.Clone(change.Settings)
	maps.DeleteFunc(limitsOnly.Settings, func(key, _ string) bool { return !IsLimit(key) })
	body := javajson.Marshal(&limitsOnly, javajson.Standard)
	answers, errs := make([]*protocol.Assessment, len(groups)), make([]error, len(groups))
	parallel.Each(maxCalls, groups, func(i int, name string) {
		errs[i] = err
		if err == nil {
			answers[i], errs[i] = p.ask(ctx, masters[name], body)
		}
	})
	return answers, errs
}

func (p Peers) ask(ctx context.Context, addr string, body []byte) (*protocol.Assessment, error) {
	if addr == "" {
		return nil, errNoMaster
	}
	resp, err := response.Check(p.Client.Call(ctx, addr, &remoting.Command{Code: protocol.PreviewChange, Body: body}))
	if err != nil {
		return nil, err
	}
	a := new(protocol.Assessment)
	return a, javajson.Unmarshal(resp.Body, a)
}
