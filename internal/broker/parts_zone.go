// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package broker

import (
	"context"
	"time"

	"github.com/goddard-mq/goddard/internal/broker/state"
	"github.com/goddard-mq/goddard/internal/sleep"
)

// orderlyTopicsPause is the time between two searches for the topics that are read in order.
const orderlyTopicsPause = 5 * time.Second

// registerOrderlyTopics makes a master in a rack tell the name servers which topics have an orderly group. Name servers
// know only the settings of topics, and would let producers in zone mode move the keys of these.
func (b *Broker) registerOrderlyTopics(_ context.Context, d *Deps) error {
	if d.Rack == "" {
		return nil
	}
	b.state.Add(state.Component{Name: "topics with orderly groups", Run: func(ctx context.Context) error {
		for {
			b.registrar.SetReadInOrder(b.view.OrderlyTopics())
			if !sleep.For(ctx, orderlyTopicsPause) {
				return nil
			}
		}
	}})
	return nil
}
