// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package faults

import (
	"cmp"
	"context"

	"github.com/goddard-mq/goddard/internal/broker/deferred/transaction"
	"github.com/goddard-mq/goddard/internal/broker/replica/role"
	"github.com/goddard-mq/goddard/internal/broker/state/binding"
	"github.com/goddard-mq/goddard/internal/broker/upkeep/hold"
	"github.com/goddard-mq/goddard/internal/broker/upkeep/lossguard"
	"github.com/goddard-mq/goddard/internal/broker/upkeep/namespaceusage"
	"github.com/goddard-mq/goddard/internal/broker/upkeep/retain"
	"github.com/goddard-mq/goddard/internal/broker/upkeep/tier"
	"github.com/goddard-mq/goddard/internal/store"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// maxOfKind limits the faults of one kind that a broker reports.
const maxOfKind = 1000

// Finder has the parts of a broker that the checks read.
type Finder struct {
	Bindings     *binding.Table
	Budget       *namespaceusage.Budget
	Holds        *hold.Service
	Limits       *lossguard.Keeper
	Role         *role.Role
	Segments     *retain.Segments
	Store        *store.Store
	Tier         *tier.Tier
	Transactions *transaction.Manager
}

// broker is what a check reads.
type broker struct {
	*Finder
	info *store.Info
}

// check finds the faults of one kind. Find adds the kind and the scope to the results of find, and the severity
// unless they have one.
type check struct {
	kind     string
	severity protocol.Severity
	scope    protocol.FaultScope
	find     func(context.Context, broker) []protocol.Fault
}

// Find returns the present faults. info is a recent result of Store.Info.
func (f *Finder) Find(ctx context.Context, info *store.Info) (all []protocol.Fault) {
	for _, c := range checks {
		found := c.find(ctx, broker{f, info})
		for _, fault := range found[:min(len(found), maxOfKind)] {
			fault.Kind = c.kind
			fault.Severity = cmp.Or(fault.Severity, c.severity)
			fault.Scope = c.scope
			all = append(all, fault)
		}
	}
	return all
}

// Kinds returns the kinds of all faults.
func Kinds() (kinds []string) {
	for _, c := range checks {
		kinds = append(kinds, c.kind)
	}
	return kinds
}
