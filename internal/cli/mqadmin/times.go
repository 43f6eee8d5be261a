// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package mqadmin

import (
	"fmt"
	"strconv"
	"time"

	"github.com/goddard-mq/goddard/internal/text/textvalue"
)

// parseTime reads a time with a method of textvalue.Clock. As in RocketMQ's commands, a number needs no @.
func parseTime(text string, parse func(textvalue.Clock, string) (time.Time, error)) (time.Time, error) {
	form := text
	if _, err := strconv.ParseInt(text, 10, 64); err == nil {
		form = "@" + text
	} else if text == "currentTimeMillis" {
		form = "now"
	}
	t, err := parse(textvalue.Clock{Now: time.Now()}, form)
	if err != nil {
		return t, usageError(fmt.Sprintf("%s: %v; RocketMQ's forms are now, milliseconds since 1970, or yyyy-MM-dd#HH:mm:ss:SSS", text, err))
	}
	return t, nil
}

// times returns the range in two options. The time of a missing option is zero.
func (c *call) times(begin, end string) (from, until time.Time, err error) {
	if text, ok := c.values[begin]; ok {
		if from, err = parseTime(text, textvalue.Clock.Time); err != nil {
			return from, until, err
		}
	}
	if text, ok := c.values[end]; ok {
		if until, err = parseTime(text, textvalue.Clock.End); err != nil {
			return from, until, err
		}
	}
	if err := textvalue.CheckRange(from, until); err != nil {
		return from, until, usageError(fmt.Sprintf("-%s and -%s: %v", begin, end, err))
	}
	return from, until, nil
}
