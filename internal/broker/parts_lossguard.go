// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// This file creates the parts that keep a change from removing unread messages.

package broker

import (
	"context"
	"maps"
	"slices"
	"strconv"

	"github.com/goddard-mq/goddard/internal/broker/handler/admin"
	"github.com/goddard-mq/goddard/internal/broker/state"
	"github.com/goddard-mq/goddard/internal/broker/upkeep/lossguard"
	"github.com/goddard-mq/goddard/internal/broker/upkeep/stallcheck"
	"github.com/goddard-mq/goddard/internal/config"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// losses holds the parts of package lossguard.
type losses struct {
	guard  *lossguard.Guard
	queues *lossguard.Queues
	keeper *lossguard.Keeper
	// decidedAtStart has the keys of the settings that the cluster has changed while the broker did not run.
	decidedAtStart []string
	// timeInConfiguration is true if the broker's flags, environment or file set lossguard.RetentionTime.
	timeInConfiguration bool
}

func (b *Broker) refusesLoss() bool { return b.cfg.Load().Loss.Refuse }

// keepLimits enforces the limits of the last run, with which the store may have to be opened.
func (b *Broker) keepLimits(_ context.Context, d *Deps) error {
	b.losses.timeInConfiguration = slices.Contains(slices.Concat(d.Pinned, d.InFile), lossguard.RetentionTime)
	b.losses.keeper = lossguard.OpenKeeper(lossguard.KeeperDeps{
		Logger:  b.log,
		FS:      d.FS,
		Root:    b.cfg.Load().Store.Root,
		Refuses: b.refusesLoss,
		Configured: func() lossguard.Settings {
			values := b.cfg.Configured().LimitSettings()
			values[lossguard.TimeChosen] = strconv.FormatBool(b.inherited.Chosen(lossguard.RetentionTime))
			return values
		},
		Enforce: b.enforceLimits,
		LimitsWith: func(least lossguard.Settings) lossguard.Limits {
			c := b.cfg.Plain()
			c.RaiseLimits(least)
			return c.Limits(b.inherited.Chosen(lossguard.RetentionTime) && least[lossguard.TimeChosen] != "false")
		},
	}, b.losses.decidedAtStart)
	return nil
}

// enforceLimits implements lossguard.KeeperDeps.Enforce.
func (b *Broker) enforceLimits(least lossguard.Settings) {
	before := b.cfg.Load().LimitSettings()
	b.cfg.Override(func(c *Config) {
		if c.Loss.Refuse {
			c.RaiseLimits(least)
		}
	})
	if maps.Equal(before, b.cfg.Load().LimitSettings()) {
		return
	}
	b.inherited.Changed(lossguard.Keys())
	if err := b.shares.ConfigureStore(); err != nil {
		b.log.Error("cannot apply the storage limits", "err", err)
	}
}

// shareKeptLimits lets the limits that a master keeps in force reach its replicas.
func (b *Broker) shareKeptLimits(context.Context, *Deps) error {
	b.state.Add(b.losses.keeper.Component(b.learnt))
	return nil
}

// timeChosen reports whether the operator has set lossguard.RetentionTime, and that is in force.
func (b *Broker) timeChosen() bool {
	return b.inherited.Chosen(lossguard.RetentionTime) && b.losses.keeper.TimeMayBeChosen()
}

// createClosingQueues creates the part that removes queues when they are consumed.
func (b *Broker) createClosingQueues(context.Context, *Deps) error {
	b.losses.queues = lossguard.NewQueues(lossguard.QueuesDeps{
		Core:    b.core(),
		Readers: b.readers,
		Refuses: b.refusesLoss,
	})
	b.state.Add(state.Component{Name: "closed queues", Run: b.losses.queues.Run})
	return nil
}

// createLossGuard creates the part that checks changes.
func (b *Broker) createLossGuard(_ context.Context, d *Deps) error {
	b.losses.guard = lossguard.New(lossguard.Deps{
		Logger:          b.log,
		Broker:          b.cfg.Load().Identity.Name,
		Store:           b.store,
		Topics:          b.topics,
		Groups:          b.groups,
		Offsets:         b.offsets,
		Limits:          func() lossguard.Limits { return b.cfg.Load().Limits(b.timeChosen()) },
		Segments:        b.tier.Segments,
		Refuses:         b.refusesLoss,
		Preview:         b.previewLimits,
		Unread:          b.holds.Unread,
		OtherGroups:     b.view.OtherGroups,
		UnreadOfExpired: b.broadcasts.UnreadOfExpired,
		Undecided:       b.transactions.StoredBefore,
		ReadInOrder:     b.view.HasOrderlyGroup,
		AllowGrowth:     b.allowGrowth,
		Writable:        func() bool { return protocol.CanWrite(b.cfg.Load().Identity.Perm) },
		Peers: lossguard.Peers{
			Metadata: d.Metadata,
			Client:   b.client,
			Masters:  b.peers(d).Masters,
			Leads:    b.role.IsMaster,
			Route:    b.fetchRoute,
		},
	})
	b.losses.keeper.Begin(b.losses.guard, b.store.LogEnd() == 0)
	return nil
}

// newStallChecker returns the part that finds the groups which a change would let stop sends or deliveries.
func (b *Broker) newStallChecker() *stallcheck.Checker {
	rulesOf := func(c *Config) stallcheck.Rules {
		return stallcheck.Rules{HoldsUnread: c.Store.Retention.HoldUnread, WaitsForFilters: c.Filter.RolloutTimeout > 0}
	}
	return &stallcheck.Checker{
		Core:          b.core(),
		FileBytes:     b.cfg.Load().Store.LogFileBytes,
		Unread:        b.readers.Unread,
		FiltersDiffer: b.permits.Rollouts.FiltersDiffer,
		Preview: func(change *protocol.ProposedChange) (before, after stallcheck.Rules, err error) {
			next, _, err := b.previewSettings(change.Settings, change.Unset)
			if err != nil {
				return before, after, err
			}
			return rulesOf(b.cfg.Load()), rulesOf(next), nil
		},
	}
}

// previewLimits implements lossguard.Deps.Preview.
func (b *Broker) previewLimits(set map[string]string, unset []string) (lossguard.Limits, error) {
	next, timeChosen, err := b.previewSettings(set, unset)
	if err != nil {
		return lossguard.Limits{}, err
	}
	return next.Limits(timeChosen), nil
}

// previewSettings returns the settings after a change, and whether the operator has then set lossguard.RetentionTime.
func (b *Broker) previewSettings(set map[string]string, unset []string) (next *Config, timeChosen bool, err error) {
	timeChosen = b.timeChosen()
	var values []config.KV
	if len(unset) > 0 {
		values, err = b.sharing.Settings.Original(unset)
		if err != nil {
			return nil, false, err
		}
	}
	for key, value := range set {
		values = append(values, config.KV{Key: key, Value: value})
	}
	trial := config.NewLive(*b.cfg.Load())
	invalid := admin.SetEach(values, func(kv config.KV) error {
		_, _, err := trial.Set(kv.Key, kv.Value)
		return err
	})
	if _, given := set[lossguard.RetentionTime]; given && !slices.Contains(invalid, lossguard.RetentionTime) {
		timeChosen = true
	} else if slices.Contains(unset, lossguard.RetentionTime) {
		timeChosen = b.losses.timeInConfiguration
	}
	return trial.Load(), timeChosen, nil
}
