// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package accessadmin

import (
	"slices"

	"github.com/goddard-mq/goddard/internal/admin/clusteradmin"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Unprotected returns the addresses of the brokers that serve everybody, if other brokers of their cluster enforce access control. infos
// is the result of ExtendedNodeInfos.
func Unprotected(infos []clusteradmin.NodeInfo) (addrs []string) {
	protected := map[string]bool{}
	for i := range infos {
		if n := &infos[i]; n.Table[protocol.AccessControlKey] == protocol.AccessOn {
			protected[n.Cluster] = true
		}
	}
	for i := range infos {
		if n := &infos[i]; protected[n.Cluster] && n.Table[protocol.GoddardVersionKey] != "" && n.Table[protocol.AccessControlKey] != protocol.AccessOn {
			addrs = append(addrs, n.Addr)
		}
	}
	slices.Sort(addrs)
	return addrs
}
