// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package brokerconfig

import (
	"log/slog"
	"sync/atomic"
	"time"

	"github.com/goddard-mq/goddard/internal/broker/deferred/delay"
	"github.com/goddard-mq/goddard/internal/config"
)

// DelayLevels provides the delay levels of the setting messageDelayLevel. It parses the setting only after it changed.
type DelayLevels struct {
	Config *config.Live[Config]
	Logger *slog.Logger
	parsed atomic.Pointer[parsedLevels]
}

type parsedLevels struct {
	text   string
	levels delay.Levels
}

// Current returns the delay levels as they are set now.
func (l *DelayLevels) Current() delay.Levels {
	text := l.Config.Load().Send.DelayLevels
	if p := l.parsed.Load(); p != nil && p.text == text {
		return p.levels
	}
	levels, err := delay.ParseLevels(text)
	if err != nil { // not possible: Config.Validate rejects such a setting
		l.Logger.Error("invalid messageDelayLevel, using the default levels", "err", err)
		levels, _ = delay.ParseLevels(delay.DefaultLevels)
	}
	l.parsed.Store(&parsedLevels{text, levels})
	return levels
}

// DelayOf returns the delay of a level. Levels above the highest one have the delay of the highest.
func (l *DelayLevels) DelayOf(level int) time.Duration {
	levels := l.Current()
	return levels.Delay(levels.Clamp(level))
}
