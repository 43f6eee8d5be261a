// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package proxy

// The memory of messages on their way to a client. See also metered.Fetch and package outlet.

import (
	"context"
	"errors"
	"fmt"

	pb "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"

	"github.com/goddard-mq/goddard/internal/budget"
	"github.com/goddard-mq/goddard/internal/proxy/outlet"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/message"
)

// noMemory returns the result of a receive or pull whose time has ended in a wait for memory. Clients simply ask again.
func noMemory(err error) error { return fmt.Errorf("%w: %w", errNoMessage, err) }

// endResponse ends a response. It closes the connection if the client has not read the messages within the time limit of the call, because
// nothing else would free them.
func endResponse(ctx context.Context, out *outlet.Response, messages int) {
	if messages > 0 && errors.Is(context.Cause(ctx), errCallLimit) {
		connectionOf(ctx).Abort()
	}
	out.End()
}

// incomingWithin is newIncoming, but first reserves the memory of a decompressed body. That memory is nil for other bodies.
func incomingWithin(
	ctx context.Context, topic *pb.Resource, r *message.Record, client remoting.Language,
) (*incoming, *budget.Reservation, error) {
	if r.SysFlag&message.FlagCompressed == 0 {
		m := incomingOf(topic, r, r.Body, true, client)
		connectionOf(ctx).setStoreHost(&m.Message)
		return m, nil, nil
	}
	memory := new(connectionOf(ctx).Reservation())
	var plain []byte
	var damage error
	err := memory.Expand(ctx, len(r.Body), message.DefaultMaxDecompressed, func(limit int) (int, bool) {
		plain, damage = decompress(r.Body, r.SysFlag, limit)
		return cap(plain), !errors.Is(damage, message.ErrTooLarge)
	})
	if err != nil {
		memory.Release()
		return nil, nil, err
	}
	m := incomingOf(topic, r, plain, damage == nil, client)
	connectionOf(ctx).setStoreHost(&m.Message)
	return m, memory, nil
}
