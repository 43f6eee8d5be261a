// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package client

// A consumer with a backlog asks for more messages per pull, because with 32 messages per round trip it could not keep
// up with producers. Such a "large pull" puts the higher number into an additional header field. Brokers that do not
// know the field return the usual number of messages. The size limit maxPullBytes applies to large pulls too.

// maxLargePull is the maximum number of messages that a consumer with a backlog asks for in one pull.
const maxLargePull = 1024

// grow sets the size of the next pull to twice the backlog that this pull has found. The factor leaves room for
// messages that arrive in the meantime. grow must be called before r.offset is advanced.
func (r *pullRequest) grow(a *pullResult) {
	r.large = int(min(2*max(a.max-r.offset, 0), maxLargePull))
}

// pullRoom returns how many more messages of this queue the consumer has room for. Two options limit the pulled
// messages that it keeps in memory: CachedMessages limits their number, and CachedSpan how far apart their offsets are.
// If the application has set a pull interval, pullRoom returns 0, which turns large pulls off.
//
// The result limits only large pulls. If the usual batch size is 32 and pullRoom returns 10, the pull still asks for 32
// messages, and so can exceed the two limits. groupQueue.full then decides whether the consumer must stop pulling until
// there is room again.
func (q *groupQueue) pullRoom() int {
	cfg := &q.c.cfg
	if cfg.pullInterval > 0 { // the application limits its rate by the number of pulls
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
