// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package backup

import (
	"context"
	"encoding/json"
	"slices"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/admin/clusteradmin"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Identity identifies a cluster. Its name does not: a restored copy has the same name, and so have all clusters with the default.
type Identity struct {
	name    string
	origins []protocol.BackupOrigin // of its brokers
}

// Identify asks the brokers of a cluster for their ids. One response is enough.
func Identify(ctx context.Context, a *admin.Conn, cluster string) (Identity, error) {
	nodes, err := a.Nodes(ctx, admin.Target{Cluster: cluster})
	if err != nil {
		return Identity{}, err
	}
	origins, err := admin.Each("ask for the id of the cluster", nodes, func(n admin.Node) (o protocol.BackupOrigin, err error) {
		content, _, err := clusteradmin.ReadBackup(ctx, a, n.Addr, &protocol.ReadBackupHeader{Part: protocol.BackupIDs})
		if err == nil {
			err = json.Unmarshal(content, &o)
		}
		return o, err
	})
	if id := (Identity{cluster, origins}); id.known() {
		return id, nil
	}
	return Identity{name: cluster}, err
}

// Identity returns the cluster of which the backup was made.
func (m *Manifest) Identity() Identity {
	id := Identity{name: m.Cluster}
	for _, g := range m.Groups {
		id.origins = append(id.origins, g.Origin)
	}
	return id
}

func (id Identity) known() bool {
	return slices.ContainsFunc(id.origins, func(o protocol.BackupOrigin) bool { return o != protocol.BackupOrigin{} })
}

// Unconfirmed reports whether a broker has changed its address, and may run on a disk snapshot of the cluster with these ids.
func (id Identity) Unconfirmed() bool {
	return slices.ContainsFunc(id.origins, func(o protocol.BackupOrigin) bool { return o.Unconfirmed })
}

// replacedBy reports whether a backup is as good for a schedule as one that this cluster would make. That of a server
// which may run on a snapshot is not.
func (id Identity) replacedBy(m *Manifest) bool {
	return id.Owns(m) && (id.Unconfirmed() || !m.Identity().Unconfirmed())
}

// Owns reports whether a backup is known to be of this cluster. The ids of the clusters decide if both sides have one, otherwise a common store.
func (id Identity) Owns(m *Manifest) bool {
	return id.name == m.Cluster && slices.ContainsFunc(m.Groups, func(g Group) bool {
		return slices.ContainsFunc(id.origins, func(o protocol.BackupOrigin) bool {
			if o.Cluster != "" && g.Origin.Cluster != "" {
				return o.Cluster == g.Origin.Cluster
			}
			return o.Store != "" && o.Store == g.Origin.Store
		})
	})
}
