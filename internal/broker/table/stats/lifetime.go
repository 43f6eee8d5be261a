// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package stats

import (
	"sync/atomic"

	"github.com/goddard-mq/goddard/internal/store"
)

// Lifetime holds totals since the broker was opened. Unlike the other counters, they do not fall when a topic or group is forgotten.
type Lifetime struct {
	Sends                 [store.UnknownError + 1]atomic.Int64 // appends of messages and batches, by outcome
	Pulled, PulledInBytes atomic.Int64                         // messages that consumers received
}

// Lifetime returns the totals since the broker was opened.
func (s *Set) Lifetime() *Lifetime { return &s.lifetime }

// Sent counts sends of clients whose append had the given outcome.
func (s *Set) Sent(status store.Status, sends int) {
	s.lifetime.Sends[min(status, store.UnknownError)].Add(int64(sends))
}
