// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package node

import (
	"context"
	"log/slog"
	"time"

	"github.com/goddard-mq/goddard/internal/access/auth"
	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/admin/accessadmin"
	"github.com/goddard-mq/goddard/internal/observe/faultlog"
	"github.com/goddard-mq/goddard/internal/sleep"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// copyInterval is the time between two requests for the users.
const copyInterval = 2 * time.Second

// passedRows is the number of rows of activity that fit into such a request.
const passedRows = 1000

// copyUsers replaces the users of this process with those of a broker, at intervals: a slave without controllers asks its master, and a
// proxy that runs alone asks any master. While the broker does not answer, the last users stay.
func (n *node) copyUsers(ctx context.Context) error {
	defer n.users.Guard().SetLoading(false)
	cfg := admin.Config{Credentials: n.users.Guard().Credentials(), Dial: n.dialAsServer, Server: true, Logger: n.log}
	var from admin.Target
	if b := n.cfg.Broker; b != nil {
		cfg.NameServers, from = b.Names.Addrs, admin.Target{Cluster: b.Identity.Cluster, Broker: b.Identity.Name}
	} else {
		cfg.NameServers = n.cfg.Proxy.NameServers
	}
	a, err := admin.New(cfg)
	if err != nil {
		n.log.Warn("the users of the master are not copied", "err", err)
		return nil
	}
	defer func() { _ = a.Close() }()
	var failed faultlog.Fault
	guard := n.users.Guard()
	for ; ctx.Err() == nil; sleep.For(ctx, copyInterval) {
		use := auth.Use{Refused: guard.RefusedGroups()}
		if n.cfg.passesActivity() {
			use.Rows = guard.Activity().Take(passedRows)
		}
		users, err := accessadmin.CopyUsers(ctx, a, from, use)
		if err == nil {
			err = n.users.ReplaceAll(ctx, users)
		} else {
			guard.Activity().AddRows(use.Rows)
		}
		// If the master does not hand out its users, waiting for them is of no use.
		if err == nil || protocol.HasCode(err, protocol.NoPermission, protocol.RequestCodeNotSupported) {
			n.users.Guard().SetLoading(false)
		}
		if err == nil {
			failed.Resolved(n.log, "the users are copied again")
		} else if ctx.Err() == nil {
			failed.FailedBecause(n.log, slog.LevelWarn, "cannot copy the users from a master: the last ones stay in effect", err)
		}
	}
	return nil
}
