// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package client

import (
	"fmt"
	"strconv"
	"time"

	"github.com/goddard-mq/goddard/internal/wire/message"
)

// Delivery specifies when consumers receive a message. Create a value with [After], [At] or [Level]. The zero value
// means immediate delivery.
type Delivery struct {
	level int
	after time.Duration
	at    time.Time
}

// After returns a Delivery that delays the message by d, counted from when the broker receives it. If d is zero or
// negative, the message is delivered immediately.
//
// The delay may be at most three days, unless the broker's setting timerMaxDelaySec changes the limit. This kind of
// delay requires Goddard or RocketMQ 5. To cancel the message before it is delivered, see [Producer.Recall].
func After(d time.Duration) Delivery { return Delivery{after: max(d, 0)} }

// At returns a Delivery that delays the message until t. The same limit as for [After] applies. If t is in the
// past, the message is delivered immediately.
func At(t time.Time) Delivery { return Delivery{at: t} }

// Level returns a Delivery that delays the message by the broker's delay level n. By default, levels 1 to 18 stand
// for 1s, 5s, 10s, 30s, 1m, 2m, 3m, 4m, 5m, 6m, 7m, 8m, 9m, 10m, 20m, 30m, 1h and 2h. The broker's setting
// messageDelayLevel changes these times. Level 0 means immediate delivery. All versions of RocketMQ support delay
// levels.
func Level(n int) Delivery { return Delivery{level: n} }

// Immediate reports whether d has no delay, delay level or delivery time.
func (d Delivery) Immediate() bool { return d.level == 0 && d.after == 0 && d.at.IsZero() }

// String returns a description such as "after 10s".
func (d Delivery) String() string {
	switch {
	case d.level != 0:
		return fmt.Sprintf("delay level %d", d.level)
	case d.after != 0:
		return "after " + d.after.String()
	case !d.at.IsZero():
		return "at " + d.at.Format(time.RFC3339Nano)
	}
	return "immediately"
}

// property returns the message property that asks the broker for this delay. For immediate delivery, name is "".
func (d Delivery) property() (name, value string) {
	switch {
	case d.level != 0:
		return message.PropDelay, strconv.Itoa(d.level)
	case d.after%time.Second != 0:
		return message.PropTimerDelayMs, strconv.FormatInt(max(d.after.Milliseconds(), 1), 10)
	case d.after != 0:
		return message.PropTimerDelaySec, strconv.FormatInt(int64(d.after/time.Second), 10)
	case !d.at.IsZero():
		return message.PropTimerDeliverMs, strconv.FormatInt(d.at.UnixMilli(), 10)
	}
	return "", ""
}
