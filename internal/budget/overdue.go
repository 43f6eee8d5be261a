// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package budget

import (
	"context"
	"time"

	"github.com/goddard-mq/goddard/internal/sleep"
)

// ReservePatiently is Reserve for a request whose client has an unknown timeout. For the time turn, the request waits in the queue. Then it is
// overdue, and gets only memory for which nobody waits: if the oldest requests came first, lasting overload would serve only clients that have
// given up. The wait also ends when no waiter has got memory for the time turn.
func (a *Account) ReservePatiently(ctx context.Context, n int, turn time.Duration) error {
	inQueue, cancel := context.WithTimeout(ctx, turn)
	defer cancel()
	err := a.Reserve(inQueue, n)
	if err == nil {
		return nil
	}
	b := a.budget
	b.mu.Lock()
	defer b.mu.Unlock()
	b.queue.overdue++
	defer func() { b.queue.overdue-- }()
	for !a.closed && ctx.Err() == nil && time.Since(b.queue.moved) < turn {
		if b.availableLocked(a.owner, int64(n)) {
			a.addLocked(int64(n))
			b.queue.moved = time.Now()
			return nil
		}
		b.noteShortageLocked(a.owner)
		b.mu.Unlock()
		sleep.For(ctx, checkPeriod)
		b.mu.Lock()
	}
	return err
}
