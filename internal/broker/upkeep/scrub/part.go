// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package scrub

import (
	"context"
	"errors"
	"time"

	"github.com/goddard-mq/goddard/internal/sleep"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Part is a kind of data besides the commit log that each pass checks. A pass checks the parts after the log, in order.
type Part struct {
	// Name is a phrase for operators, such as "consume queues". It must be unique among the parts.
	Name string
	// Check verifies all data of this kind, and repairs what it can. It logs each damage with the file and, if the
	// damage remains, with the remedy. It returns an error only if it could not check everything. After a restart of
	// the broker, an interrupted Check is called again.
	Check func(ctx context.Context, p *Progress) error
}

// Progress counts the work of one call of Part.Check, and limits its rate. It is not safe for concurrent use.
type Progress struct {
	s      *Scrubber
	status protocol.ScrubStatus

	since    time.Time // is the end of the last pause
	bytes    int64     // is the number of bytes that were checked since the last pause
	repaired int64     // is the number of repairs that the Scrubber has not been told of yet
}

// errReplaced ends the check of a part when Scrubber.Start has begun another pass.
var errReplaced = errors.New("another pass has begun")

// pauseBytes is the number of checked bytes after which Progress.Checked pauses.
const pauseBytes = 1 << 20

// Checked counts bytes that were read, and pauses to keep the rate of the pass. So the caller must hold no lock. If
// Checked returns an error, the pass has ended, and Part.Check must return that error.
func (p *Progress) Checked(ctx context.Context, bytes int64) error {
	p.status.OtherBytes += bytes
	p.bytes += bytes
	if p.bytes < pauseBytes {
		return ctx.Err()
	}
	if !p.publish() {
		return errReplaced
	}
	p.s.pause(ctx, p.bytes, time.Since(p.since))
	p.since = time.Now()
	p.bytes = 0
	return ctx.Err()
}

// Repaired counts one damaged place that was repaired.
func (p *Progress) Repaired() {
	p.status.Repaired++
	p.repaired++
}

// Unrepaired counts one damaged place that remains.
func (p *Progress) Unrepaired() { p.status.Unrepaired++ }

// publish makes the counts visible in the status of the Scrubber. It returns false if another pass has begun.
func (p *Progress) publish() bool {
	current := p.s.advance(p.status, p.repaired)
	p.repaired = 0
	return current
}

// checkPart checks the part that status.Part names, and moves the pass on to the next part.
func (s *Scrubber) checkPart(ctx context.Context, status protocol.ScrubStatus) {
	p := &Progress{s: s, status: status, since: time.Now()}
	next := 0 // If the saved progress names an unknown part, all parts are checked.
	for i, part := range s.d.Parts {
		if part.Name != status.Part {
			continue
		}
		next = i + 1
		err := part.Check(ctx, p)
		if ctx.Err() != nil {
			return // Repairs fail while the broker stops, so the result means nothing.
		}
		if err != nil && p.status.Failure == "" {
			p.status.Failure = part.Name + ": " + err.Error()
		}
	}
	s.moveToPart(&p.status, next)
	p.publish()
}

// moveToPart makes the pass continue with the part that has index i. If there is no such part, it ends the pass.
func (s *Scrubber) moveToPart(status *protocol.ScrubStatus, i int) {
	if i < len(s.d.Parts) {
		status.Part = s.d.Parts[i].Name
		return
	}
	status.Part = ""
	status.FinishedAt = time.Now().UnixMilli()
}

// pause waits after a piece of work, so that the pass keeps its rate. The pause is at least as long as the work has
// taken. So the pass slows down if clients keep the disk busy.
func (s *Scrubber) pause(ctx context.Context, bytes int64, took time.Duration) {
	allowed := time.Duration(float64(bytes) / float64(s.d.Config().BytesPerSecond) * float64(time.Second))
	sleep.For(ctx, max(allowed-took, took))
}
