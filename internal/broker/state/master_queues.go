// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package state

// What a slave can ask any master about its queues, also a Java broker.

import (
	"context"
	"errors"
	"fmt"
	"strconv"

	"github.com/goddard-mq/goddard/internal/parallel"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/javajson"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// QueuesAt returns the offsets of the queues of a topic at a master. There are none if the master does not have the topic.
func QueuesAt(ctx context.Context, m Master, topic string) (stats protocol.TopicStats, err error) {
	resp, err := m.Call(ctx, requestTimeout, &remoting.Command{Code: protocol.GetTopicStatsInfo, Header: header.Of(&protocol.TopicHeader{Topic: topic})})
	if err == nil {
		err = javajson.Unmarshal(resp.Body, &stats)
	}
	if err != nil && !protocol.HasCode(err, protocol.TopicNotExist) {
		return stats, fmt.Errorf("get the offsets of topic %s: %w", topic, err)
	}
	return stats, nil
}

// isRefusal reports whether a master has answered with an error that a repeated request would get again.
func isRefusal(err error) bool {
	_, answered := errors.AsType[*protocol.Error](err)
	return answered && !protocol.HasCode(err, protocol.SystemBusy)
}

// OffsetAt adds a queue to a request such as GET_MAX_OFFSET, and returns the offset in the response of a master.
func OffsetAt(ctx context.Context, m Master, req *remoting.Command, topic string, queueID int32) (int64, error) {
	req.Fields.Add("topic", topic)
	req.Fields.Add("queueId", strconv.Itoa(int(queueID)))
	resp, err := m.Call(ctx, requestTimeout, req)
	if err != nil {
		return 0, err
	}
	return strconv.ParseInt(resp.Fields.Text("offset"), 10, 64)
}

// parallelQuestions is half of the threads that a Java broker has for admin requests.
const parallelQuestions = 8

// AskEach calls ask for some topics at a time, because the master may be in another site. It stops at the first error.
func AskEach(ctx context.Context, topics []string, ask func(ctx context.Context, topic string) error) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	parallel.Each(parallelQuestions, topics, func(_ int, topic string) {
		if ctx.Err() != nil {
			return
		}
		if err := ask(ctx, topic); err != nil {
			cancel(err)
		}
	})
	return context.Cause(ctx)
}
