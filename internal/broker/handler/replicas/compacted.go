// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// READ_COMPACTED (901400): Goddard only.

package replicas

import (
	"github.com/goddard-mq/goddard/internal/broker/upkeep/compact"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// CompactedHandler serves the request named above.
type CompactedHandler struct{ Compactor *compact.Compactor }

// Read serves protocol.ReadCompacted.
func (h CompactedHandler) Read(x *remoting.Exchange) (*remoting.Command, error) {
	var req protocol.ReadCompactedHeader
	if err := header.Decode(x.Request.Fields, &req); err != nil {
		return nil, err
	}
	head, records, err := h.Compactor.Serve(&req)
	if err != nil {
		return nil, err
	}
	return &remoting.Command{Header: header.Of(head), Body: records}, nil
}
