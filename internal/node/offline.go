// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package node

import (
	"fmt"
	"time"

	"github.com/goddard-mq/goddard/internal/broker/deferred/delay"
)

// DelayOf returns a function for the delay of each level of the broker, for reading its store while it does not run.
// Levels above the highest have the delay of the highest.
func (c *Config) DelayOf() (func(level int) time.Duration, error) {
	levels, err := delay.ParseLevels(c.Broker.Send.DelayLevels)
	if err != nil {
		return nil, fmt.Errorf("messageDelayLevel: %w", err)
	}
	return func(level int) time.Duration { return levels.Delay(levels.Clamp(level)) }, nil
}
