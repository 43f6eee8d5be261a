// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package pop

import (
	"iter"
	"math/rand/v2"
	"strconv"

	"github.com/goddard-mq/goddard/internal/broker/table/retry"
	"github.com/goddard-mq/goddard/internal/broker/table/topic"
	"github.com/goddard-mq/goddard/internal/store"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// source is a queue that a request reads.
type source struct {
	key
	mark  protocol.RetryMark
	ready *readySet // of its topic; may be nil
}

// sources returns the queues of a request in the order in which to read them: those of the topic, and before or after them those
// of the retry topics. An ordered pop reads retry topics too, because its group may not always have been ordered.
// Drained queues may be left out.
func (s *Service) sources(r *request, c settings) iter.Seq[source] {
	cfg := s.d.Config()
	byPriority := c.topic.MessageType == topic.Priority && !r.ordered && rand.Int64N(100) < priorityShare(c)
	retryFirst := cfg.RetryFirst
	if byPriority {
		retryFirst = cfg.PriorityRetryFirst
	}
	marks := [...]protocol.RetryMark{protocol.NotRetried, protocol.RetriedV1, protocol.RetriedV2}
	if rand.Int32N(100) < retryFirst {
		marks[0], marks[2] = marks[2], marks[0]
	}
	return func(yield func(source) bool) {
		for _, mark := range marks {
			t, first := c.topic, int32(0)
			if mark != protocol.NotRetried {
				if t = s.d.Topics.Get(mark.Topic(r.base(), r.topic)); t == nil || !protocol.CanRead(t.Perm) || !s.d.Retries.Owns(t, r.base()) {
					continue
				}
			} else if r.retriesOnly {
				continue
			}
			n := min(t.ReadQueueNums, protocol.MaxQueues)
			if mark == protocol.NotRetried && r.queueID >= 0 {
				first, n = r.queueID, 1
			}
			shift := int32(0)
			if !byPriority && n > 1 {
				shift = rand.Int32N(n)
			}
			var ready *readySet
			if !byPriority { // there are few priorities
				ready = s.readyFor(r, t.TopicName, n)
			}
			for i := range ready.around(shift, n) {
				if byPriority && cfg.PriorityAscending {
					i = n - 1 - i
				}
				if !yield(source{key{name{r.group, t.TopicName}, first + i}, mark, ready}) {
					return
				}
			}
		}
	}
}

// priorityShare returns the share of a group's pops that read the queues by priority, in percent. The others keep low priorities from
// starving.
func priorityShare(c settings) int64 {
	if share, err := strconv.ParseInt(c.group.Attributes["priority.factor"], 10, 64); err == nil {
		return share
	}
	return 100
}

// filterFor returns the filter for the messages of a source.
func (r *request) filterFor(from source) store.Filter {
	if from.mark == protocol.NotRetried {
		return r.filter
	}
	retries := &retry.Filter{Topic: from.topic, Group: r.base(), Next: r.filter}
	if r.label != "" {
		return memberFilter{retries, r.label, r.inherited}
	}
	return retries
}
