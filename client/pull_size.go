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

// pullRoom returns how many more messages of this queue the consumer can cache within the limits CachedMessages and
// CachedSpan. With the option PullInterval, it returns 0.
//
// When the queue has a backlog, a pull may ask for more than the usual batch size, up to this number. A pull never asks
// for less than the usual batch size. For example, with a batch size of 32:
//   - If pullRoom returns 500, the pull asks for 32 to 500 messages.
//   - If pullRoom returns 10 or 0, the pull asks for 32 messages.
func (q *groupQueue) pullRoom() int {
	cfg := &q.c.cfg
	if cfg.pullInterval > 0 {
		// Return 0, so that pulls ask only for the usual batch size, even if there is a backlog. The application has
		// set PullInterval to limit its message rate, and more messages per pull would exceed that rate.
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
