// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package messagesearch

import (
	"context"
	"errors"
	"time"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/admin/topicadmin"
	"github.com/goddard-mq/goddard/internal/sleep"
	"github.com/goddard-mq/goddard/internal/wire/match"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// scan is the part of a search that concerns one broker group. One goroutine runs it.
type scan struct {
	search    *Search
	conn      *admin.Conn
	broker    admin.Broker
	atReplica bool                   // the group has no master, and broker is a replica
	downloads bool                   // the broker does not know SEARCH_MESSAGES
	patience  time.Duration          // is how long a failed request is repeated
	planned   []topicadmin.QueueSpan // holds the offsets that the query selects, also for empty queues
	spans     []topicadmin.QueueSpan // holds the offsets that remain; no span is empty
	extent    extent                 // describes the selected queues without the bounds of the query
	ahead     map[int32]aheadPlace   // has queue IDs as keys

}

const retryPause = 200 * time.Millisecond

// errUnavailable makes retry repeat a step in which the broker could not read the first message.
var errUnavailable = errors.New("the messages cannot be read")

// isPermanent reports whether repeating a request cannot help.
func isPermanent(err error) bool {
	return errors.Is(err, admin.ErrUnknownName) ||
		admin.IsCode(err, protocol.NoPermission) ||
		admin.IsCode(err, protocol.InvalidParameter)
}

// retry calls try until it succeeds or the patience is used up. The wait for a quota has no limit.
func (c *scan) retry(ctx context.Context, try func() error) error {
	for began := time.Now(); ; {
		err := try()
		if admin.IsCode(err, protocol.FlowControl) {
			began = time.Now()
		} else if err == nil || isPermanent(err) || time.Since(began) >= c.patience {
			return err
		}
		if !sleep.For(ctx, retryPause) {
			return err
		}
	}
}

// advance runs one step, and reports whether the search as a whole goes on.
func (c *scan) advance(ctx context.Context) bool {
	s := c.search
	before := c.broker.Addr
	var result *stepResult
	err := c.retry(ctx, func() (err error) {
		result, err = c.step(ctx)
		if err != nil {
			_ = c.locate(ctx) // if this fails, the next attempt uses the same address
		} else if result.Gap == protocol.GapUnavailable && result.Next == c.spans[0].First {
			return errUnavailable
		}
		return err
	})
	if ctx.Err() != nil {
		return false
	}
	if err == nil && c.broker.Addr != before {
		s.note(Note{Broker: c.broker.Name, MovedTo: c.broker.Addr})
	}

	s.mu.Lock()
	defer s.mu.Unlock()
	switch {
	case !s.wantsMoreLocked():
	case err == nil:
		if result.Gap == protocol.GapUnavailable {
			result.Gap = "" // the next step begins at these messages, and tries them again
		}
		c.acceptLocked(result)
	case errors.Is(err, errUnavailable):
		c.patience /= 2 // the other queues probably fail too, and the sum of the waits must have a limit
		c.acceptLocked(result)
	case isPermanent(err):
		s.err = err
	default:
		for len(c.spans) > 0 {
			c.skipLocked(c.spans[0].End, protocol.GapUnavailable, err.Error())
		}
	}
	return s.wantsMoreLocked()
}

// acceptLocked passes on the matches of a step, and moves behind the step. If the search ends at one of the matches,
// the rest of the step counts as not searched, so that the cursor misses no message.
func (c *scan) acceptLocked(result *stepResult) {
	s := c.search
	c.acceptAheadLocked(result.ahead)
	for _, m := range result.matches {
		s.err = s.found(m)
		s.report.Matches++
		if !s.wantsMoreLocked() {
			result.Next = m.QueueOffset + 1
			result.Searched = min(result.Searched, result.Next-c.spans[0].First)
			result.Newest = m.StoreTimestamp
			result.Gap = ""
			break
		}
	}
	s.seen |= result.seen | match.Seen(result.Seen)
	s.report.addSearched(&result.SearchResponse)
	if result.Gap == "" {
		c.moveLocked(result.Next)
		return
	}
	c.spans[0].First = result.Next
	c.skipLocked(max(result.GapEnd, result.Next+1), result.Gap, result.Detail)
}

// skipLocked reports the offsets of the current queue up to end as a gap, and moves behind them.
func (c *scan) skipLocked(end int64, reason, detail string) {
	span := &c.spans[0]
	c.search.report.addGap(Gap{
		Broker: c.broker.Name,
		Reason: reason,
		Count:  end - span.First,
		First:  span.At(span.First).String(),
		Detail: detail,
	})
	c.moveLocked(end)
}

// moveLocked moves to an offset of the current queue, or to the next queue if that offset is the end.
func (c *scan) moveLocked(offset int64) {
	c.spans[0].First = offset
	if c.spans[0].Count() == 0 {
		c.spans = c.spans[1:]
	}
}
