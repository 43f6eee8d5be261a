// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// CHECK_TAKEOVER (901604, Goddard only). See state.State.Lacks and package takeover.

package replicas

import (
	"strconv"

	"github.com/goddard-mq/goddard/internal/broker/handler"
	"github.com/goddard-mq/goddard/internal/broker/replica/takeover"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/javajson"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// CheckTakeover serves protocol.CheckTakeover.
func (h *ReplicaHandler) CheckTakeover(x *remoting.Exchange) (*remoting.Command, error) {
	if text, fromCopy := x.Request.Fields.Get(takeover.LogBeginField); fromCopy {
		begin, err := strconv.ParseInt(string(text), 10, 64)
		if err != nil {
			return nil, protocol.Errorf(protocol.SystemError, "%s must be a physical offset", takeover.LogBeginField)
		}
		return lacksResponse(h.State.LacksOfCopy(begin)), nil
	}
	ctx, cancel := handler.WhileConnected(x.Conn)
	defer cancel()
	return lacksResponse(h.Role.CheckTakeover(ctx)), nil
}

func lacksResponse(lacks []protocol.Lack) *remoting.Command {
	return &remoting.Command{Body: javajson.Marshal(append([]protocol.Lack{}, lacks...), javajson.Standard)}
}
