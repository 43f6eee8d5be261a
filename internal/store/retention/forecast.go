// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package retention

import (
	"time"
)

const (
	sampleEvery     = time.Minute
	forecastSamples = 61              // so the forecast is based on the last hour
	forecastFrom    = 5 * time.Minute // there is no forecast from a shorter time: files are allocated ahead, in steps
)

// growth computes from the recent usage of a disk when it will be full. Times are of the steady clock.
type growth struct{ samples []usage }

type usage struct {
	at    time.Duration
	ratio float64 // used part, 0..1
}

// add adds a measurement. It ignores those that follow within sampleEvery.
func (g *growth) add(at time.Duration, ratio float64) {
	if n := len(g.samples); n > 0 && at-g.samples[n-1].at < sampleEvery {
		return
	}
	g.samples = append(g.samples, usage{at, ratio})
	if n := len(g.samples); n > forecastSamples {
		g.samples = append(g.samples[:0], g.samples[n-forecastSamples:]...)
	}
}

// until returns how long it takes until a part of the disk is used, if the usage changes as in the samples. ok is false if it does not
// increase, or if there are not enough samples.
func (g *growth) until(ratio float64) (d time.Duration, ok bool) {
	if len(g.samples) == 0 {
		return 0, false
	}
	first, last := g.samples[0], g.samples[len(g.samples)-1]
	elapsed, grown := last.at-first.at, last.ratio-first.ratio
	if elapsed < forecastFrom || grown <= 0 {
		return 0, false
	}
	left := max(ratio-last.ratio, 0) / grown * float64(elapsed)
	if left > float64(maxForecast) {
		return 0, false
	}
	return time.Duration(left), true
}

// maxForecast is the longest time that an hour can predict.
const maxForecast = 90 * 24 * time.Hour

// DiskFullIn returns when messages will be refused because the disk is full, if its usage increases as in the last hour. ok is false if
// that is not to be expected.
func (c *Cleaner) DiskFullIn() (d time.Duration, ok bool) {
	_, _, refuse := c.o.Config().DiskLevels()
	c.disks.mu.Lock()
	defer c.disks.mu.Unlock()
	return c.disks.growth.until(float64(refuse) / 100)
}

// warnEvery is how often a warning about a disk is repeated.
const warnEvery = time.Hour

// warnLocked logs when the disk usage has passed the level from which expired messages are removed at any hour, and the one from which
// others are removed. disks.mu is held.
func (c *Cleaner) warnLocked(now time.Duration, used int) {
	expired, clean, refuse := c.o.Config().DiskLevels()
	level, text := 0, ""
	switch {
	case used > clean && c.o.Config().HoldUnread:
		level = 2
		text = "disk is nearly full: consumed messages are removed although they are not expired; free disk space"
	case used > clean:
		level, text = 2, "disk is nearly full: old messages are removed although they are not expired; free disk space, or reduce fileReservedTime"
	case used > expired:
		level, text = 1, "disk fills up: expired messages are now removed at any hour; free disk space, or reduce fileReservedTime"
	}
	d := &c.disks
	if now-d.warnedAt >= warnEvery {
		d.warned = 0
	}
	if level <= d.warned { // also while the usage varies around a level
		return
	}
	d.warned, d.warnedAt = level, now
	forecast := "not expected from the usage of the last hour"
	if left, ok := d.growth.until(float64(refuse) / 100); ok {
		forecast = "in about " + left.Round(time.Minute).String()
	}
	c.o.Logger.Warn(text, "used_percent", used, "refuses_messages_above", refuse, "reached", forecast)
}
