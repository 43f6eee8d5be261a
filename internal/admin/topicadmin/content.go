// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package topicadmin

import (
	"context"
	"errors"
	"sync/atomic"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/parallel"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Content is what one broker stores of a topic. A field is nil if the broker has not reported it.
type Content struct {
	Messages *int64              `json:"messages,omitempty"`
	Size     *protocol.TopicSize `json:"size,omitempty"`
}

// contentRequests is the number of topics for which Contents asks a broker at the same time.
const contentRequests = 4

// Contents returns what a broker stores of each topic, in the order of the topics. A refused request, for example
// without the right, only leaves a field nil. If the broker does not respond, Contents asks for no further topics, and
// returns the error together with the results so far.
func Contents(ctx context.Context, a *admin.Conn, b admin.Broker, topics []string) ([]Content, error) {
	contents := make([]Content, len(topics))
	var failure atomic.Pointer[error]
	parallel.For(contentRequests, len(topics), func(i int) {
		if failure.Load() != nil {
			return
		}
		var err error
		contents[i], err = contentAt(ctx, a, b, topics[i])
		if _, refused := errors.AsType[*protocol.Error](err); err != nil && !refused {
			failure.Store(&err)
		}
	})
	if err := failure.Load(); err != nil {
		return contents, *err
	}
	return contents, nil
}

func contentAt(ctx context.Context, a *admin.Conn, b admin.Broker, topic string) (Content, error) {
	spans, err := RangesAt(ctx, a, b, topic)
	if err != nil {
		return Content{}, err
	}
	var messages int64
	for i := range spans {
		messages += spans[i].Count()
	}
	size, err := sizeAt(ctx, a, b, topic)
	if err != nil {
		return Content{Messages: &messages}, err
	}
	messages = max(messages-size.RemovedMessages, 0)
	return Content{Messages: &messages, Size: size}, nil
}
