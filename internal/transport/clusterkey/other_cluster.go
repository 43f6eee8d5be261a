// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package clusterkey

import (
	"context"
	"net"
)

// DialOtherCluster connects to a server that may have another key, or none. Then it connects as a client does. Only what a client may see
// and send belongs on this connection.
func (k *Key) DialOtherCluster(ctx context.Context, addr string) (net.Conn, error) {
	if k.Shared() {
		conn, err := k.dialPlain(ctx, addr)
		if err != nil {
			return nil, err
		}
		if secured, err := k.connect(ctx, conn, requests); err == nil {
			return secured, nil
		}
		_ = conn.Close()
	}
	return k.dialWithoutKey(ctx, addr, k.TLS())
}
