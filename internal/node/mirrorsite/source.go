// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package mirrorsite

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"time"

	"github.com/goddard-mq/goddard/internal/broker"
	"github.com/goddard-mq/goddard/internal/broker/replica/mirror"
	"github.com/goddard-mq/goddard/internal/config"
	"github.com/goddard-mq/goddard/internal/controller"
	"github.com/goddard-mq/goddard/internal/observe/faultlog"
	"github.com/goddard-mq/goddard/internal/sleep"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

const (
	// sourcePause is the time between two searches for new groups, users and settings of the source. A cut-over
	// waits for the next search after a fault, so this must stay well below faultPatience in package clusteradmin.
	sourcePause = 2 * time.Second
	// mirrorIDs is the first broker id of the mirror's servers. No client pulls from such an id while there is a master.
	mirrorIDs = 1000
)

// watchSource copies what belongs to no single group, while this server has the leader of the controllers.
func (s *Site) watchSource(ctx context.Context) error {
	c := s.controller.Load()
	var failed faultlog.Fault
	defer s.fault.Store(nil)
	for view := c.Mirror(); view.Follows(); view = c.Mirror() {
		var err error
		pause := sourcePause / 10
		if view.Leads {
			round, cancel := context.WithTimeout(ctx, time.Minute)
			err, pause = errors.Join(s.findGroups(round, c), s.copyMetadata(round, c)), sourcePause
			cancel()
		}
		if s.fault.Store(&err); err != nil && ctx.Err() == nil {
			failed.FailedBecause(s.deps.Logger, slog.LevelWarn, "the mirror may lack groups, users or settings of its source, retrying", err)
		}
		if !sleep.For(ctx, pause) {
			return nil
		}
	}
	s.deps.Logger.Info("this cluster is promoted, so it copies nothing any more, and --mirror can be removed")
	return nil
}

// findGroups adds the groups of the source that the mirror lacks.
func (s *Site) findGroups(ctx context.Context, c *controller.Controller) error {
	masters, err := s.remote.Masters(ctx)
	if err == nil && len(masters) == 0 {
		err = errors.New("the name servers of the source know no broker")
	}
	for _, name := range slices.Sorted(maps.Keys(masters)) {
		if g := c.Mirror().Group(name); g == nil || g.Forgotten {
			err = cmp.Or(err, s.addMirrored(ctx, c, name, masters[name]))
		}
	}
	for _, g := range c.Mirror().Copied() {
		if _, listed := masters[g.Name]; err == nil && !listed && g.Phase == protocol.MirrorFollowing {
			err = fmt.Errorf("the source has no broker of %s. If the group was removed for good, run 'goddard mirror forget %[1]s'", g.Name)
		}
	}
	return err
}

// checkLeftSource returns an error if the source lists a group. The name servers of a lost site list none.
func (s *Site) checkLeftSource(ctx context.Context, group string) error {
	if s.remote == nil {
		return nil
	}
	masters, _ := s.remote.Masters(ctx)
	if _, listed := masters[group]; listed {
		return protocol.Errorf(protocol.IllegalOperation, "the source still has brokers of %s: drain the group there, and remove it first", group)
	}
	return nil
}

func (s *Site) addMirrored(ctx context.Context, c *controller.Controller, name string, master mirror.Master) error {
	if master.Addr == "" {
		return fmt.Errorf("group %.200q of the source has no master", name)
	}
	settings, err := s.remote.Settings(ctx, master.Addr)
	if err != nil {
		return err
	}
	g := controller.MirroredGroup{Name: name, Cluster: master.Cluster, Settings: map[string]string{}}
	g.Phase = protocol.MirrorFollowing
	trial := broker.DefaultConfig()
	for _, key := range slices.Concat(mirror.RequiredSettings, mirror.InheritedSettings) {
		if value, ok := settings[key]; ok {
			if _, err := config.Set(&trial, key, value); err == nil {
				g.Settings[key] = value
			} else if slices.Contains(mirror.RequiredSettings, key) {
				return fmt.Errorf("group %.200q cannot be mirrored: %w", name, err)
			} else {
				s.deps.Logger.Warn("the mirror does not take over a setting of its source", "group", name, "err", err)
			}
		}
	}
	return c.ChangeMirror(ctx, g)
}

// copyMetadata copies users and settings through the first group that reaches its source, until a group is promoted.
func (s *Site) copyMetadata(ctx context.Context, c *controller.Controller) (err error) {
	for _, b := range s.mirroredBrokers() {
		if state := b.MirrorStatus().State; c.Mirror().Promoted() == 0 && (state == protocol.MirrorFollowing || state == protocol.MirrorCopying) {
			return b.Mirror().CopyMetadata(ctx, s.metadata, s.deps.Access)
		}
	}
	return nil // the groups report why
}

func (s *Site) mirroredBrokers() (brokers []*broker.Broker) {
	for _, server := range s.deps.Brokers() {
		if b := server.Broker(); b.Mirror() != nil {
			brokers = append(brokers, b)
		}
	}
	return brokers
}

// ForBroker returns broker.Deps.Mirror, and puts the settings of the source into cfg.
func (s *Site) ForBroker(cfg *broker.Config) (*mirror.Site, error) {
	c, name := s.controller.Load(), cfg.Identity.Name
	if c == nil {
		return nil, nil
	}
	g := c.Mirror().Group(name)
	if g == nil { // added after the promotion
		cfg.Identity.Cluster = c.Info().Cluster
		return nil, nil
	}
	cfg.Identity.Cluster = g.Cluster
	return &mirror.Site{Settings: g.Settings, ID: c.Mirror().Site, Remote: s.remote, Standing: func() mirror.Standing {
		view := c.Mirror()
		standing := mirror.Standing{MirrorDecision: cmp.Or(view.Group(name), g).MirrorDecision, BrokerID: protocol.MasterID}
		if !view.Leads {
			standing.BrokerID = mirrorIDs + int64(view.Number)
		}
		return standing
	}}, setRequired(cfg, g.Settings)
}

// setRequired gives a broker those settings of the source without which its log cannot be read.
func setRequired(cfg *broker.Config, settings map[string]string) error {
	for key, value := range settings {
		if slices.Contains(mirror.RequiredSettings, key) {
			if _, err := config.Set(cfg, key, value); err != nil {
				return fmt.Errorf("take over a setting of the mirror's source: %w", err)
			}
		}
	}
	return nil
}
