// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// CHECK_TAKEOVER (901604, Goddard only). See state.State.Lacks and package takeover.

package replicas

import (
	"github.com/goddard-mq/goddard/internal/broker/handler"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/javajson"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// CheckTakeover serves protocol.CheckTakeover.
func (h *ReplicaHandler) CheckTakeover(x *remoting.Exchange) (*remoting.Command, error) {
	ctx, cancel := handler.WhileConnected(x.Conn)
	defer cancel()
	return &remoting.Command{Body: javajson.Marshal(append([]protocol.Lack{}, h.Role.CheckTakeover(ctx)...), javajson.Standard)}, nil
}
