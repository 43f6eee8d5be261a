// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package client

// A pull usually asks for 32 messages. That is too few for a consumer with a backlog to catch up with the producers. So
// such a consumer asks for more messages in one request, which is called a large pull.
//
// A large pull puts the higher number into an additional header field. A broker that does not support the field returns
// the usual number of messages. The size limit maxPullBytes applies to large pulls too.

// maxLargePull is the maximum number of messages that a consumer with a backlog asks for in one pull.
const maxLargePull = 1024

// sizeNextPull uses the result of the last pull to choose how many messages the next pull asks for. It must be called
// before r.offset is advanced.
//
// The number is twice the backlog from r.offset to the end of the queue, up to maxLargePull. Doubling leaves room for
// messages that arrive in the meantime.
func (r *pullRequest) sizeNextPull(a *pullResult) {
	r.largeBatchSize = int(min(2*max(a.max-r.offset, 0), maxLargePull))
}

// pullRoom returns the number of messages that still fit into this queue's cache (see CachedMessages and CachedSpan),
// or 0 if the option PullInterval is set.
//
// While the queue has a backlog, a pull may grow beyond the usual batch size, but only up to this number. For example,
// with a usual batch size of 32:
//   - If pullRoom returns 500, the next pull asks for 32 to 500 messages.
//   - If it returns 32 or less, the next pull asks for 32 messages.
func (q *groupQueue) pullRoom() int {
	cfg := &q.c.cfg
	if cfg.pullInterval > 0 {
		// The application limits its message rate with PullInterval. Bigger pulls would raise that rate.
		return 0
	}
	q.mu.Lock()
	defer q.mu.Unlock()
	span := 0
	if len(q.pending) > 0 {
		span = int(q.next - q.pending[0].offset)
	}
	return min(cfg.cachedCount-len(q.pending), cfg.maxSpan-span)
}
