// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package metered

import (
	"context"
	"time"

	"github.com/goddard-mq/goddard/internal/budget"
)

// Bytes of messages that one request to a broker may return, unless the first message needs more.
const (
	// IdleAllowance is for a request that waits at the broker. It is not reserved, because most consumers are idle most of the time.
	IdleAllowance = 16 << 10

	minAllowance   = 64 << 10
	firstAllowance = 512 << 10
	maxAllowance   = 1 << 20
)

// Fetch chooses the size of the reservation for the messages that one request takes from a broker. The broker may be on
// another server, so the size of the messages is not known in advance. A request takes these steps:
//
//  1. Reserve, then pop without a wait, with Limit as protocol.PopHeader.MaxBytes.
//  2. Call Received. If the broker has answered that the first message needs more, begin again with that size.
//  3. If there was no message, pop with a wait and the new Limit, and continue at 2.
//  4. Release when the peer has taken the messages.
type Fetch struct {
	budget.Reservation
	conn *Conn
}

// Fetch returns an empty fetch.
func (c *Conn) Fetch() *Fetch { return &Fetch{Reservation: c.Reservation(), conn: c} }

// TryReserve reserves twice what the connection has received last, or else the least that is useful. need is the size of the first message, or 0.
func (f *Fetch) TryReserve(need int) bool {
	return f.GrowExact(max(need, minAllowance, int(f.conn.allowance.Load()))) || f.GrowExact(max(need, IdleAllowance))
}

// Reserve is TryReserve, but waits like budget.Reservation.GrowBefore.
func (f *Fetch) Reserve(ctx context.Context, need int, until time.Time) error {
	if f.TryReserve(need) {
		return nil
	}
	return f.GrowBefore(ctx, max(need, minAllowance), until)
}

// Limit returns the bytes of messages that the broker may return.
func (f *Fetch) Limit() int { return max(f.Used(), IdleAllowance) }

// Received keeps n bytes for the messages, and returns the rest. A broker of RocketMQ may exceed the Limit.
func (f *Fetch) Received(n int) {
	if n > 0 && f.Used() > 0 {
		f.conn.allowance.Store(int64(min(2*n, maxAllowance)))
	}
	f.Set(n)
}
