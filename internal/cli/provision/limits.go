// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package provision

import (
	"context"
	"fmt"
	"slices"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/admin/accessadmin"
	"github.com/goddard-mq/goddard/internal/cli/definitions"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// LimitPlan has the changes that give namespaces and quotas the limits in a file.
type LimitPlan struct {
	Namespaces []definitions.LimitChange
	Quotas     []definitions.QuotaChange
	Unchanged  int
}

// PlanLimits compares the namespaces and quotas of a file with those of the cluster.
func PlanLimits(ctx context.Context, a *admin.Conn, t admin.Target, file *definitions.File) (*LimitPlan, error) {
	p := new(LimitPlan)
	if file.HasLimits() {
		existing, err := accessadmin.Namespaces(ctx, a, t, file.Namespace)
		if err != nil {
			return nil, fmt.Errorf("compare the namespaces of the file with the cluster: %w", err)
		}
		usage, err := accessadmin.Usage(ctx, a, t, protocol.UsageHeader{Namespace: file.Namespace})
		for i, n := range existing {
			existing[i].Used.StoredBytes = usage.Namespaces[n.Name].StoredBytes
		}
		p.Namespaces, p.Unchanged = file.PlanLimits(existing, err != nil || usage.Partial)
	}
	if file.HasQuotas() {
		existing, err := accessadmin.Quotas(ctx, a, t)
		if err != nil {
			return nil, fmt.Errorf("compare the quotas of the file with the cluster: %w", err)
		}
		changes, unchanged := file.PlanQuotas(existing.Quotas)
		p.Quotas = changes
		p.Unchanged += unchanged
	}
	return p, nil
}

// Changes describes the plan.
func (p *LimitPlan) Changes() (all []definitions.Change) {
	for _, c := range p.Namespaces {
		all = append(all, c.Change)
	}
	for _, c := range p.Quotas {
		all = append(all, c.Change)
	}
	return all
}

// Proposed returns protocol.Definitions.Limits.
func (p *LimitPlan) Proposed() map[string]protocol.NamespaceAmounts {
	proposed := map[string]protocol.NamespaceAmounts{}
	for _, c := range p.Namespaces {
		proposed[c.Name] = c.Limits
	}
	return proposed
}

// Apply makes the changes one by one, and stops at the first error.
func (p *LimitPlan) Apply(ctx context.Context, a *admin.Conn, t admin.Target) error {
	for _, c := range p.Namespaces {
		l := c.Limits
		request := protocol.LimitNamespaceHeader{
			Namespace: c.Name, RetentionHours: &l.RetentionHours, Topics: &l.Topics, Queues: &l.Queues, StoredBytes: &l.StoredBytes,
		}
		if _, err := accessadmin.LimitNamespace(ctx, a, t, request); err != nil {
			return fmt.Errorf("change the limits of namespace %s of line %d (%s): %w", c.Name, c.Line, c.Text, err)
		}
	}
	for _, c := range p.Quotas {
		if _, err := accessadmin.ChangeQuota(ctx, a, t, *c.Request); err != nil {
			return fmt.Errorf("change the quota of %s of line %d (%s): %w", c.Name, c.Line, c.Text, err)
		}
	}
	return nil
}

// keepNew restricts the plan to the namespaces and subjects that have no limits yet. It returns the other changes.
func (p *LimitPlan) keepNew() (differing []definitions.Change) {
	differing = slices.DeleteFunc(p.Changes(), func(c definitions.Change) bool { return c.New })
	p.Namespaces = slices.DeleteFunc(p.Namespaces, func(c definitions.LimitChange) bool { return !c.New })
	p.Quotas = slices.DeleteFunc(p.Quotas, func(c definitions.QuotaChange) bool { return !c.New })
	return differing
}
