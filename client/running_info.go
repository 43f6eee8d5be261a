// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package client

import (
	"runtime"
	"strconv"
	"strings"
	"time"

	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/javajson"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// maxStackBytes limits the size of the goroutine dump that a consumer returns to an admin tool. The dump takes the
// place of a Java client's thread dump, in the response field "jstack".
const maxStackBytes = 1 << 20

// runningInfo answers GET_CONSUMER_RUNNING_INFO, with which admin tools inspect a consumer. The response contains the
// consumer's settings, subscriptions, queues and statistics.
func (r brokerRequests) runningInfo(x *remoting.Exchange) (*remoting.Command, error) {
	var h struct {
		ConsumerGroup string `header:"consumerGroup,required"`
		JstackEnable  bool   `header:"jstackEnable"`
	}
	if err := header.Decode(x.Request.Fields, &h); err != nil {
		return nil, err
	}
	if err := r.checkGroup(h.ConsumerGroup); err != nil {
		return nil, err
	}
	c := r.c
	info := protocol.ConsumerRunningInfo{
		MQPopTable:       map[protocol.MessageQueue]protocol.PopQueueInfo{},
		MQTable:          map[protocol.MessageQueue]protocol.ProcessQueueInfo{},
		StatusTable:      map[string]protocol.ConsumeStatus{},
		UserConsumerInfo: map[string]string{},
		Properties: map[string]string{
			"PROP_NAMESERVER_ADDR":          strings.Join(c.cfg.cluster.nameServers, ";"),
			"PROP_THREADPOOL_CORE_SIZE":     strconv.Itoa(c.cfg.concurrency),
			"PROP_CONSUMEORDERLY":           strconv.FormatBool(c.cfg.orderly),
			"PROP_CONSUME_TYPE":             string(protocol.ConsumePassively),
			"PROP_CLIENT_VERSION":           protocol.VersionName(protocol.CurrentVersion),
			"PROP_CONSUMER_START_TIMESTAMP": strconv.FormatInt(c.startedAt.UnixMilli(), 10),
		},
	}
	for topic, s := range c.subscriptionsNow() {
		info.SubscriptionSet = append(info.SubscriptionSet, s)
		info.StatusTable[topic] = protocol.ConsumeStatus{}
		if own := c.handlers[topic]; own != nil {
			info.StatusTable[topic] = own.rates.lastMinute(time.Now())
		}
	}
	for _, q := range c.assignedQueues() {
		info.MQTable[q.queue.wire()] = q.info()
	}
	if h.JstackEnable {
		stacks := make([]byte, maxStackBytes)
		info.Jstack = string(stacks[:runtime.Stack(stacks, true)])
	}
	return &remoting.Command{Body: javajson.Append(nil, &info, javajson.Bare)}, nil
}

func (q *groupQueue) info() protocol.ProcessQueueInfo {
	commit := q.progress()
	q.mu.Lock()
	defer q.mu.Unlock()
	info := protocol.ProcessQueueInfo{
		CachedMsgCount: int32(len(q.pending)), CachedMsgSizeInMiB: int32(q.bytes >> 20), CommitOffset: commit, Droped: q.dropped,
		LastPullTimestamp: millis(q.pulledAt), LastConsumeTimestamp: millis(q.finishedAt),
		Locked: q.c.locksQueues() && !q.lockLost, LastLockTimestamp: millis(q.lockedAt),
	}
	if n := len(q.pending); n > 0 {
		info.CachedMsgMinOffset, info.CachedMsgMaxOffset = q.pending[0].offset, q.pending[n-1].offset
	}
	return info
}

func millis(t time.Time) int64 {
	if t.IsZero() {
		return 0
	}
	return t.UnixMilli()
}
