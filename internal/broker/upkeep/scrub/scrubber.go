// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package scrub

import (
	"context"
	"errors"
	"io/fs"
	"log/slog"
	"time"

	"github.com/goddard-mq/goddard/internal/broker/background"
	"github.com/goddard-mq/goddard/internal/disk/statefile"
	"github.com/goddard-mq/goddard/internal/disk/vfs"
	"github.com/goddard-mq/goddard/internal/observe/events"
	"github.com/goddard-mq/goddard/internal/store"
	"github.com/goddard-mq/goddard/internal/vsync"
	"github.com/goddard-mq/goddard/internal/wire/javajson"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Config holds the settings of scrubbing. The keys are Goddard's own.
type Config struct {
	// Interval is the time from the start of one pass to the start of the next. With 0, passes start only on request.
	Interval       time.Duration `rmq:"scrubInterval,ms,min=0"`
	BytesPerSecond int64         `rmq:"scrubBytesPerSecond,min=65536"`
}

// DefaultConfig returns the default settings.
func DefaultConfig() Config { return Config{Interval: 7 * 24 * time.Hour, BytesPerSecond: 16 << 20} }

// Log is the log that is scrubbed. See store.LogChecker.
type Log interface {
	Range() (begin, end int64)
	Check(from int64, others store.OtherLogs) (store.CheckResult, error)
}

// Deps holds the dependencies of a Scrubber.
type Deps struct {
	Logger   *slog.Logger
	FS       vfs.FS
	Path     string // is the file in which the progress is saved
	Config   func() *Config
	Log      Log
	FileSize int64 // is the size of a log file in bytes
	// OtherLogs is a store.OtherLogs that returns early when ctx ends.
	OtherLogs func(ctx context.Context, from, to int64) (logs [][]byte, silent int)
	Parts     []Part // are checked after the log
}

const (
	// firstDelay is the time from the start of a broker to a pass that is due. A start already loads the disk.
	firstDelay = time.Hour
	// resumeDelay is the time from the start of a broker until it continues a pass. Repairs need the other brokers.
	resumeDelay = 10 * time.Second
	// retryInterval limits Config.Interval after a pass that has left work undone.
	retryInterval = 24 * time.Hour
	// pollInterval is the time after which a changed Config.Interval takes effect.
	pollInterval = time.Minute
)

// Scrubber runs the passes over the log of one broker.
type Scrubber struct {
	d    Deps
	wake chan struct{}

	// saving is held while the status is changed and saved, so that an older status never overwrites a newer one.
	saving vsync.Mutex

	mu       vsync.Mutex
	status   protocol.ScrubStatus
	previous protocol.ScrubStatus // is the status of the last pass that has ended
	repaired int64                // is the number of damaged parts that were repaired since the broker was opened
}

// saved is the content of the file at Deps.Path.
type saved struct {
	Status   protocol.ScrubStatus `json:"status"`
	Previous protocol.ScrubStatus `json:"previous"`
}

// Open returns a Scrubber with the saved progress. If that cannot be read, the next pass starts from the beginning.
func Open(d Deps) *Scrubber {
	var content saved
	_, err := statefile.Load(d.FS, d.Path, func(b []byte) error {
		content = saved{}
		return javajson.Unmarshal(b, &content)
	})
	if err != nil {
		content = saved{}
		if !errors.Is(err, fs.ErrNotExist) {
			d.Logger.Warn("cannot read the progress of scrubbing; the next pass starts from the beginning", "err", err)
		}
	}
	// The log may have been cut or replaced meanwhile. Only the start of a file is certainly the start of a record.
	if content.Status.Running() && content.Status.Part == "" {
		content.Status.Offset -= content.Status.Offset % d.FileSize
	}
	return &Scrubber{d: d, wake: make(chan struct{}, 1), status: content.Status, previous: content.Previous}
}

// Status returns the status of the running or the last pass.
func (s *Scrubber) Status() protocol.ScrubStatus {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.status
}

// Start begins a pass, which replaces a running one, and returns its status.
func (s *Scrubber) Start() protocol.ScrubStatus {
	s.saving.Lock()
	defer s.saving.Unlock()
	begin, end := s.d.Log.Range()
	s.mu.Lock()
	now := time.Now().UnixMilli()
	if now == s.status.StartedAt { // The start time identifies the pass.
		now++
	}
	status := protocol.ScrubStatus{StartedAt: now, Begin: begin, Offset: begin, End: end}
	s.status = status
	s.mu.Unlock()
	s.saveLocked()
	background.Notify(s.wake)
	return status
}

// Run runs the passes until ctx ends.
func (s *Scrubber) Run(ctx context.Context) error {
	opened := time.Now()
	background.Wait(ctx, resumeDelay, s.wake)
	for ctx.Err() == nil {
		switch status := s.Status(); {
		case status.Running() && status.Part != "":
			s.checkPart(ctx, status)
		case status.Running():
			s.step(ctx, status)
		case s.due(&status, opened):
			s.Start()
		default:
			background.Wait(ctx, pollInterval, s.wake)
		}
	}
	return nil
}

// due reports whether it is time for the pass after the one with the given status.
func (s *Scrubber) due(last *protocol.ScrubStatus, opened time.Time) bool {
	interval := s.d.Config().Interval
	if last.Unrepaired > 0 || last.Postponed > 0 || last.Failure != "" {
		interval = min(interval, retryInterval)
	}
	if interval == 0 || time.Since(opened) < min(interval, firstDelay) {
		return false
	}
	// The age is negative if the clock was set back.
	return time.Since(time.UnixMilli(last.StartedAt)).Abs() >= interval
}

// step checks the next part of the log, and then pauses to keep the rate.
func (s *Scrubber) step(ctx context.Context, status protocol.ScrubStatus) {
	began := time.Now()
	begin, end := s.d.Log.Range()
	from := max(status.Offset, begin)
	status.End = min(status.End, end)
	res := store.CheckResult{Next: status.End}
	var err error
	if from < status.End {
		res, err = s.d.Log.Check(from, func(from, to int64) ([][]byte, int) { return s.d.OtherLogs(ctx, from, to) })
	}
	if ctx.Err() != nil {
		return // Repairs fail while the broker stops, so the result means nothing.
	}
	status.Offset = min(max(res.Next, from), status.End)
	status.Repaired += res.Repaired
	status.Unrepaired += res.Unrepaired
	status.Added += res.Added
	status.Postponed += res.Postponed
	if err != nil {
		status.Failure = err.Error()
	}
	if err != nil || status.Offset == status.End {
		s.moveToPart(&status, 0)
	}
	s.advance(status, res.Repaired)
	if status.Running() {
		s.pause(ctx, status.Offset-from, time.Since(began))
	}
}

// advance sets the status after a step, and returns true, unless Start has replaced the pass meanwhile. It saves the
// status when the pass has ended, or has reached another log file or Part. repaired is the number of damaged places
// that the step has repaired.
func (s *Scrubber) advance(status protocol.ScrubStatus, repaired int64) (current bool) {
	s.saving.Lock()
	defer s.saving.Unlock()
	s.mu.Lock()
	s.repaired += repaired
	before := s.status
	if before.StartedAt != status.StartedAt {
		s.mu.Unlock()
		return false
	}
	s.status = status
	if !status.Running() {
		s.previous = status
	}
	s.mu.Unlock()
	if !status.Running() {
		s.report(&status)
	}
	if !status.Running() || status.Part != before.Part || status.Offset/s.d.FileSize != before.Offset/s.d.FileSize {
		s.saveLocked()
	}
	return true
}

// saveLocked writes the status to the file. The caller holds Scrubber.saving.
func (s *Scrubber) saveLocked() {
	s.mu.Lock()
	content := saved{Status: s.status, Previous: s.previous}
	s.mu.Unlock()
	err := statefile.Write(s.d.FS, s.d.Path, javajson.Marshal(&content, javajson.Standard))
	if err != nil {
		s.d.Logger.Warn("cannot save the progress of scrubbing; a restart would repeat a part of the work", "err", err)
	}
}

// report logs the result of a pass. A pass that has found damage is an event.
func (s *Scrubber) report(status *protocol.ScrubStatus) {
	log := s.d.Logger.With("bytes", status.Offset-status.Begin+status.OtherBytes, "repaired", status.Repaired,
		"unrepaired", status.Unrepaired, "checksums_added", status.Added, "checksums_postponed", status.Postponed)
	switch {
	case status.Failure != "":
		log.Error("scrubbing has failed; check the disk, and run 'goddard cluster scrub'",
			"err", status.Failure, events.Health.Attr())
	case status.Unrepaired > 0:
		log.Error("scrubbing has found damage that cannot be repaired; start all brokers of the "+
			"group, and run 'goddard cluster scrub'", events.Health.Attr())
	case status.Repaired > 0:
		log.Warn("scrubbing has repaired damage; replace the disk if this happens again",
			events.Health.Attr())
	default:
		log.Info("scrubbing has found no damage")
	}
}
