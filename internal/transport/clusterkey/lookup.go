// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package clusterkey

import (
	"context"
	"net/netip"

	"github.com/goddard-mq/goddard/internal/transport/resolve"
)

// resolver is a Config.Dialer whose network has its own DNS, like a simulated one.
type resolver interface {
	Lookup(ctx context.Context, host string) ([]netip.Addr, error)
}

// Lookup returns the addresses that a host name has for the connections of this server. k may be nil.
func (k *Key) Lookup(ctx context.Context, host string) ([]netip.Addr, error) {
	if k != nil {
		if own, ok := k.dialer.(resolver); ok {
			return own.Lookup(ctx, host)
		}
	}
	return resolve.System.Lookup(ctx, host)
}
