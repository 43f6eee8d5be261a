// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package accessadmin

import (
	"context"
	"errors"
	"slices"

	"github.com/goddard-mq/goddard/internal/access/audit"
	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/admin/userrequest"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// AuditEntry is an entry in the audit log of a server.
type AuditEntry struct {
	audit.Entry
	Server string `json:"server"` // one of its addresses
}

// errNoAuditLog is the error of a server that does not know the request.
var errNoAuditLog = errors.New("the server has no audit log: it is RocketMQ")

// AuditLog returns the newest entries of all servers with a broker of the target, the newest first. Unless the target names a broker, the
// name servers are included. more reports whether there are older entries. With a *PartialError, the entries of the other servers are returned.
func AuditLog(ctx context.Context, a *admin.Conn, t admin.Target, q audit.Query) (entries []AuditEntry, more bool, err error) {
	servers, err := allBrokers(ctx, a, t)
	if t.Broker == "" {
		addrs, _ := a.NameServersBehindListeners(ctx)
		for _, addr := range slices.Backward(addrs) {
			at := 0
			if a.IsListener(addr) { // entries get the first address of their process
				at = len(servers)
			}
			servers = slices.Insert(servers, at, admin.Broker{Name: "name server", Addr: addr})
		}
	}
	if len(servers) == 0 {
		return nil, false, err
	}
	pages, err := admin.Each("read the audit log", servers, func(b admin.Broker) (audit.Page, error) {
		page, err := userrequest.Ask[audit.Page](ctx, a, b, &remoting.Command{Code: protocol.ReadAuditLog}, q)
		if admin.IsCode(err, protocol.RequestCodeNotSupported) {
			err = errNoAuditLog
		}
		return page, err
	})
	seen := map[string]bool{}
	for i, page := range pages {
		if seen[page.Process] {
			continue
		}
		seen[page.Process], more = true, more || page.More
		for _, e := range page.Entries {
			entries = append(entries, AuditEntry{e, servers[i].Addr})
		}
	}
	slices.SortStableFunc(entries, func(a, b AuditEntry) int { return b.Time.Compare(a.Time) })
	return entries[:min(len(entries), q.Limit)], more || len(entries) > q.Limit, err
}
