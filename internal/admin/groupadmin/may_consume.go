// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package groupadmin

import (
	"context"
	"errors"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// MayConsume returns the refusal if the access control of all masters in a route refuses to let the caller consume a topic in a group.
// It returns the refusal of a mirror, too. It changes nothing. Other failures are no error.
func MayConsume(ctx context.Context, a *admin.Conn, route *protocol.TopicRouteData, topic, group string) (refusal error) {
	for _, b := range route.BrokerDatas {
		if b.Master() == "" {
			continue
		}
		_, refusal = a.Ask(ctx, b.Master(), &remoting.Command{
			Code: protocol.PollingInfo, Header: header.Of(&protocol.PollingInfoHeader{ConsumerGroup: group, Topic: topic}),
		})
		if !errors.Is(refusal, protocol.ErrAccessControl) && !errors.Is(refusal, protocol.ErrMirror) {
			return nil
		}
	}
	return refusal
}
