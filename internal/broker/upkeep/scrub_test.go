// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package upkeep_test

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/goddard-mq/goddard/internal/broker/upkeep/scrub"
	"github.com/goddard-mq/goddard/internal/disk/faultfs"
	"github.com/goddard-mq/goddard/internal/store"
)

const (
	mib      = 1 << 20
	fileSize = 10 * mib
	logSize  = 100 * mib
	day      = 24 * time.Hour
)

// fakeLog is a log whose first step has a given result.
type fakeLog struct {
	first   store.CheckResult
	failure error
	steps   atomic.Int64
}

func (l *fakeLog) Range() (begin, end int64) { return 0, logSize }

func (l *fakeLog) Check(from int64, _ store.OtherLogs) (res store.CheckResult, err error) {
	l.steps.Add(1)
	if from == 0 {
		res = l.first
	}
	res.Next = from + mib
	return res, l.failure
}

// start runs a scrubber that checks 1 MiB a second.
func start(t *testing.T, disk *faultfs.Disk, log scrub.Log, interval time.Duration, parts ...scrub.Part) (s *scrub.Scrubber, stop func()) {
	if err := disk.MkdirAll("/store"); err != nil {
		t.Fatal(err)
	}
	s = scrub.Open(scrub.Deps{
		Logger:   slog.New(slog.DiscardHandler),
		FS:       disk,
		Path:     "/store/scrub.json",
		Config:   func() *scrub.Config { return &scrub.Config{Interval: interval, BytesPerSecond: mib} },
		Log:      log,
		FileSize: fileSize,
		Parts:    parts,
	})
	ctx, cancel := context.WithCancel(t.Context())
	done := make(chan struct{})
	go func() {
		defer close(done)
		_ = s.Run(ctx)
	}()
	stop = func() {
		cancel()
		<-done
	}
	t.Cleanup(stop)
	return s, stop
}

func TestSchedule(t *testing.T) {
	t.Parallel()
	for _, tt := range []struct {
		name     string
		interval time.Duration
		first    store.CheckResult
		failure  error
		steps    int64 // is the number of steps in eight days
	}{
		{name: "weekly", interval: 7 * day, steps: 200},
		{name: "only on request"},
		{name: "daily while damage remains", interval: 7 * day, first: store.CheckResult{Unrepaired: 1}, steps: 800},
		{name: "daily after a failure", interval: 7 * day, failure: errors.New("no disk"), steps: 8},
	} {
		t.Run(tt.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				log := &fakeLog{first: tt.first, failure: tt.failure}
				start(t, faultfs.NewDisk(), log, tt.interval)
				time.Sleep(8 * day)
				if got := log.steps.Load(); got != tt.steps {
					t.Errorf("%d steps, want %d", got, tt.steps)
				}
			})
		})
	}
}

func TestPassKeepsItsRateAndContinuesAfterRestart(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		disk := faultfs.NewDisk()
		s, stop := start(t, disk, &fakeLog{first: store.CheckResult{Repaired: 2}}, 0)
		started := s.Start()
		time.Sleep(34500 * time.Millisecond)
		stop()
		if got := s.Status(); got.Offset != 35*mib {
			t.Fatalf("after 35 steps: %+v", got)
		}
		log := &fakeLog{}
		s, _ = start(t, disk, log, 0)
		time.Sleep(time.Hour)
		got := s.Status()
		if got.Running() || got.StartedAt != started.StartedAt || got.Repaired != 2 || log.steps.Load() != 70 {
			t.Errorf("%d steps after the restart, want 70: %+v", log.steps.Load(), got)
		}
	})
}

func TestPartsFollowTheLog(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var begun []string
		part := func(name string, failure error) scrub.Part { // A part takes 10 s.
			return scrub.Part{Name: name, Check: func(ctx context.Context, p *scrub.Progress) error {
				begun = append(begun, name)
				for range 10 {
					if err := p.Checked(ctx, mib); err != nil {
						return err
					}
				}
				p.Repaired()
				p.Unrepaired()
				return failure
			}}
		}
		parts := []scrub.Part{part("a", errors.New("no disk")), part("b", nil), part("c", nil)}
		disk := faultfs.NewDisk()
		s, stop := start(t, disk, &fakeLog{}, 0, parts...)
		s.Start()
		time.Sleep(114500 * time.Millisecond)
		stop()
		if got := s.Status(); got.Part != "b" || got.OtherBytes != 15*mib {
			t.Fatalf("in the middle of the second part: %+v", got)
		}
		log := &fakeLog{}
		s, stop = start(t, disk, log, 0, parts...)
		time.Sleep(time.Hour)
		stop()
		if want := []string{"a", "b", "b", "c"}; !slices.Equal(begun, want) || log.steps.Load() != 0 {
			t.Errorf("parts %v, want %v; %d steps in the log after the restart", begun, want, log.steps.Load())
		}
		if got := s.Status(); got.Running() || got.Repaired != 3 || got.Unrepaired != 3 || got.Failure != "a: no disk" {
			t.Errorf("at the end: %+v", got)
		}
	})
}
