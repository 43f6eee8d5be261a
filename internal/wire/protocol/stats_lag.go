// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package protocol

// Lag returns the number of messages that the group has not finished, including those in flight. It is at least 0, although a broker may
// report an offset beyond the end while members consume.
func (w OffsetWrapper) Lag() int64 {
	return max(w.BrokerOffset-max(w.ConsumerOffset, 0)-w.FinishedAhead(), 0)
}

// FinishedAhead returns the number of messages behind ConsumerOffset that are done with. Only groups that pop have such messages.
func (w OffsetWrapper) FinishedAhead() int64 {
	if w.PopInFlight == nil {
		return 0
	}
	return max(w.PullOffset-w.ConsumerOffset-*w.PopInFlight, 0)
}

// AddInFlight returns the sum of two numbers of messages in flight. nil stands for a group that does not pop.
func AddInFlight(a, b *int64) *int64 {
	switch {
	case a == nil:
		return b
	case b == nil:
		return a
	}
	return new(*a + *b)
}
