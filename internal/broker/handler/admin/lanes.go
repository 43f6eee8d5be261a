// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// This file checks the requests that create, change or delete consumer lanes.

package admin

import (
	"context"
	"errors"

	"github.com/goddard-mq/goddard/internal/access/auth"
	"github.com/goddard-mq/goddard/internal/access/router"
	"github.com/goddard-mq/goddard/internal/broker/consume/canary"
	"github.com/goddard-mq/goddard/internal/broker/replica/metasync"
	"github.com/goddard-mq/goddard/internal/broker/table/group"
	"github.com/goddard-mq/goddard/internal/cluster/metadata"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/attr"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// LaneChanges adds what consumer lanes need to the requests that change or delete groups.
type LaneChanges struct {
	Canary  *canary.Service
	Groups  *group.Table
	Gate    router.Gate
	Running func() context.Context // ends when the broker stops
}

// checkRights returns an error unless the caller may change the base of each lane in a list. A lane takes messages away
// from its base. The list has the settings in the request, and may have nil entries.
func (l *LaneChanges) checkRights(x *remoting.Exchange, list ...*group.Config) error {
	guard := l.Gate.Guard
	if guard == nil {
		return nil
	}
	var bases []string
	for _, c := range list {
		if c == nil {
			continue
		}
		if base := l.Groups.Get(c.GroupName).LaneOf(); base != "" {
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
	k := guard.Begin(auth.Caller(l.Gate.Caller(x)), protocol.CodeName(x.Request.Code))
	for _, base := range bases {
		k.Need(auth.Create, auth.Group, []byte(base)) // the right that changing a group needs
	}
	return k.End()
}

// checkUpdates returns an error if changes of groups would leave an invalid lane or base.
func (l *LaneChanges) checkUpdates(list ...*group.Config) error {
	changed := map[string]*group.Config{}
	for _, c := range list {
		if err := checkLaneValues(c); err != nil {
			return err
		}
		next, err := group.Preview(l.Groups.Get(c.GroupName), c)
		if err != nil {
			return nil // the change itself reports that error
		}
		changed[c.GroupName] = next
	}
	for _, c := range list {
		if err := l.Canary.Check(changed[c.GroupName], changed); err != nil {
			return err
		}
	}
	return nil
}

// checkLaneValues refuses an invalid value of a lane's attribute as a mistake of the caller. The general check of
// attributes responds with SYSTEM_ERROR, as in RocketMQ.
func checkLaneValues(c *group.Config) error {
	for _, key := range []string{protocol.AttrLaneFilter, protocol.AttrLanePercent, protocol.AttrLaneFallback} {
		value, found := c.Attributes["+"+key]
		if !found {
			continue
		}
		if err := attr.Group[key].Check(value); err != nil {
			return protocol.Errorf(protocol.InvalidParameter, "%v", err)
		}
	}
	return nil
}

// settle blocks until this master applies the definitions of some groups, if they are or were lanes.
func (l *LaneChanges) settle(names ...string) error {
	ctx, cancel := context.WithTimeout(l.Running(), awaitTimeout)
	defer cancel()
	err := l.Canary.Settle(ctx, names...)
	if err != nil && ctx.Err() != nil {
		return protocol.Errorf(protocol.SystemBusy,
			"the change of the lane is saved, but not in effect yet: see 'goddard group check'")
	}
	return err
}

// await is settle for a change that the controllers have decided. See scoped.await.
func (l *LaneChanges) await(ctx context.Context, names []string) error {
	err := l.Canary.Settle(ctx, names...)
	if _, waits := errors.AsType[*protocol.Error](err); waits {
		return failedChange{err}
	}
	return err
}

// around returns a change of groups that first calls check, and succeeds only when their lanes are in effect. A change
// that the controllers have decided is not checked again.
func (l *LaneChanges) around(change scoped, check func() error, names ...string) scoped {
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
