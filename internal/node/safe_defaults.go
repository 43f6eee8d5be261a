// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package node

import (
	"cmp"
	"path/filepath"

	"github.com/goddard-mq/goddard/internal/broker"
	"github.com/goddard-mq/goddard/internal/broker/brokerconfig"
	"github.com/goddard-mq/goddard/internal/broker/replica/datasettings"
	"github.com/goddard-mq/goddard/internal/broker/state/inventory"
	"github.com/goddard-mq/goddard/internal/config"
	"github.com/goddard-mq/goddard/internal/config/safedefaults"
)

// HasUsedStore reports whether a broker has run on the directories of this server, or a backup was restored there.
func (c *Config) HasUsedStore() bool {
	fsys, b := c.Env.FS(), c.Broker
	_, err := fsys.Stat(filepath.Join(b.Store.Root, "config", "topics.json"))
	return err == nil || hasLog(fsys, logDirs(b, "")) || len(furtherGroupsWithLog(fsys, b)) > 0 || c.JoinedCluster()
}

// DefaultsOfData returns the set of defaults that the broker's store has recorded, or that an empty one is about to get.
// The broker of a server that joins a cluster gets the cluster's set instead.
func (c *Config) DefaultsOfData() string {
	root := c.Broker.Store.Root
	stored := datasettings.StoredDefaults(inventory.View(c.Env.FS(), root), root)
	if stored == safedefaults.Safe || c.HasUsedStore() {
		return stored
	}
	return cmp.Or(c.NewDefaults, stored)
}

// InheritsDefaults reports whether the broker copies a master from its first start, and so gets that master's defaults.
func (c *Config) InheritsDefaults() bool {
	return c.Mirror != nil || (c.Cluster == nil && c.Broker.Identity.Role == brokerconfig.Slave)
}

// createsSafeStore reports whether the broker must record the safe defaults by itself. In a cluster, the controllers
// record them.
func (c *Config) createsSafeStore() bool {
	return c.Cluster == nil && c.NewDefaults == safedefaults.Safe && !c.HasUsedStore()
}

// loadWithDefaults is like LoadFurther, and gives the settings that nobody has set the defaults of a set.
func (c *Config) loadWithDefaults(own []config.KV, set string) (*broker.Config, error) {
	loaded, err := c.LoadFurther(own)
	if err != nil {
		return nil, err
	}
	return loaded.Broker, safedefaults.Apply(loaded.Broker, set, loaded.Given)
}
