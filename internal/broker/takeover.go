// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package broker

// CHECK_TAKEOVER (901604, Goddard only). See state.State.Lacks and package takeover.

import (
	"context"
	"time"

	"github.com/goddard-mq/goddard/internal/broker/replica/takeover"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/javajson"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// addComparisons adds the parts of the test that belong to no single table.
func (b *Broker) addComparisons(context.Context, *Deps) error {
	b.state.Add(takeover.Queues{Store: b.store, Topics: b.topics, Retention: func() time.Duration { return b.cfg.Load().Store.Retention.Reserved }}.Table())
	return nil
}

func (h *replicaHandler) checkTakeover(x *remoting.Exchange) (*remoting.Command, error) {
	ctx, cancel := whileConnected(x.Conn)
	defer cancel()
	return &remoting.Command{Body: javajson.Marshal(append([]protocol.Lack{}, h.role.CheckTakeover(ctx)...), javajson.Standard)}, nil
}
