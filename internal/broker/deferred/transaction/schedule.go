// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package transaction

// This file decides when the manager looks for transactions that are due. A transaction is first due when both
// Settings.Timeout and its immunity time have passed, and again Settings.pauseAfter each check. It stays due until
// a producer can be asked.

import (
	"context"
	"slices"
	"time"

	"github.com/goddard-mq/goddard/internal/broker/table/group"
	"github.com/goddard-mq/goddard/internal/sleep"
)

const (
	// scanInterval is the time between two scans for due transactions, unless Settings.Interval is short.
	scanInterval = time.Second
	// scansPerRound is the least number of scans within Settings.Interval.
	scansPerRound = 5
	// scanRest is how many times longer than a scan the following pause is at least. This limits the processor time
	// for a large backlog.
	scanRest = 20
	// quickChecks is the number of checks that are Settings.Interval apart, even if there is no limit on checks.
	quickChecks = 15
	// longestPause limits the time between two later checks, as a multiple of Settings.Interval.
	longestPause = 20
)

// pauseAfter returns the time until the next check of a transaction that has had a number of checks. Without a limit on
// checks, each pause after the first quickChecks is one interval longer than the one before.
func (s *Settings) pauseAfter(checks int32) time.Duration {
	if s.Max > 0 || checks < quickChecks {
		return s.Interval
	}
	intervals := min(checks-quickChecks, longestPause-2) + 2
	return max(s.Interval*time.Duration(intervals), s.Interval) // The product overflows for an absurd interval.
}

// runChecks checks transactions when they are due, until ctx ends. The first sweep comes after a whole interval, so
// that producers can connect before a transaction is given up.
func (m *Manager) runChecks(ctx context.Context) {
	swept := time.Now()
	next := swept.Add(scanPause(m.cfg.Settings().Interval, 0))
	for sleep.For(ctx, time.Until(next)) {
		if time.Since(swept) < m.cfg.Settings().Interval {
			next = m.check(ctx, false)
			continue
		}
		swept = time.Now()
		next = m.CheckNow(ctx)
	}
}

// scanPause returns the pause after a scan that has taken the given time.
func scanPause(interval, took time.Duration) time.Duration {
	usual := min(scanInterval, interval/scansPerRound)
	return min(max(usual, scanRest*took), interval)
}

// CheckNow begins a round of checks with a sweep, and returns the time for the next scan. Besides sending the checks
// that are due, a sweep does the work that must not be repeated at each scan. It gives up transactions, retries
// unreadable half messages, and stops expecting answers to earlier checks.
func (m *Manager) CheckNow(ctx context.Context) (next time.Time) { return m.check(ctx, true) }

// check sends the checks that are due, and returns the time for the next scan. If producers are slow to answer, it
// blocks until that time at most.
func (m *Manager) check(ctx context.Context, sweep bool) (next time.Time) {
	m.roundMu.Lock()
	defer m.roundMu.Unlock()
	if sweep || m.round == nil {
		m.round = &round{manager: m, unanswered: map[group.Peer]*unanswered{}}
	}
	s := m.cfg.Settings()
	began := time.Now()
	groups, old := m.due(ctx, &s, sweep)
	next = time.Now().Add(scanPause(s.Interval, time.Since(began)))
	m.giveUp(ctx, old)
	for {
		groups = slices.DeleteFunc(groups, m.round.checkGroup)
		if len(groups) == 0 {
			return next
		}
		select {
		case <-ctx.Done():
			return next
		case <-time.After(time.Until(next)):
			return next
		case <-m.pending.answered:
		}
	}
}
