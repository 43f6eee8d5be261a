// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package messagecmd

// Tells the user of 'consume --group' why the brokers do not serve the member. The client library only retries.

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"time"

	"github.com/goddard-mq/goddard/client"
	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/admin/groupadmin"
	"github.com/goddard-mq/goddard/internal/sleep"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// groupCheckInterval is the time between two checks of the group while the command is a member.
const groupCheckInterval = 5 * time.Second

// checkGroup returns an error if the group does not exist, has deliver.to=all, or has Kafka's clients as members.
// supported is false if the brokers do not know the request.
func (f *consumeFlags) checkGroup(
	ctx context.Context, a *admin.Conn, route *protocol.TopicRouteData, topic string,
) (supported bool, err error) {
	f.grown = f.grown || route.FirstQueues() > 0
	err = groupadmin.MayShareQueues(ctx, a, route, topic, f.group)
	switch {
	case err == nil:
		return true, nil
	case errors.Is(err, groupadmin.ErrNoConsumeMode):
		return false, nil
	case errors.Is(err, groupadmin.ErrDeliversToAll):
		err = fmt.Errorf("%w, as this command does: leave out --group to print all messages", err)
	}
	return true, fmt.Errorf("consume topic %s in group %s: %w", topic, f.group, err)
}

// runMember starts a member, and repeats checkGroup until that fails. It returns nil when ctx ends, or when the topic begins
// to grow. A missing group is only logged, because scripts may start the command before they create the group.
func (f *consumeFlags) runMember(ctx context.Context, c *client.Consumer, log *slog.Logger, topic string) error {
	if err := c.Start(ctx); err != nil {
		return err
	}
	a, err := f.Admin(0)
	if err != nil {
		return err
	}
	defer func() { _ = a.Close() }()
	for grown := f.grown; f.grown == grown && sleep.For(ctx, groupCheckInterval); {
		route, err := a.TopicRoute(ctx, topic)
		if err != nil {
			continue // the member keeps its last route during an outage
		}
		supported, err := f.checkGroup(ctx, a, route, topic)
		if errors.Is(err, groupadmin.ErrNoGroup) {
			log.Warn("waiting for the consumer group", "err", err)
		} else if err != nil {
			return err
		}
		if !supported {
			<-ctx.Done()
		}
	}
	return nil
}
