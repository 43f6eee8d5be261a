// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package node

import (
	"cmp"
	"fmt"
	"net"
	"path/filepath"

	"github.com/goddard-mq/goddard/internal/backup"
	"github.com/goddard-mq/goddard/internal/broker"
	"github.com/goddard-mq/goddard/internal/broker/brokerconfig"
	"github.com/goddard-mq/goddard/internal/broker/replica/replication"
	"github.com/goddard-mq/goddard/internal/config"
	"github.com/goddard-mq/goddard/internal/controller"
	"github.com/goddard-mq/goddard/internal/disk/vfs"
)

// GroupsWith returns the names of the broker groups that a server of a cluster can run if first is its first one.
func GroupsWith(first string) []string {
	return (&controller.State{DefaultGroup: first, GroupCount: MaxGroups}).ServerGroups()
}

// joinOnlyItself makes a server that has neither a cluster nor servers to join create a cluster alone. A server with the broker groups of a
// restored cluster does so.
func (n *node) joinOnlyItself() {
	c, s := n.cfg.Cluster, n.cfg.NameServer
	if len(c.Join) > 0 || controller.IsMember(n.cfg.Env.FS(), c.Dir) || s == nil || n.cfg.Broker == nil {
		return
	}
	host := cmp.Or(c.Advertise, s.Listen.Bind)
	if isUnspecified(host) { // servers that join later get this address
		addr, _, _ := brokerconfig.Advertised(n.cfg.Broker.Identity)
		host, _, _ = net.SplitHostPort(addr)
	}
	c.Join = []string{hostPort(cmp.Or(host, "127.0.0.1"), s.Listen.Port)}
}

// acceptRestoredEdit makes the restored settings valid if an operator has edited them at a server without controllers.
func (n *node) acceptRestoredEdit() error {
	if n.joinedEarlier || n.cfg.ControllerDir == "" {
		return nil
	}
	path := filepath.Join(filepath.Dir(n.cfg.ControllerDir), backup.SettingsFile)
	return config.AcceptEdit(n.cfg.Env.FS(), path, n.log)
}

// restoredGroup returns the group whose messages the first store has, if a restore has made the data directory. Otherwise it returns "".
func restoredGroup(fsys vfs.FS, b *broker.Config) string {
	text, err := backup.ReadSettings(fsys, filepath.Dir(b.Store.Root))
	if _, deleted := fsys.Stat(logDirs(b, "")[0]); err != nil || deleted != nil {
		return ""
	}
	group := b.Identity.Name
	properties, _ := config.ParseProperties(text) // a faulty file is reported when the settings are loaded
	for _, p := range properties {
		if p.Key == "brokerName" {
			group = p.Value
		}
	}
	group = cmp.Or(replication.StoredName(fsys, b.Store.Root), group)
	if replication.StoredName(fsys, b.Store.Root+"-"+group) != "" { // the group has left this server and returned, and the first store is a new one
		return ""
	}
	return group
}

// checkRestoredName returns an error if brokerName would rename a restored group in a cluster. Two groups could then
// have one name, and the messages of one would replace those of the other. A broker without controllers only warns,
// because it removes no messages, and may have run under the new name for a long time.
func (n *node) checkRestoredName() error {
	b := n.cfg.Broker
	group := restoredGroup(n.cfg.Env.FS(), b)
	if group == "" || group == b.Identity.Name || n.assigned() {
		return nil
	}
	file := filepath.Join(filepath.Dir(b.Store.Root), backup.SettingsFile)
	if n.controller == nil {
		n.log.Warn("brokerName renames the restored group: make sure that no other group has the new name, "+
			"and write it into the file too", "restored", group, "brokerName", b.Identity.Name, "file", file)
		return nil
	}
	return fmt.Errorf("the restored messages belong to the broker group %s, but brokerName is %s: remove the setting. "+
		"To rename a group, change brokerName in %s directly after the restore", group, b.Identity.Name, file)
}

// inFirstStore reports whether the broker of a group uses the directories in the settings. The others add the name of their group to these.
// The first store belongs to the first group of the cluster, unless another group was restored there.
func (n *node) inFirstStore(group string) bool {
	b := n.cfg.Broker
	if n.restored != "" {
		return group == n.restored
	}
	// The restored group may have left this server since.
	return group == b.Identity.Name && (hasLog(n.cfg.Env.FS(), logDirs(b, "")) || replication.StoredName(n.cfg.Env.FS(), b.Store.Root+"-"+group) == "")
}
