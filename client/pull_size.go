// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package client

// A consumer with a backlog asks for more messages per pull, because with 32 messages per round trip it could not keep
// up with producers. Such a "large pull" puts the higher number into an additional header field. Brokers that do not
// know the field return the usual number of messages. The size limit maxPullBytes applies to large pulls too.

// maxLargePull is the maximum number of messages that a consumer with a backlog asks for in one pull.
const maxLargePull = 1024

// sizeNextPull sets the number of messages for the next pull to twice the backlog that this pull has found. Doubling
// leaves room for messages that arrive in the meantime. Call sizeNextPull before advancing r.offset.
func (r *pullRequest) sizeNextPull(a *pullResult) {
	r.largeBatchSize = int(min(2*max(a.max-r.offset, 0), maxLargePull))
}

// pullRoom returns how many more messages of this queue fit within the limits CachedMessages and CachedSpan. With the
// option PullInterval, it returns 0, which turns larger pulls off.
//
// The result limits only the extra-large pulls during a backlog. A pull never shrinks below the usual batch size: if
// that is 32 and pullRoom returns 10, the pull still asks for 32 messages.
func (q *groupQueue) pullRoom() int {
	cfg := &q.c.cfg
	if cfg.pullInterval > 0 {
		// The application limits its message rate with a pause between pulls. Larger pulls would exceed that rate.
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
