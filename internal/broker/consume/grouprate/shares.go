// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package grouprate

import (
	"context"
	"maps"
	"time"

	"github.com/goddard-mq/goddard/internal/sleep"
)

const (
	round       = 2 * time.Second
	forgetAfter = time.Minute // then the share of a broker group that the name servers do not list is divided again

	// waitingSeconds is the least demand of a consumer group that has waited, in seconds of its rate. Requests show the backlog only of the
	// queues that they read, and a steady flow has no backlog.
	waitingSeconds = 10
	// evenPart is added to the demand and divided evenly, so that a small backlog does not starve beside a large backlog.
	evenPart = 0.05
)

// Run divides the rates until ctx ends. It sleeps while no consumer group with a rate has asked for messages.
func (l *Limiter) Run(ctx context.Context) error {
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-l.used:
		}
		for ctx.Err() == nil && l.endRound() {
			asking, cancel := context.WithTimeout(ctx, round)
			l.divide(l.d.Others(asking))
			cancel()
			sleep.For(ctx, round)
		}
	}
}

// endRound computes the demand, and reports whether any consumer group still has a rate.
func (l *Limiter) endRound() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	for group, u := range l.groups {
		rate := l.d.Rate(group)
		if rate == 0 {
			delete(l.groups, group)
			continue
		}
		u.demand = u.delivered
		for _, messages := range u.backlog {
			u.demand += messages
		}
		if u.waited {
			u.demand = max(u.demand, waitingSeconds*rate)
		}
		clear(u.backlog)
		u.delivered, u.waited = 0, false
	}
	return len(l.groups) > 0
}

// divide computes the shares from the result of Deps.Others.
func (l *Limiter) divide(demands map[string]Demand, complete bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for name := range demands {
		l.others[name] = time.Now()
	}
	maps.DeleteFunc(l.others, func(_ string, listed time.Time) bool { return complete && time.Since(listed) > forgetAfter })
	for group, u := range l.groups {
		shares, answered := map[string]float64{}, map[string]float64{}
		free, total := 1.0, float64(u.demand)
		for name := range l.others {
			if demands[name] != nil {
				answered[name] = float64(max(demands[name][group], 0))
				total += answered[name]
			} else if last, known := u.shares[name]; known {
				shares[name] = last
				free -= last
			}
		}
		// A silent broker group without a last share gets an equal part of the rest.
		equal := free / float64(len(l.others)+1-len(shares))
		for name := range l.others {
			if _, reserved := shares[name]; !reserved && demands[name] == nil {
				shares[name] = equal
				free -= equal
			}
		}
		even := evenPart * max(total, float64(waitingSeconds*l.d.Rate(group)), 1)
		shareOf := func(demand float64) float64 { return free * (demand + even/float64(len(answered)+1)) / (total + even) }
		for name, demand := range answered {
			shares[name] = shareOf(demand)
		}
		u.share = shareOf(float64(u.demand))
		if u.shares == nil && len(l.others) > 0 {
			// This is the first round of the group here, for example after an election. The other masters may be new
			// too, and then report no demand yet. So take at most an equal share, and pay for the first message, which
			// Allow has granted without a share.
			u.share = min(u.share, 1/float64(len(l.others)+1))
			u.tokens--
		}
		u.shares = shares
	}
}
