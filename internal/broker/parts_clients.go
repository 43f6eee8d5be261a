// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// This file connects the parts that keep clients known across a change of the master or of the listener.

package broker

import (
	"context"
	"path/filepath"
	"sync"
	"time"

	"github.com/goddard-mq/goddard/internal/broker/consume/lite"
	"github.com/goddard-mq/goddard/internal/broker/handler/clients"
	"github.com/goddard-mq/goddard/internal/broker/state"
	"github.com/goddard-mq/goddard/internal/broker/state/statelog"
	"github.com/goddard-mq/goddard/internal/broker/table/group"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

func (b *Broker) newConnections() *clients.Connections {
	return &clients.Connections{
		Logger:     b.log,
		Background: b.background,
		Members:    b.members,
		Filters:    b.filters,
		IsMaster:   b.role.IsMaster,
	}
}

// addClientState lets the next master inherit the members of groups, and the subscriptions to lite topics. Releases
// before 1.2 skip the records, and learn the same from the clients.
func (b *Broker) addClientState(_ context.Context, d *Deps) error {
	copies, term := b.members.Copies(), b.state.Term()
	// A master that stops closes all connections, which must not end the memberships at its successor.
	mayRecord := func() bool { return b.background.Ending().Err() == nil && term.Check(statelog.Members) == nil }
	liteFile := filepath.Join(b.cfg.Load().Store.Root, "config", lite.FileName)
	b.state.Add(state.Component{
		Name:    "members of groups",
		Kind:    statelog.Members.Name,
		Apply:   copies.Apply,
		Page:    copies.Page,
		Restore: b.unlessMirror(copies.Restore),
		Lead: func() error {
			copies.Inherit(b.groups.Exists, time.Now())
			b.members.EachConsumers(func(c *group.Consumers) { b.filters.Follow(c.Group) })
			return nil
		},
		Run: func(ctx context.Context) error {
			return copies.Run(ctx, mayRecord, term.Writer(statelog.Members))
		},
		RemoveGroup: b.members.RemoveGroup,
	}, state.Component{
		Name:    "lite subscriptions",
		Kind:    statelog.LiteSubscriptions.Name,
		Apply:   b.lite.Apply,
		Page:    b.lite.Page,
		Restore: b.unlessMirror(b.lite.Restore),
		Lead:    b.lite.Lead,
		Run:     b.lite.Resume,
		Open:    func() error { b.lite.Load(d.FS, liteFile); return nil },
		Close: func() error {
			// With controllers, a slave takes over, and the file would be outdated.
			if !b.cfg.Load().Replication.Controller || !b.lite.Copied() {
				b.lite.Save(d.FS, liteFile)
			}
			return nil
		},
	})
	return nil
}

// unlessMirror returns a Component.Restore that discards the pages at a mirror. The clients of the source may never
// come to the mirror, and must not keep queues from those that do.
func (b *Broker) unlessMirror(restore func([][]byte) error) func([][]byte) error {
	return func(pages [][]byte) error {
		if b.mirrors() {
			pages = nil
		}
		return restore(pages)
	}
}

// relayChecks passes the transaction checks of the new master to this broker's producers, until stop is called.
func (b *Broker) relayChecks() (stop func()) {
	relay := &clients.CheckRelay{
		Members:      b.members,
		Transactions: b.transactions,
		ClientID:     protocol.ProxyClientPrefix + "former-master-" + b.storeHost().String(),
		Master:       b.role.ForwardsTo,
		Stays:        isSlowClient,
	}
	client := b.newClient(relay)
	ctx, cancel := context.WithCancel(b.background.Ending())
	var running sync.WaitGroup
	running.Go(func() { relay.Run(ctx, client) })
	return func() {
		cancel()
		running.Wait()
		_ = client.Close()
	}
}
