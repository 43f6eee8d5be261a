// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package node

import (
	"path/filepath"

	"github.com/goddard-mq/goddard/internal/broker/brokerconfig"
)

// HasUsedStore reports whether a broker has run on the directories of this server, or a backup was restored there.
func (c *Config) HasUsedStore() bool {
	fsys, b := c.Env.FS(), c.Broker
	_, err := fsys.Stat(filepath.Join(b.Store.Root, "config", "topics.json"))
	return err == nil || hasLog(fsys, logDirs(b, "")) || len(furtherGroupsWithLog(fsys, b)) > 0 || c.JoinedCluster()
}

// CopiesMaster reports whether the broker copies a master from its first start.
func (c *Config) CopiesMaster() bool {
	return c.Mirror != nil || (c.Cluster == nil && c.Broker.Identity.Role == brokerconfig.Slave)
}
