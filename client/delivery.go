// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package client

import (
	"fmt"
	"strconv"
	"time"

	"github.com/goddard-mq/goddard/internal/wire/message"
)

// Delivery is the time at which consumers receive a message. The zero value means immediately.
type Delivery struct {
	level int
	after time.Duration
	at    time.Time
}

// After delivers the message when d has passed since the broker received it. A time of zero or less
// delivers immediately.
//
// At most three days are allowed, unless the broker's timerMaxDelaySec is set. It requires Goddard or
// RocketMQ 5. See [Producer.Recall].
func After(d time.Duration) Delivery { return Delivery{after: max(d, 0)} }

// At delivers the message at t, with the same limit as [After]. A time in the past delivers
// immediately.
func At(t time.Time) Delivery { return Delivery{at: t} }

// Level delivers the message after the broker's delay level n. Levels 1 to 18 stand for 1s, 5s, 10s,
// 30s, 1m, 2m, 3m, 4m, 5m, 6m, 7m, 8m, 9m, 10m, 20m, 30m, 1h and 2h, unless the broker's
// messageDelayLevel is set. All versions of RocketMQ support it. Level 0 delivers immediately.
func Level(n int) Delivery { return Delivery{level: n} }

// Immediate reports whether the message is delivered immediately.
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

// property returns the property that requests the delivery. name is "" for an immediate one.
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
