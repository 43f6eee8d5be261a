// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package groupadmin

import (
	"context"
	"errors"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/javajson"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// SetRequestMode sets whether a group pulls or pops from a topic, at the masters that have the topic. It returns the
// masters that have applied the change. It is an error if a broker group with the topic is down.
func SetRequestMode(
	ctx context.Context, a *admin.Conn, t admin.Target, mode protocol.MessageRequestMode,
) ([]admin.Broker, error) {
	masters, err := a.MastersOfTopic(ctx, t, mode.Topic)
	if err != nil {
		return nil, err
	}
	absent, err := a.AbsentWith(ctx, t, mode.Topic)
	if err != nil {
		return nil, err
	}
	body := javajson.Marshal(&mode, javajson.Bare)
	done, err := admin.Change("set the consume mode of group "+mode.ConsumerGroup, masters, func(b admin.Broker) error {
		_, err := a.ChangeMaster(ctx, &b, &remoting.Command{Code: protocol.SetMessageRequestMode, Body: body})
		return err
	})
	return done, errors.Join(err, admin.Missed(absent))
}
