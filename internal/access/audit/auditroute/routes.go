// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package auditroute

import (
	"encoding/json"

	"github.com/goddard-mq/goddard/internal/access/audit"
	"github.com/goddard-mq/goddard/internal/access/router"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

const maxQuery = 4 << 10 // bytes

// Route returns the route of READ_AUDIT_LOG. process identifies the process. Without access control nobody is known to be an administrator,
// so the route is then for clients on the same machine and for those with the cluster key. Logins to the console are in the log, too.
func Route(log *audit.Log, process string, gate router.Gate) router.Route {
	read := func(x *remoting.Exchange) (*remoting.Command, error) {
		if c := gate.Caller(x); (gate.Guard == nil || gate.Guard.LogOnly() && c.User == "") && !c.HasKey && !x.Conn.IsLocal() {
			return nil, protocol.Errorf(protocol.NoPermission, "without access control, the audit log can only be read on the machine of the server, "+
				"or with the cluster key in GODDARD_CLUSTER_KEY_FILE")
		}
		var q audit.Query
		if len(x.Request.Body) > maxQuery || json.Unmarshal(x.Request.Body, &q) != nil || q.Limit < 1 || q.Limit > audit.MaxLimit {
			return nil, protocol.Errorf(protocol.InvalidParameter, "the body must be a query in at most %d bytes of JSON, with a limit from 1 to %d", maxQuery, audit.MaxLimit)
		}
		page := audit.Page{Process: process}
		var err error
		if page.Entries, page.More, err = log.Answer(q); err != nil {
			return nil, err
		}
		body, err := json.Marshal(page)
		for ; err == nil && len(body) > protocol.MaxBody; body, err = json.Marshal(page) {
			page.Entries, page.More = page.Entries[:len(page.Entries)/2], true
		}
		return &remoting.Command{Body: body}, err
	}
	return router.Route{
		Code: protocol.ReadAuditLog, Name: "read audit log", Access: router.Manage.On(router.Cluster), Handle: read,
		Pool: router.NewPool(router.PoolConfig{Name: "audit", Workers: 1, Capacity: 100}),
	}
}
