// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package logcompress

import (
	"context"
	"runtime"
	"time"

	"github.com/goddard-mq/goddard/internal/budget/cputime"
	"github.com/goddard-mq/goddard/internal/sleep"
)

const (
	// workSlice is the least time of work between two pauses.
	workSlice = 10 * time.Millisecond
	// leastShare is the part of one core that the work gets in a busy process.
	leastShare = 0.02
)

// pacer computes pauses, so that the work and the rest of the process together use about half of the cores. The margin
// is for bursts, and for other programs on the machine.
type pacer struct {
	measured time.Time     // is when the last pause began
	cpu      time.Duration // is the processor time of the process at that time
	resumed  time.Time     // is when the work began again
}

// begin is called before the first step of the work.
func (p *pacer) begin() {
	p.measured = time.Now()
	p.resumed = p.measured
	p.cpu, _ = cputime.Process()
}

// rest is called between two steps, and makes the pause that is due. The pause ends when the work becomes urgent, because
// a copy of a log can fill a disk meanwhile.
func (p *pacer) rest(ctx context.Context, urgent func() bool) {
	worked := time.Since(p.resumed)
	if worked < workSlice {
		return
	}
	last := *p
	p.begin()
	others := float64(p.cpu-last.cpu-worked) / float64(p.measured.Sub(last.measured))
	end := p.measured.Add(pauseAfter(worked, others, runtime.GOMAXPROCS(0)))
	for ctx.Err() == nil && time.Until(end) > 0 && !urgent() {
		sleep.For(ctx, min(time.Until(end), copyPause))
	}
	p.resumed = time.Now()
}

// maxPause keeps a step that has waited for the disk from stopping the work for long.
const maxPause = time.Second

// pauseAfter returns the pause after some time of work, while the rest of the process keeps a number of cores busy.
func pauseAfter(worked time.Duration, busy float64, cores int) time.Duration {
	share := min(max(float64(cores)/2-max(busy, 0), leastShare), 1)
	return min(time.Duration(float64(worked)*(1/share-1)), maxPause)
}
