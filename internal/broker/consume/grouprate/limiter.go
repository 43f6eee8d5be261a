// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package grouprate

import (
	"context"
	"math/rand/v2"
	"sync"
	"time"

	"github.com/goddard-mq/goddard/internal/broker/background"
)

const (
	minPause  = 50 * time.Millisecond  // a request waits so long at least, so that responses are batches
	maxPause  = 500 * time.Millisecond // then the request asks again, because the rate or the share may have changed
	maxQueues = 4096                   // of a consumer group, whose backlog counts in one round
)

// Demand holds the demand at one broker, by consumer group.
type Demand map[string]int64

// Deps holds the dependencies of a Limiter.
type Deps struct {
	// Rate returns the messages per second that a consumer group may get, or 0 without a limit. It does not block.
	Rate func(group string) int64
	// Others returns the demand at each other broker group, which is nil if its master has not answered. complete is false if broker groups may
	// be missing.
	Others func(context.Context) (demands map[string]Demand, complete bool)
}

// Limiter applies the rates at one broker. Its methods may be called concurrently, and only Run blocks.
type Limiter struct {
	d    Deps
	used chan struct{} // has an element after the first consumer group was added

	mu     sync.Mutex
	groups map[string]*usage    // consumer groups with a rate that have asked for messages
	others map[string]time.Time // the other broker groups, and when each was last listed
}

// Queue is a queue from which a consumer group reads.
type Queue struct {
	Topic string
	ID    int32
}

// usage is the state of one consumer group.
type usage struct {
	share  float64            // of this broker, from 0 to 1
	shares map[string]float64 // of the other broker groups
	demand int64              // in the last round

	tokens   float64   // messages that may be delivered; negative after concurrent requests have taken too many
	at       time.Time // of tokens
	waitedAt time.Time // when a request last had to wait

	// In this round.
	backlog   map[Queue]int64
	delivered int64
	waited    bool
}

// New returns a Limiter.
func New(d Deps) *Limiter {
	return &Limiter{d: d, used: make(chan struct{}, 1), groups: map[string]*usage{}, others: map[string]time.Time{}}
}

// Limits reports whether a consumer group has a rate. Only then are Allow and Delivered needed.
func (l *Limiter) Limits(group string) bool { return l.d.Rate(group) > 0 }

// Allow returns how many of the wanted messages a consumer group may get now from a queue with a backlog. If pause is not 0, the
// group may get none, and the caller asks again after that time.
func (l *Limiter) Allow(group string, q Queue, backlog int64, want int) (n int, pause time.Duration) {
	rate := l.d.Rate(group)
	if rate == 0 || backlog <= 0 {
		return want, 0
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	u, now := l.groups[group], time.Now()
	if u == nil {
		u = &usage{share: 1 / float64(len(l.others)+1), tokens: 1, at: now, backlog: map[Queue]int64{}}
		if l.groups[group] = u; len(l.groups) == 1 {
			background.Notify(l.used)
		}
	}
	if len(u.backlog) < maxQueues {
		u.backlog[q] = backlog
	}
	// The allowance of one second is saved, and one message more, so that no pause wastes any.
	own := float64(rate) * u.share
	u.tokens, u.at = min(u.tokens+now.Sub(u.at).Seconds()*own, own+1), now
	batch := max(min(float64(want), float64(backlog), own*minPause.Seconds()), 1)
	if u.tokens >= batch {
		return int(min(float64(want), u.tokens)), 0
	}
	u.waited, u.waitedAt = true, now
	pause = max(time.Duration(min((batch-u.tokens)/own, maxPause.Seconds())*float64(time.Second)), minPause)
	return 0, pause + rand.N(pause) // so that the same queue is not always first
}

// Delivered counts the messages that a consumer group has got after Allow.
func (l *Limiter) Delivered(group string, messages int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if u := l.groups[group]; u != nil {
		u.tokens -= float64(messages)
		u.delivered += int64(messages)
	}
}

// Demand returns the demand at this broker, for the other broker groups.
func (l *Limiter) Demand() Demand {
	l.mu.Lock()
	defer l.mu.Unlock()
	d := Demand{}
	for group, u := range l.groups {
		d[group] = u.demand
	}
	return d
}

// throttledFor is how long a consumer group counts as throttled after one of its requests has waited.
const throttledFor = 10 * time.Second

// Throttled returns the rates of the consumer groups that their rate holds back. Unless only is "", it looks at that group alone.
func (l *Limiter) Throttled(only string) (rates map[string]int64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for group, u := range l.groups {
		if rate := l.d.Rate(group); rate > 0 && (only == "" || group == only) && time.Since(u.waitedAt) < throttledFor {
			if rates == nil {
				rates = map[string]int64{}
			}
			rates[group] = rate
		}
	}
	return rates
}
