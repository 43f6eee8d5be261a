// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package servercmd

import (
	"context"
	"log/slog"
	"slices"
	"strings"

	"github.com/goddard-mq/goddard/internal/config"
	"github.com/goddard-mq/goddard/internal/node"
)

// reloader passes settings that have changed since the start to the running servers.
type reloader struct {
	load    func() (*settings, error)
	changes chan<- node.Changes
	old     roleValues
	misread map[config.KV]string // at the start, see config.Loaded
}

// roleValues are the settings of each role as text.
type roleValues struct{ nameServer, broker map[string]string }

// valuesOf returns the settings as they were loaded. Servers complete them at the start.
func valuesOf(c *node.Config) roleValues {
	var v roleValues
	if c.NameServer != nil {
		v.nameServer = valueMap(c.NameServer)
	}
	if c.Broker != nil {
		v.broker = valueMap(c.Broker)
	}
	return v
}

func valueMap(ptr any) map[string]string {
	values := map[string]string{}
	for _, kv := range config.List(ptr) {
		values[kv.Key] = kv.Value
	}
	return values
}

// changed returns the settings in the Config at ptr whose entries in old and next differ.
func changed(old, next map[string]string, ptr any) (changes []config.KV) {
	for _, kv := range config.List(ptr) {
		if next[kv.Key] != old[kv.Key] {
			changes = append(changes, kv)
		}
	}
	return changes
}

// reload loads the settings again. If there is an error, nothing changes.
func (r *reloader) reload(ctx context.Context, logger *slog.Logger) {
	next, err := r.load()
	if err != nil {
		logger.Error("SIGHUP: no setting was changed, because the new ones are not valid", "err", err)
		return
	}
	if unsupported := next.loaded.Unsupported(); len(unsupported) > 0 {
		logger.Error("SIGHUP: no setting was changed, because some are not supported", "err", unsupported)
		return
	}
	var faults []string // a typing error must not reset a setting of a running server
	for kv, warning := range next.loaded.Misread {
		if r.misread[kv] == "" {
			faults = append(faults, warning)
		}
	}
	if slices.Sort(faults); len(faults) > 0 {
		logger.Error("SIGHUP: no setting was changed, because the new ones are not valid", "err", strings.Join(faults, "; "))
		return
	}
	var c node.Changes
	values := valuesOf(&next.node)
	if next.node.NameServer != nil {
		c.NameServer = changed(r.old.nameServer, values.nameServer, next.node.NameServer)
	}
	if next.node.Broker != nil {
		c.Broker = changed(r.old.broker, values.broker, next.node.Broker)
	}
	for _, kv := range c.Broker {
		if !next.isGiven(kv.Key) {
			c.Removed = append(c.Removed, kv.Key)
		}
	}
	logger.Info("SIGHUP: settings loaded again", "changed", len(c.NameServer)+len(c.Broker))
	select {
	case r.changes <- c:
		r.old = values
	case <-ctx.Done():
	}
}
