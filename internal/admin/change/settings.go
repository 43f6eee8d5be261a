// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package change

import (
	"context"
	"fmt"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/admin/clusteradmin"
	"github.com/goddard-mq/goddard/internal/admin/safety"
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
	// A failed check must not stop the change: the brokers refuse a loss, and the change itself reports those that fail.
	lowered, _ := safety.StorageLimits(ctx, p.Admin, p.Target, c.Values)
	p.addCosts(safety.SettingsCosts(ctx, p.Admin, p.Target, c.Values), lowered)
	return nil
}

// Execute implements Change. It returns no brokers: see Changed.
func (c *SetSettings) Execute(ctx context.Context, p *Plan) (_ []admin.Broker, err error) {
	c.Changed, err = clusteradmin.SetBrokerSettings(ctx, p.Admin, p.Target, !c.OnlyMasters, c.Values)
	return nil, err
}
