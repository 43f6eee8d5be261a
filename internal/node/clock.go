// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package node

import (
	"context"
	"slices"
	"time"

	"github.com/goddard-mq/goddard/internal/cluster/clock"
	"github.com/goddard-mq/goddard/internal/cluster/reach"
	"github.com/goddard-mq/goddard/internal/transport/identity"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// now returns the time of day for all parts of the server.
func (n *node) now() time.Time { return n.clock.Now() }

// startClock begins to compare the clock with those of the controllers. It waits for the first result, so that brokers do not open their
// stores with a wrong time.
func (n *node) startClock(ctx context.Context) error {
	n.registry.MustRegister(n.clock.Metric())
	var configured []string
	if b := n.cfg.Broker; b != nil && b.Replication.Controller {
		configured = slices.Clone(b.Replication.Controllers)
	}
	peers := clock.Peers{
		Self: n.identity().ID,
		Ask:  n.readClock,
		Addrs: func() []string {
			if c := n.self.controller.Load(); c != nil {
				return c.Peers()
			}
			if brokers := n.local.all(); len(brokers) > 0 && len(configured) > 0 {
				return brokers[0].Config().Replication.Controllers // the setting can change
			}
			return configured
		},
	}
	n.background("clock", func(ctx context.Context) error {
		n.clock.Run(ctx, peers, n.log)
		return nil
	})
	select {
	case <-n.clock.Checked():
	case <-ctx.Done():
	}
	return nil
}

// readClock asks another server for its times. The request is also the probe of the link to that server.
func (n *node) readClock(ctx context.Context, addr string) (clock.Reading, error) {
	began := time.Now()
	id, err := askIdentity(ctx, n.shared.controllers, addr)
	if c := n.self.controller.Load(); c != nil {
		c.NoteProbe(addr, id.ID, reach.Probe{Began: began, Ended: time.Now(), Answered: err == nil, Report: id.LinkReport})
	}
	r := clock.Reading{Server: id.ID, Machine: time.UnixMicro(id.MachineTime)}
	if id.AgreedTime != 0 {
		r.Agreed = time.UnixMicro(id.AgreedTime)
	}
	return r, err
}

// askIdentity asks another server who it is.
func askIdentity(ctx context.Context, client *remoting.Client, addr string) (id protocol.ServerIdentity, err error) {
	conn, err := client.Conn(ctx, addr)
	if err != nil {
		return id, err
	}
	resp, err := conn.Call(ctx, &remoting.Command{Code: protocol.GetServerIdentity})
	if err != nil {
		client.Retire(addr, conn) // the machine may be gone without closing the connection
		return id, err
	}
	return identity.Decode(resp)
}
