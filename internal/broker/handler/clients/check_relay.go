// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package clients

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/goddard-mq/goddard/internal/broker/deferred/transaction"
	"github.com/goddard-mq/goddard/internal/broker/table/group"
	"github.com/goddard-mq/goddard/internal/sleep"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/javajson"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// checkRelayInterval is the time between two updates of a CheckRelay's producer groups at the new master.
const checkRelayInterval = 500 * time.Millisecond

// CheckRelay passes the transaction checks of a new master to the producers of the former one, during a planned stop.
// These producers do not connect to the new master before their next route refresh. So the former master joins their
// groups in their place, as a gRPC endpoint does. It forwards their answers like any other request.
type CheckRelay struct {
	Members      *group.Members
	Transactions *transaction.Manager
	ClientID     string
	// Master returns the address of the new master, or "".
	Master func() string
	// Stays reports whether a client keeps using this broker for a while.
	Stays func(group.Client) bool

	conn   *remoting.Conn
	joined map[string]bool // the producer groups that conn has joined
}

// Run keeps the broker in the groups of its producers until ctx ends. r must be the handler of client.
func (r *CheckRelay) Run(ctx context.Context, client *remoting.Client) {
	for ok := true; ok; ok = sleep.For(ctx, checkRelayInterval) {
		if addr := r.Master(); addr != "" {
			attempt, cancel := context.WithTimeout(ctx, RouteTimeout)
			_ = r.update(attempt, client, addr) // the next round tries again
			cancel()
		}
	}
}

// groups returns the producer groups whose checks can be passed on.
func (r *CheckRelay) groups() map[string]bool {
	groups := map[string]bool{}
	for name, producers := range r.Members.AllProducers() {
		stays := slices.ContainsFunc(producers, func(p group.Producer) bool { return r.Stays(p.Client) })
		if stays && !r.Transactions.SpansNamespaces(name) {
			groups[name] = true
		}
	}
	return groups
}

func (r *CheckRelay) update(ctx context.Context, client *remoting.Client, addr string) error {
	conn, err := client.Conn(ctx, addr)
	if err != nil {
		return err
	}
	if conn != r.conn {
		r.conn, r.joined = conn, map[string]bool{}
	}
	groups := r.groups()
	for name := range r.joined {
		if groups[name] {
			continue
		}
		leave := header.Of(protocol.UnregisterClientHeader{ClientID: r.ClientID, ProducerGroup: name})
		if _, err := conn.Call(ctx, &remoting.Command{Code: protocol.UnregisterClient, Header: leave}); err != nil {
			return err
		}
	}
	r.joined = groups
	for names := range slices.Chunk(slices.Collect(maps.Keys(groups)), MaxHeartbeatGroups) {
		hb := protocol.HeartbeatData{ClientID: r.ClientID}
		for _, name := range names {
			hb.ProducerDataSet = append(hb.ProducerDataSet, protocol.ProducerData{GroupName: name})
		}
		req := &remoting.Command{Code: protocol.HeartBeat, Body: javajson.Marshal(&hb, javajson.Bare)}
		if _, err := conn.Call(ctx, req); err != nil {
			return err
		}
	}
	return nil
}

// ServeCommand implements remoting.Handler for the requests of the new master.
func (r *CheckRelay) ServeCommand(x *remoting.Exchange) {
	var h protocol.CheckTransactionHeader
	if x.Request.Code != protocol.CheckTransactionState || header.Decode(x.Request.Fields, &h) != nil {
		x.ReplyTo().Send(&remoting.Command{Code: protocol.RequestCodeNotSupported})
		return
	}
	r.Transactions.PassCheck(&h, x.Request.Body)
}
