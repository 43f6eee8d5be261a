// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// This file creates the learnt facts and the history of consumer groups, and the routes of a replay.

package broker

import (
	"context"
	"path/filepath"

	"github.com/goddard-mq/goddard/internal/access/router"
	"github.com/goddard-mq/goddard/internal/broker/handler/admin"
	"github.com/goddard-mq/goddard/internal/broker/state/history"
	"github.com/goddard-mq/goddard/internal/broker/state/learnt"
	"github.com/goddard-mq/goddard/internal/broker/state/statemap"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// mapDeps returns the dependencies of the replicated maps.
func (b *Broker) mapDeps(d *Deps) statemap.Deps {
	return statemap.Deps{Logger: b.log, FS: d.FS, Dir: filepath.Join(b.cfg.Load().Store.Root, "config"), Term: b.state.Term()}
}

func (b *Broker) openLearnt(_ context.Context, d *Deps) error {
	b.learnt = learnt.Open(b.mapDeps(d), b.state)
	return nil
}

// openHistory opens the history of consumer groups. It must follow the steps whose components correct offsets when the
// broker becomes the master.
func (b *Broker) openHistory(_ context.Context, d *Deps) error {
	b.history = history.Open(history.Deps{
		Logger:     b.log,
		FS:         d.FS,
		Dir:        filepath.Join(b.cfg.Load().Store.Root, "config"),
		Now:        d.Clock.Now,
		Offsets:    b.offsets,
		Term:       b.state.Term(),
		HasSlaves:  func() bool { return len(b.role.HAStatus().Connections) > 0 },
		QueueRange: b.store.QueueRange,
	})
	b.state.Add(b.history.Component())
	return nil
}

func (b *Broker) historyRoutes() []router.Route {
	h := admin.ViewHandler{View: b.view}
	return []router.Route{
		{
			Code:   protocol.GetGroupHistory,
			Name:   "group history",
			Access: router.Get.On(router.Group).AtMaster(),
			Handle: h.History,
			Pool:   b.pools.Stats,
		},
		{
			Code:   protocol.BeginReplay,
			Name:   "replay group",
			Access: router.Update.On(router.Group).AtMaster(),
			Handle: h.BeginReplay,
			Pool:   b.pools.Admin,
		},
		{
			Code:   protocol.ReadConsumed,
			Name:   "read consumed messages",
			Access: router.Sub.On(router.Topic | router.Group).AtSettledMaster(),
			Handle: h.ReadConsumed,
			Pool:   b.pools.Query,
		},
	}
}
