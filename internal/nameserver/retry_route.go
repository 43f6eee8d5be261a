// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package nameserver

import (
	"slices"
	"strings"
	"sync"

	"github.com/goddard-mq/goddard/internal/wire/javajson"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// retryRequests finds consumers that request the route of a retry topic before it exists.
//
// A Java consumer requests it twice when it starts, then sends the heartbeat that creates its group and the retry topic, and requests
// the route again after 30 s. Until then it does not receive its retries. So its second request gets the route that the topic is
// going to have. Tools that look for a group request the route once, and learn that there is none.
type retryRequests struct {
	mu   sync.Mutex
	once map[retryRequest]struct{} // requested once
}

type retryRequest struct {
	conn  uint64
	topic string
}

// maxRetryRequests is the number of requests that are remembered.
const maxRetryRequests = 4096

// repeated reports whether a connection has requested the route of a missing retry topic before.
func (r *retryRequests) repeated(conn uint64, topic string) bool {
	k := retryRequest{conn, topic}
	r.mu.Lock()
	defer r.mu.Unlock()
	if _, ok := r.once[k]; ok {
		delete(r.once, k)
		return true
	}
	if r.once == nil || len(r.once) >= maxRetryRequests {
		r.once = map[retryRequest]struct{}{}
	}
	r.once[k] = struct{}{}
	return false
}

// futureRetryRoute returns the encoded route that a retry topic has after a consumer has sent its first heartbeat: one queue on each
// master. ok is false if there is no master, or if there are several clusters, because a group does not have members in all of them.
func (t *routeTable) futureRetryRoute(name string, d javajson.Dialect, o routeOptions) (body []byte, ok bool) {
	t.mu.RLock()
	defer t.mu.RUnlock()
	if len(t.clusters) != 1 {
		return nil, false
	}
	var p topic
	for broker, g := range t.brokers {
		if g.data.Master() != "" {
			q := protocol.QueueData{BrokerName: broker, ReadQueueNums: 1, WriteQueueNums: 1, Perm: protocol.PermRead | protocol.PermWrite}
			p.queues = append(p.queues, brokerQueues{QueueData: q, group: g})
		}
	}
	slices.SortFunc(p.queues, func(a, b brokerQueues) int { return strings.Compare(a.BrokerName, b.BrokerName) })
	r := t.assembleLocked(name, &p, o)
	if r == nil {
		return nil, false
	}
	return t.encodeRouteLocked(r, d), true
}
