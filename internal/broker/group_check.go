// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package broker

import (
	"github.com/goddard-mq/goddard/internal/broker/groupcheck"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// groupCheckHandler serves CHECK_CONSUMER_GROUPS (900001), a request of Goddard's own. It returns the faults that the last
// check of consumer groups found.
type groupCheckHandler struct{ checker *groupcheck.Checker }

func (h *groupCheckHandler) serve(x *remoting.Exchange) (*remoting.Command, error) {
	var req protocol.CheckGroupsHeader
	if err := header.Decode(x.Request.Fields, &req); err != nil {
		return nil, err
	}
	return jsonAnswer(h.checker.Faults(req.Group)), nil
}
