// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package topicadmin

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"sync"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/parallel"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Contents is what one broker stores, by topic.
type Contents map[string]protocol.TopicContent

const (
	// topicsPerRequest limits the names in one request, so that it fits into a frame.
	topicsPerRequest = 20_000
	// contentRequests is the number of topics for which contentsOneByOne asks a broker at the same time.
	contentRequests = 4
)

// ContentsAt returns what a broker stores of some topics. The result lacks the topics that the broker does not have, and
// those that the user has no right to. If the broker does not respond, ContentsAt returns the error together with the
// results so far.
func ContentsAt(
	ctx context.Context, a *admin.Conn, b admin.Broker, topics []string, parts protocol.TopicContentsHeader,
) (Contents, error) {
	contents := Contents{}
	for len(topics) > 0 {
		asked := topics[:min(len(topics), topicsPerRequest)]
		resp, err := a.Ask(ctx, b.Addr, &remoting.Command{
			Code:   protocol.GetTopicContents,
			Header: header.Of(&parts),
			Body:   protocol.JoinTopics(asked),
		})
		if isRefusal(err) { // The broker is RocketMQ's, or the user lacks the right to one topic.
			return contents, contentsOneByOne(ctx, a, b, topics, parts, contents)
		}
		if err != nil {
			return contents, err
		}
		answer, err := admin.Read[protocol.TopicContents](resp, "the contents of the topics")
		if err != nil {
			return contents, err
		}
		if answer.Answered < 1 || int(answer.Answered) > len(asked) {
			return contents, fmt.Errorf("read the contents of the topics: %d of %d are answered", answer.Answered, len(asked))
		}
		maps.Copy(contents, answer.Topics)
		topics = topics[answer.Answered:]
	}
	return contents, nil
}

// isRefusal reports whether err is a response of a server.
func isRefusal(err error) bool {
	_, refused := errors.AsType[*protocol.Error](err)
	return refused
}

// contentsOneByOne adds topics to contents with requests that all brokers know. It stops when the broker does not respond.
func contentsOneByOne(
	ctx context.Context, a *admin.Conn, b admin.Broker, topics []string, parts protocol.TopicContentsHeader, contents Contents,
) error {
	ctx, stop := context.WithCancelCause(ctx)
	defer stop(nil)
	var mu sync.Mutex
	parallel.For(contentRequests, len(topics), func(i int) {
		if ctx.Err() != nil {
			return
		}
		content, err := contentAt(ctx, a, b, topics[i], parts)
		if err != nil && !isRefusal(err) {
			stop(err)
		}
		if content != nil {
			mu.Lock()
			defer mu.Unlock()
			contents[topics[i]] = *content
		}
	})
	return context.Cause(ctx)
}

// contentAt returns nil if the broker does not have the topic. If only the size is unknown, it returns both the content
// and an error.
func contentAt(
	ctx context.Context, a *admin.Conn, b admin.Broker, topic string, parts protocol.TopicContentsHeader,
) (*protocol.TopicContent, error) {
	spans, err := RangesAt(ctx, a, b, topic)
	if len(spans) == 0 {
		return nil, err
	}
	content := new(protocol.TopicContent)
	for _, s := range spans {
		content.Offsets += s.Count()
		if parts.Queues {
			o := protocol.TopicOffset{MinOffset: s.First, MaxOffset: s.End}
			if !s.Newest.IsZero() {
				o.LastUpdateTimestamp = s.Newest.UnixMilli()
			}
			content.Queues = append(content.Queues, o)
		}
	}
	if parts.Sizes {
		content.Size, err = sizeAt(ctx, a, b, topic)
	}
	return content, err
}
