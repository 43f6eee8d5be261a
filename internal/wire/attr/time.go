// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package attr

import (
	"fmt"
	"math"
	"strings"
	"time"

	"github.com/goddard-mq/goddard/internal/text/textvalue"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// These attributes decide how long the messages of a topic are kept. Both count hours.
const (
	ReserveTime = "reserve.time"      // in total; with -1 or 0, the topic has no retention time of its own
	LocalTime   = "tiered.local.time" // on the broker's disk; with -1, the topic is not tiered
)

// ReserveAssumed has the same value as ReserveTime while nobody has chosen that time, as for Kafka's default.
const ReserveAssumed = "reserve.assumed"

// IsAssumed reports whether a topic has a retention time that nobody has chosen.
func IsAssumed(attributes map[string]string) bool {
	hours, found := attributes[ReserveAssumed]
	return found && hours == attributes[ReserveTime]
}

// LiteExpiration is the number of minutes without a new message after which a lite topic is deleted.
const LiteExpiration = "lite.topic.expiration"

// WithoutUnit returns the value of a topic's attribute in the form that is stored and sent. A duration becomes the bare
// number that RocketMQ and all releases read: for reserve.time, "7d" becomes "168". Other values are returned as they
// are, including invalid ones. The key may begin with the + of a change.
func WithoutUnit(key, value string) string {
	if unit := Topic[strings.TrimPrefix(key, "+")].unit; unit != 0 {
		value, _ = textvalue.WithoutUnit(value, unit)
	}
	return value
}

// timeIn allows -1, a number of units, and a duration that is a whole number of units.
func timeIn(unit time.Duration) func(string) error {
	return func(value string) error {
		bare, err := textvalue.WithoutUnit(value, unit)
		if err != nil {
			return fmt.Errorf("%w valid: %.64q: %v", protocol.ErrAttributeValue, value, err)
		}
		return number(-1, math.MaxInt64)(bare)
	}
}

func checkLocalTime(text string) error {
	if timeIn(time.Hour)(text) != nil {
		return fmt.Errorf("%s is %.64q: want a whole number of hours, such as 2h or 7d, "+
			"or -1 for a topic that is not tiered", LocalTime, text)
	}
	return nil
}
