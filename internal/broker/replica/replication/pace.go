// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package replication

import (
	"context"
	"errors"
	"fmt"
	"syscall"
	"time"

	"github.com/goddard-mq/goddard/internal/sleep"
)

// pace limits how fast a new replica catches up with the master. The limit applies only to the bytes that reduce the
// replica's lag, so new messages do not count against it.
//
// For example, with a limit of 10 MB/s and producers that send 20 MB/s, the replica receives 30 MB/s. At 10 MB/s in
// total, it would never catch up.
type pace struct {
	gap   int64     // between the acknowledged log of the master and that of the follower, bytes
	ahead int64     // bytes by which the gap has shrunk more than the limit allows
	at    time.Time // of these values
}

const (
	paceBurst = 1 << 20                // bytes that a follower may make up for after it was slower than the limit
	paceStep  = 100 * time.Millisecond // longest pause. The limit can change
)

// wait returns how long to pause at a gap, in bytes, with a rate in bytes per second; 0: no limit. There is no pause within joinGap, where the
// master may already wait for the follower.
func (p *pace) wait(now time.Time, gap int64, rate func() int64) time.Duration {
	last := *p
	if *p = (pace{gap: gap, at: now}); gap <= joinGap || last.at.IsZero() {
		return 0
	}
	limit := float64(rate())
	if limit <= 0 {
		return 0
	}
	// Unused time is saved up to paceBurst. What has arrived at the master is credited in full, or each pause would widen the gap.
	if p.ahead = last.ahead + last.gap - gap; p.ahead > -paceBurst {
		p.ahead = int64(max(float64(p.ahead)-limit*now.Sub(last.at).Seconds(), -paceBurst))
	}
	return time.Duration(min(max(float64(p.ahead), 0)/limit, paceStep.Seconds()) * float64(time.Second))
}

// keepPace pauses while the follower is ahead of its limit. It repeats its report meanwhile, so that the master keeps the connection.
func (r *receiver) keepPace(ctx context.Context) error {
	g := r.f.o.Group
	for g != nil && g.Rate != nil && ctx.Err() == nil {
		wait := r.pace.wait(time.Now(), r.confirmed-r.end, g.Rate)
		if wait == 0 {
			break
		}
		sleep.For(ctx, wait)
		if time.Since(r.reportedAt) > MemberTimeout/2 {
			if err := r.report(r.reported); err != nil {
				return err
			}
		}
	}
	return nil
}

// errNoRoom is returned if Membership.Room has refused what the follower lacks.
var errNoRoom = errors.New("the group moves to this server only when its disk has more space: free some, or run 'goddard cluster rebalance --cancel'")

// checkRoom returns an error if a follower must not close a gap, in bytes. Within joinGap it may, because the master may wait for it.
func (g *Membership) checkRoom(gap int64) error {
	if g.Room == nil {
		return nil
	}
	if gap <= joinGap {
		gap = 0
	}
	if err := g.Room(gap); err != nil {
		return fmt.Errorf("%w: %w", err, errNoRoom)
	}
	return nil
}

func lacksSpace(err error) bool { return errors.Is(err, syscall.ENOSPC) || errors.Is(err, errNoRoom) }
