// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package group

import (
	"context"
	"time"

	"github.com/goddard-mq/goddard/internal/vsync"
)

const (
	expireEvery = 10 * time.Second // scan for clients without heartbeats
	notifyEvery = 15 * time.Second // if changes are not notified at once
)

// notifyQueue is the set of groups whose members must be notified of a change.
type notifyQueue struct {
	wake chan struct{} // contains a token while there may be groups

	mu     vsync.Mutex
	groups map[string]struct{}
}

func (q *notifyQueue) add(group string) {
	q.mu.Lock()
	q.groups[group] = struct{}{}
	q.mu.Unlock()
	select {
	case q.wake <- struct{}{}:
	default:
	}
}

func (q *notifyQueue) take() map[string]struct{} {
	q.mu.Lock()
	defer q.mu.Unlock()
	groups := q.groups
	q.groups = map[string]struct{}{}
	return groups
}

// Run notifies members of changes and removes clients without heartbeats, until ctx ends.
func (m *Members) Run(ctx context.Context) error {
	expire := time.NewTicker(expireEvery)
	defer expire.Stop()
	later := time.NewTicker(notifyEvery)
	defer later.Stop()
	for {
		select {
		case <-ctx.Done():
			return nil
		case now := <-expire.C:
			m.Expire(now)
		case <-m.notify.wake:
			if m.o.RealTime() {
				m.notifyChanged()
			}
		case <-later.C:
			m.notifyChanged()
		}
	}
}

// notifyChanged notifies all members of changed groups. It does not block. A member that misses
// the notification rebalances within 20 s.
func (m *Members) notifyChanged() {
	for name := range m.notify.take() {
		g := m.consumers.Get(name)
		if g == nil {
			continue
		}
		for _, conn := range g.connsToNotify() {
			if err := conn.MembersChanged(name); err != nil {
				m.o.Logger.Debug("member cannot be notified of a change", "group", name, "addr", conn.RemoteAddr(), "err", err)
			}
		}
	}
}
