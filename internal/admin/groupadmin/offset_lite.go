// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package groupadmin

import (
	"context"
	"fmt"
	"slices"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// A lite group may have a million lite topics, so its plan has one change for each broker, and the broker computes the offsets.

// liteChange is the change of a lite group at a broker.
type liteChange struct {
	request protocol.LiteMoveHeader
	effect  protocol.LiteMove
}

// isLite reports whether queues are those of a lite group.
func isLite(queues []queueState) bool {
	return slices.ContainsFunc(queues, func(q queueState) bool { return q.id == protocol.AllLiteTopics })
}

func errLiteQueues(group, topic string) error {
	return admin.Invalid("group %s reads the lite topics of %s, not its queues: move it to the beginning, the end or a time, without a queue", group, topic)
}

// addLite adds the changes of a lite group at the brokers of some queues.
func (p *OffsetPlan) addLite(ctx context.Context, a *admin.Conn, queues []queueState, h protocol.LiteMoveHeader) error {
	for _, q := range queues {
		resp, err := a.Ask(ctx, q.broker.Addr, &remoting.Command{Code: protocol.PreviewLiteMove, Header: header.Of(&h)})
		if err != nil {
			return fmt.Errorf("ask %s for the offsets in the lite topics of %s: %w", q.broker, h.Topic, err)
		}
		effect, err := admin.Read[protocol.LiteMove](resp, "the offsets in lite topics")
		if err != nil {
			return err
		}
		p.Changes = append(p.Changes, OffsetChange{
			Broker: q.broker, Topic: h.Topic, QueueID: protocol.AllLiteTopics, From: effect.From, To: effect.To, End: q.end, lite: &liteChange{h, *effect},
			afterNewest: q.afterNewest,
		})
	}
	return nil
}

func (c *liteChange) apply(ctx context.Context, a *admin.Conn, b admin.Broker) error {
	h := c.request
	if h.Source == "" {
		_, err := resetAt(ctx, a, b, &protocol.ResetOffsetHeader{Topic: h.Topic, Group: h.Group, Timestamp: h.Timestamp, IsForce: true}, nil)
		return err
	}
	_, err := a.ChangeMaster(ctx, &b, &remoting.Command{
		Code: protocol.CloneGroupOffset, Header: header.Of(&protocol.CloneOffsetHeader{SrcGroup: h.Source, DestGroup: h.Group, Topic: h.Topic}),
	})
	return err
}
