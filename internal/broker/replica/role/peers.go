// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package role

import (
	"context"
	"time"

	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/transport/response"
)

// Peer is another broker of the group.
type Peer struct {
	client *remoting.Client
	addr   string
}

// Peers returns the other brokers of the group, first those in the in-sync set. Without controllers, the result is empty.
func (r *Role) Peers(ctx context.Context) ([]Peer, error) {
	f, ok := r.mode.(*failover)
	if !ok {
		return nil, nil
	}
	others, err := f.others(ctx)
	var peers []Peer
	for _, other := range others {
		peers = append(peers, r.PeerAt(other.BrokerAddr))
	}
	return peers, err
}

// PeerAt returns the broker at an address.
func (r *Role) PeerAt(addr string) Peer { return Peer{r.d.Client, addr} }

// Call sends a request whose response may be large. A response with another code than SUCCESS is a *protocol.Error.
func (p Peer) Call(ctx context.Context, timeout time.Duration, req *remoting.Command) (*remoting.Command, error) {
	return response.Check(p.client.Download(ctx, p.addr, req, timeout))
}
