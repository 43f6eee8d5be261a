// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package node

import (
	"slices"

	"github.com/goddard-mq/goddard/internal/access/activity/activityroute"
	"github.com/goddard-mq/goddard/internal/access/audit/auditroute"
	"github.com/goddard-mq/goddard/internal/access/quota"
	"github.com/goddard-mq/goddard/internal/access/quota/quotaroute"
	"github.com/goddard-mq/goddard/internal/access/router"
)

// openQuotas creates the quota limiter, which the brokers and the gRPC endpoint of the process share.
func (n *node) openQuotas() {
	n.quotas = quota.NewLimiter(n.metadata, n.log)
	n.registry.MustRegister(n.quotas)
	n.background("quotas", n.quotas.Run)
}

// decorate wraps the request handler in r, and adds these steps:
//   - Quotas limit the requests.
//   - With access control, the messages that each user sends and gets are counted.
//   - The audit log, if enabled, records the requests.
//   - While this cluster is a mirror of another cluster, changes to the name server's topic routes and key-value
//     settings are refused.
func (n *node) decorate(gate router.Gate, r router.Route) router.Route {
	r = activityroute.Count(gate, n.mirror.RestrictNameServer(r))
	r = quotaroute.Limit(n.quotas, gate, r)
	if n.audit == nil {
		return r
	}
	return auditroute.Record(n.audit, gate, r)
}

// brokerRoutes returns additional handlers for each broker's port. Their requests concern the whole process, and not
// one broker. Examples are the requests for quotas, the audit log and backups.
func (n *node) brokerRoutes() []router.Route {
	return slices.Concat(
		quotaroute.Routes(n.quotas, n.users, n.gate()),
		n.auditRoutes(),
		[]router.Route{n.backupRoute()},
		n.mirror.Routes(),
		n.identityRoutes(),
		n.diagnostics.Routes(),
	)
}
