// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package proxy

// Brokers without enableNamespaces bind a topic to one namespace, see package binding. The proxy's requests for messages
// name no namespace, so it asks the brokers separately.

import (
	"context"
	"errors"
	"sync/atomic"

	"github.com/goddard-mq/goddard/internal/access/namespace"
	"github.com/goddard-mq/goddard/internal/parallel"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// maxBindingCalls is the number of brokers that are asked at once.
const maxBindingCalls = 16

// bindingQuery is the header of a GET_MAX_OFFSET in a namespace, which binds the topic as a send would.
type bindingQuery struct {
	Topic     string `header:"topic"`
	QueueID   int32  `header:"queueId"`
	Namespace string `header:"ns"`
}

// checkBinding returns an error if a request names an ignored namespace, and its topic belongs to another one. It must be
// called after the rights are checked, and may block.
func (s *service) checkBinding(ctx context.Context, req any, topic string) error {
	if !s.namespaces.HasIgnored() {
		return nil
	}
	name, _ := namespaceOf(ctx, req)
	if name == "" {
		return nil
	}
	if mode, err := s.cluster.namespaceMode(ctx); err != nil || mode != namespace.Off {
		return err
	}
	query := bindingQuery{Topic: topic, Namespace: name[:min(len(name), namespace.MaxLength)]}
	refusal, err := s.cluster.bindings.Get(ctx, query, recent)
	if err == nil && refusal != nil {
		return refusal
	}
	return err
}

// fetchBinding returns the refusal of a master of the topic, or nil. A master that does not answer must not stop the others.
func (c *cluster) fetchBinding(ctx context.Context, query bindingQuery) (*protocol.Error, error) {
	route, err := c.routes.Get(ctx, query.Topic, refreshAfter)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, lookupTimeout)
	defer cancel()
	var refusal atomic.Pointer[protocol.Error]
	parallel.Each(maxBindingCalls, route.brokers, func(_ int, g protocol.BrokerData) {
		master := c.remoteAt(g.BrokerName, g.Master())
		if master == nil {
			return
		}
		err := master.ask(ctx, protocol.GetMaxOffset, query, nil)
		if answer, ok := errors.AsType[*protocol.Error](err); ok && errors.Is(err, protocol.ErrOtherNamespace) {
			refusal.Store(answer)
		}
	})
	return refusal.Load(), nil
}
