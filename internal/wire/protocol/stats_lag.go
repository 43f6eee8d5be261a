// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package protocol

// Lag returns the number of messages that the group has not finished, including those in flight. It is at least 0, although a broker may
// report an offset beyond the end while members consume.
func (w OffsetWrapper) Lag() int64 {
	return max(w.BrokerOffset-w.next()-w.FinishedAhead()-w.OtherSides, 0)
}

// FinishedAhead returns the number of messages behind ConsumerOffset that are done with. Only groups that pop have such messages.
func (w OffsetWrapper) FinishedAhead() int64 {
	if w.PopInFlight == nil {
		return 0
	}
	return max(w.PullOffset-w.next()-*w.PopInFlight, 0)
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

// InFlight returns the number of messages that members have received and not finished. It is 0 at RocketMQ 4, which has no PullOffset.
func (w OffsetWrapper) InFlight() int64 {
	return max(w.PullOffset-w.next()-w.FinishedAhead()-w.OtherSidesPulled, 0)
}

// next returns the offset of the first stored message that the group has not finished.
func (w OffsetWrapper) next() int64 {
	if w.MinOffset != nil {
		return *w.MinOffset
	}
	return max(w.ConsumerOffset, 0)
}
