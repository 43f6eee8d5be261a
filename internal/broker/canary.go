// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package broker

// Connects the broker with package canary, and checks the requests that create, change or delete consumer lanes.

import (
	"bytes"
	"context"
	"errors"

	"github.com/goddard-mq/goddard/internal/access/auth"
	"github.com/goddard-mq/goddard/internal/access/router"
	"github.com/goddard-mq/goddard/internal/broker/consume/canary"
	"github.com/goddard-mq/goddard/internal/broker/replica/metasync"
	"github.com/goddard-mq/goddard/internal/broker/table/group"
	"github.com/goddard-mq/goddard/internal/cluster/metadata"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// openCanary opens the service for consumer lanes.
func (b *Broker) openCanary(context.Context, *Deps) error {
	b.canary = canary.Open(canary.Deps{
		Logger:        b.log,
		State:         b.state,
		Store:         b.store,
		Subgroups:     b.subgroups,
		Topics:        b.topics,
		Groups:        b.groups,
		Members:       b.members,
		Locks:         b.locks,
		Offsets:       b.offsets,
		Retries:       b.retries,
		Delay:         b.delay,
		Timers:        b.timers,
		Pop:           b.Pop,
		Compile:       b.expressions.Compile,
		StoreHost:     b.storeHost,
		PropertyLimit: func() int { return b.cfg.Load().Store.PropertyLimit() },
		Refusal:       b.refusal,
		Returned:      func(messages int) { b.metrics.laneReturns.Add(float64(messages)) },
	})
	return nil
}

// reservedForLane reports whether a group must not be auto-created, because its name belongs to a lane. That can be a
// deleted lane, or a lane that the cluster has defined and this broker does not have yet. As an ordinary group, it would
// get all messages.
func (b *Broker) reservedForLane(name string) bool {
	definition, defined := b.sharing.store.Get(metadata.Groups, name)
	if defined && bytes.Contains(definition.Value, []byte(`"`+protocol.AttrLaneOf+`"`)) {
		return true
	}
	return b.canary != nil && b.canary.Reserved(name)
}

// laneChanges adds what consumer lanes need to the requests that change or delete groups.
type laneChanges struct {
	canary  *canary.Service
	groups  *group.Table
	gate    router.Gate
	running func() context.Context // ends when the broker stops
}

func (b *Broker) newLaneChanges() *laneChanges {
	return &laneChanges{canary: b.canary, groups: b.groups, gate: b.gate, running: b.background.Context}
}

// checkRights returns an error unless the caller may change the base of each lane in a list. A lane takes messages away
// from its base. The list has the settings in the request, and may have nil entries.
func (l *laneChanges) checkRights(x *remoting.Exchange, list ...*group.Config) error {
	guard := l.gate.Guard
	if guard == nil {
		return nil
	}
	var bases []string
	for _, c := range list {
		if c == nil {
			continue
		}
		if base := l.groups.Get(c.GroupName).LaneOf(); base != "" {
			bases = append(bases, base)
		}
		for change, base := range c.Attributes {
			if group.AttributeKey(change) == protocol.AttrLaneOf && base != "" {
				bases = append(bases, base)
			}
		}
	}
	if _, unchecked := guard.ExemptCode(x.Request.Code); unchecked || len(bases) == 0 {
		return nil
	}
	k := guard.Begin(auth.Caller(l.gate.Caller(x)), protocol.CodeName(x.Request.Code))
	for _, base := range bases {
		k.Need(auth.Create, auth.Group, []byte(base)) // the right that changing a group needs
	}
	return k.End()
}

// checkUpdates returns an error if changes of groups would leave an invalid lane or base.
func (l *laneChanges) checkUpdates(list ...*group.Config) error {
	changed := map[string]*group.Config{}
	for _, c := range list {
		next, err := group.Preview(l.groups.Get(c.GroupName), c)
		if err != nil {
			return nil // the change itself reports that error
		}
		changed[c.GroupName] = next
	}
	for _, c := range list {
		if err := l.canary.Check(changed[c.GroupName], changed); err != nil {
			return err
		}
	}
	return nil
}

// settle blocks until this master applies the definitions of some groups, if they are or were lanes.
func (l *laneChanges) settle(names ...string) error {
	ctx, cancel := context.WithTimeout(l.running(), awaitTimeout)
	defer cancel()
	err := l.canary.Settle(ctx, names...)
	if err != nil && ctx.Err() != nil {
		return protocol.Errorf(protocol.SystemBusy,
			"the change of the lane is saved, but not in effect yet: see 'goddard group check'")
	}
	return err
}

// await is settle for a change that the controllers have decided. See scoped.await.
func (l *laneChanges) await(ctx context.Context, names []string) error {
	err := l.canary.Settle(ctx, names...)
	if _, waits := errors.AsType[*protocol.Error](err); waits {
		return failedChange{err}
	}
	return err
}

// around returns a change of groups that first calls check, and succeeds only when their lanes are in effect. A change
// that the controllers have decided is not checked again.
func (l *laneChanges) around(change scoped, check func() error, names ...string) scoped {
	next := change
	next.decide = func(ctx context.Context, groups []string, all bool) (metasync.Decision, error) {
		if err := check(); err != nil {
			return metasync.Decision{}, err
		}
		return change.decide(ctx, groups, all)
	}
	next.await = func(ctx context.Context, p metadata.Position) error {
		if err := change.await(ctx, p); err != nil {
			return err
		}
		return l.await(ctx, names)
	}
	next.execute = func() (*remoting.Command, error) {
		if err := check(); err != nil {
			return nil, err
		}
		resp, err := change.execute()
		if err != nil {
			return nil, err
		}
		if err := l.settle(names...); err != nil {
			return nil, err
		}
		return resp, nil
	}
	return next
}
