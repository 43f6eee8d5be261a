// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package node

import (
	"path/filepath"
	"slices"

	"github.com/goddard-mq/goddard/internal/access/namespace"
	"github.com/goddard-mq/goddard/internal/broker/brokerconfig"
	"github.com/goddard-mq/goddard/internal/cluster/metadata"
)

// HasUsedStore reports whether a broker has run on the directories of this server, or a backup was restored there.
func (c *Config) HasUsedStore() bool {
	return c.hasStore() || c.JoinedCluster()
}

// hasStore reports whether the directories of the brokers have topics or messages.
func (c *Config) hasStore() bool {
	fsys, b := c.Env.FS(), c.Broker
	_, err := fsys.Stat(filepath.Join(b.Store.Root, "config", "topics.json"))
	return err == nil || hasLog(fsys, logDirs(b, "")) || len(furtherGroupsWithLog(fsys, b)) > 0
}

// mayGetNamespaces reports whether this server may turn namespaces on unasked. That would rename the topics of clients
// that name a namespace, so the server must have no data, and its operator must not have chosen.
func (c *Config) mayGetNamespaces() bool {
	chosen := slices.Contains(c.Pinned, namespace.Setting) || slices.Contains(c.InFile, namespace.Setting)
	return !chosen && c.Mirror == nil && !c.hasStore()
}

// firstEntries returns the metadata of a cluster that this server creates, if its other servers have no data either.
func (c *Config) firstEntries() []metadata.Op {
	if !c.mayGetNamespaces() {
		return nil
	}
	return []metadata.Op{metadata.Put(metadata.Settings, namespace.Setting, metadata.Setting{Value: "true"})}
}

// CopiesMaster reports whether the broker copies a master from its first start.
func (c *Config) CopiesMaster() bool {
	return c.Mirror != nil || (c.Cluster == nil && c.Broker.Identity.Role == brokerconfig.Slave)
}
