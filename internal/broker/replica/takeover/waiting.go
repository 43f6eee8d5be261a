// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package takeover

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"time"

	"github.com/goddard-mq/goddard/internal/broker/state"
	"github.com/goddard-mq/goddard/internal/store"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/javajson"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// LogBeginField turns CHECK_TAKEOVER into a question to the master: what does a copy lack whose log begins at this
// physical offset?
const LogBeginField = "logBegin"

const waitingTimeout = 5 * time.Second

// Waiting checks that a copy has the messages that its master has not delivered yet, such as timed ones. A copy with a
// full disk removes them, because it could otherwise never copy their move or their delivery.
type Waiting struct{ Store *store.Store }

// Component returns the comparison as a part of the state, like Queues.Component.
func (c Waiting) Component() state.Component {
	return state.Component{Name: "undelivered messages of the master", LackKind: protocol.LackQueues, Compare: c.compare}
}

func (c Waiting) compare(ctx context.Context, m state.Master) error {
	begin, _ := c.Store.LogRange()
	if begin == 0 {
		return nil
	}
	req := &remoting.Command{Code: protocol.CheckTakeover}
	req.Fields.Add(LogBeginField, strconv.FormatInt(begin, 10))
	resp, err := m.Call(ctx, waitingTimeout, req)
	if protocol.HasCode(err, protocol.RequestCodeNotSupported, protocol.NoPermission) {
		return nil // These are the answers of a Java broker.
	}
	var lacks []protocol.Lack
	if err == nil {
		err = javajson.Unmarshal(resp.Body, &lacks)
	}
	if err != nil {
		return fmt.Errorf("the undelivered messages could not be compared: %w", err)
	}
	if len(lacks) > 0 {
		return errors.New(lacks[0].Text)
	}
	return nil
}
