// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package clusterkey

import (
	"log/slog"
	"net/netip"

	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Missing returns an error with NO_PERMISSION for a request that needs the key and comes from a caller without it. It returns nil if there
// is no shared key, or if it is optional.
func (k *Key) Missing(addr netip.AddrPort, what string) error {
	if !k.Shared() {
		return nil
	}
	if k.optional {
		k.missing.Failed(k.log, slog.LevelInfo, "another server does not use the cluster key yet", "addr", addr.String(), "request", what)
		return nil
	}
	k.missing.Failed(k.log, slog.LevelWarn, "request refused: it needs the cluster key. If it comes from a server of this cluster, start that with the same --cluster-key-file",
		"addr", addr.String(), "request", what)
	return protocol.Errorf(protocol.NoPermission, "%s needs the key of this cluster: servers need the same --cluster-key-file, and commands the same file in GODDARD_CLUSTER_KEY_FILE", what)
}
