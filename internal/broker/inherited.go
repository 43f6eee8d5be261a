// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package broker

// Connects the broker with package datasettings.

import (
	"context"
	"slices"
	"time"

	"github.com/goddard-mq/goddard/internal/broker/replica/datasettings"
	"github.com/goddard-mq/goddard/internal/broker/replica/role"
	"github.com/goddard-mq/goddard/internal/config"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
)

// inheritSettings applies the settings that are saved with the data, before anything uses them.
func (b *Broker) inheritSettings(_ context.Context, d *Deps) error {
	cfg := b.cfg.Load()
	deps := datasettings.Deps[Config]{
		Logger: b.log, FS: d.FS, Root: cfg.Store.Root, Config: b.cfg, Defaults: new(DefaultConfig()),
		Chosen: slices.Concat(d.Pinned, d.InFile), Reopened: d.reopened != nil, Decides: cfg.Identity.Role != Slave,
		Apply: b.applySettings, Mirrors: b.mirrors, Leads: func() bool { return b.state.Leads() },
		Announce: func(kind string) {
			b.state.OptionalRecorder(kind)(nil)
			b.store.Commit()
		},
		Members: func() (calls []datasettings.Call, err error) {
			members, err := b.otherMembers()
			for _, m := range members {
				calls = append(calls, func(ctx context.Context, timeout time.Duration, req *remoting.Command) (*remoting.Command, error) {
					return b.client.Download(ctx, m.Addr, req, timeout)
				})
			}
			return calls, err
		},
	}
	if d.Mirror != nil {
		deps.Seed = d.Mirror.Settings
	}
	if path := cfg.Identity.ChangesPath; path != "" {
		changes, _ := config.LoadChanges(d.FS, path) // whoever has loaded the settings has reported a damaged file
		for _, change := range changes.Settings {
			deps.Chosen = append(deps.Chosen, change.Key)
		}
	}
	b.inherited = datasettings.Open(deps)
	return nil
}

// reopenForSettings returns a *role.ReopenError when an inherited setting needs that, or nil when ctx ends.
func (b *Broker) reopenForSettings(ctx context.Context) error {
	if key := b.inherited.AwaitReopen(ctx); key != "" {
		return &role.ReopenError{Reason: "it inherits " + key + " from its master"}
	}
	return nil
}
