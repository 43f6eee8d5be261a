// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package change

import (
	"context"
	"slices"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/admin/clusteradmin"
	"github.com/goddard-mq/goddard/internal/admin/safety"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Define changes settings, topics and groups in one step.
type Define struct {
	Old *clusteradmin.Defined
	New *protocol.Definitions
	// Raised has the objections that the caller has found, also to what it changes afterwards.
	Raised []Objection

	// Objections is set by Describe. It tells to which definitions the warnings belong that need an answer.
	Objections []Objection
}

// Objection is the reason for which one definition needs an answer. Brokers raise further ones, see Define.Try.
type Objection struct {
	What, Name string // What is "topic", "group", "setting" or "user".
	safety.Warning
}

// Subject implements Change.
func (c *Define) Subject() string { return "define" }

// Describe implements Change.
func (c *Define) Describe(ctx context.Context, p *Plan) error {
	p.Bind(c.New)
	for _, o := range c.Raised {
		p.Bind(o.String())
	}
	changed := map[string]safety.Configs{}
	for _, t := range c.New.Topics {
		changed[t.Config.TopicName] = safety.Configs{}
		for _, b := range t.Brokers {
			changed[t.Config.TopicName][b] = t.Config
		}
	}
	costs := safety.TopicCosts(ctx, p.Admin, p.Target, c.Old.Topics, changed, c.New.Settings)
	lossy := []safety.Kind{safety.Unreadable, safety.LastValues, safety.Unchecked}
	if !costs.Guarded { // Otherwise the brokers decide.
		lossy = append(lossy, safety.Unread, safety.Retention)
	}
	var known safety.Warnings
	c.Objections = slices.Clone(c.Raised)
	add := func(what, name string, warnings safety.Warnings) {
		known = append(known, warnings.Without(lossy...)...)
		if w := warnings.First(lossy...); w != nil {
			c.Objections = append(c.Objections, Objection{what, name, *w})
		}
	}
	var running []map[string]string
	for _, b := range c.Old.Brokers {
		running = append(running, c.Old.Running[b])
	}
	for _, key := range safety.LimitSettings() {
		if w := safety.LoweredSetting(key, running, c.New.Settings); w != nil && len(c.Old.Topics) > 0 {
			add("setting", key, safety.Warnings{*w})
		}
	}
	if len(c.New.Settings) > 0 {
		known = append(known, safety.ReviewSettings(ctx, p.Admin, p.Target, protocol.SettingsQuery{Set: c.New.Settings}, false).Outages().AfterChange()...)
	}
	checker := safety.NewChecker(ctx, p.Admin, p.Target)
	checker.Settings = c.New.Settings
	for _, t := range c.New.Topics {
		name := t.Config.TopicName
		add("topic", name, slices.Concat(safety.Readable(t.Config), checker.TopicWithoutCosts(ctx, name, c.Old.Topics[name], changed[name])))
	}
	var groups []*protocol.SubscriptionGroupConfig
	for _, g := range c.New.Groups {
		groups = append(groups, g.Config)
	}
	p.addCosts(costs, append(known, safety.SettingRetryLimits(groups...)...))
	if !costs.Guarded { // The objections say this.
		p.Warnings = p.Warnings.Without(safety.Retention)
	}
	for _, o := range c.Objections {
		p.Warn(Objected, o.Phrase)
	}
	return nil
}

// Objected is the kind of the warnings that repeat Define.Objections.
const Objected safety.Kind = "objected"

// Try asks the brokers whether they would accept the definitions. It changes nothing.
func (c *Define) Try(ctx context.Context, p *Plan) error {
	if c.isEmpty() {
		return nil
	}
	return clusteradmin.ApplyDefinitions(admin.Consenting(ctx, p.Consent()), p.Admin, p.Target, c.Old, c.New, true)
}

// Execute implements Change. It returns no brokers, because the change concerns the whole cluster.
func (c *Define) Execute(ctx context.Context, p *Plan) ([]admin.Broker, error) {
	if c.isEmpty() {
		return nil, nil
	}
	return nil, clusteradmin.ApplyDefinitions(ctx, p.Admin, p.Target, c.Old, c.New, false)
}

func (c *Define) isEmpty() bool { return len(c.New.Settings)+len(c.New.Topics)+len(c.New.Groups) == 0 }
