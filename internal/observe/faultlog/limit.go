// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package faultlog

import (
	"context"
	"log/slog"
	"sync"
	"time"
)

// Limit returns a handler that passes on to h at most perInterval lines with the same message in each Interval. Many lines are
// caused by requests, so without a limit a client could fill the disk. A line says when the limit is reached, and another one
// how many lines were not logged.
func Limit(h slog.Handler, perInterval int) slog.Handler {
	return limited{h, &limiter{perInterval: perInterval}}
}

type limited struct {
	slog.Handler
	limiter *limiter
}

// limiter counts the lines of the current interval.
type limiter struct {
	perInterval int

	mu    sync.Mutex
	start time.Time
	count map[string]int // by message
}

// maxMessages is the number of messages that are counted separately; further ones are counted together.
const maxMessages = 1000

// Handle implements slog.Handler.
func (h limited) Handle(ctx context.Context, r slog.Record) error {
	n, ended := h.limiter.add(r.Message, r.Time)
	for message, count := range ended {
		if dropped := count - h.limiter.perInterval; dropped > 0 {
			summary := slog.NewRecord(r.Time, slog.LevelWarn, "log lines were not written", 0)
			summary.AddAttrs(slog.String("message", message), slog.Int("not_logged", dropped))
			if err := h.Handler.Handle(ctx, summary); err != nil {
				return err
			}
		}
	}
	if n > h.limiter.perInterval+1 {
		return nil
	}
	if n > h.limiter.perInterval {
		last := slog.NewRecord(r.Time, slog.LevelWarn, "too many log lines with the same message: no more are written for up to a minute", 0)
		last.AddAttrs(slog.String("message", r.Message))
		r = last
	}
	return h.Handler.Handle(ctx, r)
}

// add counts a line and returns how many there are with this message in the interval. If the line begins a new interval, ended
// has the counts of the one before.
func (l *limiter) add(message string, now time.Time) (n int, ended map[string]int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if age := now.Sub(l.start); l.count == nil || age >= Interval || age < 0 {
		ended, l.count, l.start = l.count, map[string]int{}, now
	}
	if _, known := l.count[message]; !known && len(l.count) >= maxMessages {
		message = "others"
	}
	l.count[message]++
	return l.count[message], ended
}

// WithAttrs implements slog.Handler.
func (h limited) WithAttrs(attrs []slog.Attr) slog.Handler {
	return limited{h.Handler.WithAttrs(attrs), h.limiter}
}

// WithGroup implements slog.Handler.
func (h limited) WithGroup(name string) slog.Handler {
	return limited{h.Handler.WithGroup(name), h.limiter}
}
