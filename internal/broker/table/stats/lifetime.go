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

// Sent counts the outcome of an append for a client.
func (s *Set) Sent(status store.Status) {
	s.lifetime.Sends[min(status, store.UnknownError)].Add(1)
}
