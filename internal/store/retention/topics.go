// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package retention

import (
	"time"
)

// hideExpired moves the starts of topics that have their own retention time. The new starts are saved before they take
// effect, so that hidden messages do not reappear after a crash. Starts move in steps of a minute.
func (r *round) hideExpired() {
	c := r.c
	if len(r.topicTimes) == 0 {
		return
	}
	moved := make(map[string]int64)
	for topic, reserved := range r.topicTimes {
		start, ok := c.queues.TopicStart(topic)
		if !ok || (c.o.Hold != nil && c.o.Hold.Outlasts(topic)) {
			continue
		}
		offset, err := r.expiredEnd(reserved)
		if err != nil {
			if c.mayLog("search") {
				c.o.Logger.Warn("cannot find the expired messages of a topic; they are kept", "topic", topic, "err", err)
			}
			return
		}
		if offset > max(start, c.log.Min()) && (c.o.Tier == nil || c.o.Tier.MayHide(topic, offset)) {
			moved[topic] = offset
		}
	}
	if len(moved) == 0 {
		return
	}
	if err := c.save(moved); err != nil {
		if c.mayLog("save") {
			c.o.Logger.Warn("cannot save the retention state; expired messages of topics with their own retention time are kept", "err", err)
		}
		return
	}
	var queues []Queue
	for topic := range moved {
		queues = append(queues, c.queues.Of(topic)...)
	}
	before := startsOf(queues)
	for topic, offset := range moved {
		c.queues.SetTopicStart(topic, offset)
	}
	r.reportRemoved(before, CauseTopicAge)
}

// timeOffset is a physical offset at which the messages start that were stored after a time, ms.
type timeOffset struct{ ms, offset int64 }

// expiredEnd returns the physical offset at which the unexpired messages begin, for the given retention time. It
// searches the log for that offset once a minute.
//
// The offset is valid for all queues of all topics with this retention time, so more queues cause no more work. For
// example, one search serves all topics that keep messages for an hour.
func (r *round) expiredEnd(reserved time.Duration) (int64, error) {
	ms := r.now.Add(-reserved).Truncate(time.Minute).UnixMilli()
	if last, ok := r.c.expiredEnds[reserved]; ok && last.ms == ms {
		return last.offset, nil
	}
	offset, err := r.c.offsetAt(r.files, ms)
	if err == nil {
		r.c.expiredEnds[reserved] = timeOffset{ms, offset}
	}
	return offset, err
}

// needed reports whether the first log file, which ends at next, has messages of a topic with a longer retention time
// than the log's, which has not passed yet.
func (r *round) needed(next int64) bool {
	c := r.c
	if c.neededBy != nil && r.needs(c.neededBy, next) {
		return true
	}
	c.neededBy = nil
	for _, times := range []map[string]time.Duration{r.topicTimes, r.localTimes} {
		for topic := range times {
			for _, q := range c.queues.Of(topic) {
				if r.needs(q, next) {
					c.neededBy = q
					return true
				}
			}
		}
	}
	return false
}

// keepsLonger reports whether a topic keeps its messages in the expired log file that ends at next, unless they are hidden.
func (r *round) keepsLonger(topic string, next int64) bool {
	if local, tiered := r.localTimes[topic]; tiered {
		age, _ := r.age(next)
		return age < local
	}
	return r.topicTimes[topic] > r.cfg.Reserved && !r.moves()
}

// needs reports whether a queue needs the log file that ends at next.
func (r *round) needs(q Queue, next int64) bool {
	if !r.keepsLonger(q.Topic(), next) {
		return false
	}
	offset, ok := q.FirstRecord()
	return ok && offset < next
}
