// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package node

import (
	"github.com/goddard-mq/goddard/internal/access/activity"
	"github.com/goddard-mq/goddard/internal/cluster/dataformat"
)

// openActivity returns the record of what users do. It is saved for the last time after all roles have stopped.
func (n *node) openActivity() *activity.Log {
	cfg := activity.Config{FS: n.cfg.Env.PrivateFS(), Now: n.now, Logger: n.log, MaySave: n.maySaveActivity}
	if n.cfg.ActivityDir == "" || n.cfg.passesActivity() {
		return activity.New(cfg)
	}
	cfg.Dir = n.cfg.ActivityDir
	log := activity.New(cfg)
	n.background("activity of users", log.Run)
	return log
}

// passesActivity reports whether the process is a gRPC endpoint that runs alone. Nobody can ask it, so it passes its rows to a master.
func (c *Config) passesActivity() bool { return c.Broker == nil && c.copiesUsers() }

// maySaveActivity reports whether the upgrade is finished. A process with neither brokers nor a cluster has no data format.
func (n *node) maySaveActivity() bool {
	if servers := n.local.all(); len(servers) > 0 {
		return servers[0].Broker().FinishedFormat() >= dataformat.V11
	}
	return (n.cfg.Broker == nil && n.cfg.Cluster == nil) || n.clusterFormat() >= dataformat.V11
}
