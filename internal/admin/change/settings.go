// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package change

import (
	"context"
	"fmt"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/admin/clusteradmin"
	"github.com/goddard-mq/goddard/internal/admin/safety"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// SetSettings changes settings of brokers.
type SetSettings struct {
	Values map[string]string
	// OnlyMasters leaves the slaves out.
	OnlyMasters bool

	// Changed is set by Execute, also with an error.
	Changed []clusteradmin.SettingsChange
}

// Subject implements Change. It leaves out the values, which Describe binds.
func (c *SetSettings) Subject() string { return fmt.Sprint("set ", admin.SortedKeys(c.Values)) }

// Describe implements Change.
func (c *SetSettings) Describe(ctx context.Context, p *Plan) error {
	p.Bind(c.Values)
	review, err := p.reviewSettings(ctx, protocol.SettingsQuery{Set: c.Values}, c.OnlyMasters)
	if err != nil {
		return err
	}
	known := append(review.Lowered(ctx, p.Admin, p.Target), review.Warnings()...)
	p.addCosts(safety.SettingsCosts(ctx, p.Admin, p.Target, c.Values), known)
	p.needs |= review.Needs()
	return nil
}

// Execute implements Change. It returns no brokers: see Changed.
func (c *SetSettings) Execute(ctx context.Context, p *Plan) (_ []admin.Broker, err error) {
	c.Changed, err = clusteradmin.SetBrokerSettings(ctx, p.Admin, p.Target, !c.OnlyMasters, c.Values)
	return nil, err
}

// reviewSettings asks the brokers about a change of their settings. It fails if they would not make it.
func (p *Plan) reviewSettings(ctx context.Context, q protocol.SettingsQuery, onlyMasters bool) (*safety.SettingsReview, error) {
	review := safety.ReviewSettings(ctx, p.Admin, p.Target, q, onlyMasters)
	if err := review.Refusal(); err != nil {
		return nil, err
	}
	return review, clusteradmin.CheckBrokerSettings(ctx, p.Admin, p.Target, review.Unlisted())
}

// UnsetSettings discards the values that requests have given to settings of brokers.
type UnsetSettings struct {
	Keys []string

	// Changed is set by Execute, also with an error.
	Changed []clusteradmin.SettingsChange
}

// Subject implements Change.
func (c *UnsetSettings) Subject() string { return fmt.Sprint("unset ", c.Keys) }

// Describe implements Change.
func (c *UnsetSettings) Describe(ctx context.Context, p *Plan) error {
	review, err := p.reviewSettings(ctx, protocol.SettingsQuery{Unset: c.Keys}, false)
	if err != nil {
		return err
	}
	original, shared := review.Unset()
	costs := safety.Assess(ctx, p.Admin, p.Target, &protocol.ProposedChange{Settings: shared, Unset: original})
	p.addCosts(costs, append(review.Lowered(ctx, p.Admin, p.Target), review.Warnings()...))
	return nil
}

// Execute implements Change. It returns no brokers: see Changed.
func (c *UnsetSettings) Execute(ctx context.Context, p *Plan) (_ []admin.Broker, err error) {
	c.Changed, err = clusteradmin.UnsetBrokerSettings(ctx, p.Admin, p.Target, c.Keys)
	return nil, err
}
