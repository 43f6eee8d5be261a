// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package role

// The controllers judge the health of each server, using package cluster/health. This file measures what a broker
// reports to them, and keeps the advice that they send back. The advice says, for example, which slow brokers the
// master should keep out of the in-sync set.

import (
	"context"
	"log/slog"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/goddard-mq/goddard/internal/cluster/health"
	"github.com/goddard-mq/goddard/internal/observe/faultlog"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

const (
	// adviceLifetime is how long a broker follows the latest advice from the controllers' leader. The advice says, for
	// example, which slow brokers to keep out of the in-sync set.
	//
	// The time is long enough to last through the election of a new leader, during which no advice arrives. It is
	// limited because a broker that reaches no leader would otherwise follow outdated advice forever.
	adviceLifetime = 5 * time.Second
	// clockTolerance is how far a clock may differ from those of the other servers before it counts as wrong.
	clockTolerance = 2 * time.Second
)

// vitals holds the latest measurements of the broker's health, such as the speed of its disk and network. It also holds
// the controllers' latest advice, for example which slow brokers to keep out of the in-sync set. The zero value is
// ready to use.
type vitals struct {
	cpu health.CPUMeter

	// These two fields hold the latest values for protocol.Holdings.
	tierReads   atomic.Int32
	lacksTables atomic.Bool

	mu     sync.Mutex
	report health.Report
	// stalls is used only while the broker is the master.
	stalls health.StallMeter
	// roundTrips maps the address of each controller to the duration of the last heartbeat to it.
	roundTrips map[string]time.Duration

	advice protocol.HealthAdvice
	// avoided holds the ids of the brokers to keep out of the in-sync set. It is parsed from advice.Avoid.
	avoided []int64
	advised time.Time
}

// measure samples the health of the broker until ctx ends.
func (f *failover) measure(ctx context.Context) error {
	var meter health.Meter
	var starved faultlog.Fault
	for ctx.Err() == nil {
		disk := f.store.Disk().Probe()
		f.mu.Lock()
		lags := f.replica.Lags()
		f.mu.Unlock()
		r := meter.Add(time.Now(), health.Sample{
			Writes:      disk.Writes,
			Syncs:       disk.Syncs,
			WriteTime:   disk.WriteTime,
			SyncTime:    disk.SyncTime,
			AsyncFlush:  f.asyncFlush,
			FailedReads: disk.FailedReads,
			LogEnd:      f.store.LogEnd(),
			Confirmed:   f.store.Readable(),
			RoundTrips:  f.vitals.roundTripsTo(f.voters()),
			Lags:        lags,
		})
		r.NoDescriptors = disk.NoDescriptors
		r.DiskPercent = int64(disk.UsedPercent)
		r.DiskLimitPercent = int64(disk.LimitPercent)
		r.WantedBegin = disk.WantedBegin
		r.CannotFree = disk.CannotFree
		r.Incomplete = len(f.state.Lacks()) > 0
		f.vitals.lacksTables.Store(f.state.Unapplied() != nil)
		f.vitals.cpu.AddTo(&r, time.Now())
		if health.LacksCPU(&r) {
			starved.Failed(f.log, slog.LevelWarn,
				"this server lacks CPU, so its disk and network seem slow: give it more CPU, or reduce its load",
				"mean_wait_ms", r.CPUWaitMillis)
		}
		f.vitals.mu.Lock()
		f.vitals.report = r
		f.vitals.mu.Unlock()
		f.vitals.cpu.Sleep(ctx, health.SampleInterval)
	}
	return nil
}

// observeFollowers passes the progress of a master's followers to the meter of stalls. logEnd is the end of its own log.
func (f *failover) observeFollowers(logEnd int64) {
	p := health.Progress{LogEnd: logEnd, DiskWait: f.store.Disk().Stuck(), Copied: map[int64]int64{}}
	for _, follower := range f.replicas.master.Followers() {
		p.Copied[follower.ID] = follower.Reported
	}
	f.vitals.mu.Lock()
	defer f.vitals.mu.Unlock()
	f.vitals.stalls.Observe(time.Now(), p)
}

// forgetStalls is called when the broker is no longer the master.
func (v *vitals) forgetStalls() {
	v.mu.Lock()
	defer v.mu.Unlock()
	v.stalls = health.StallMeter{}
}

// healthReport returns the health report that the broker sends with a heartbeat. It never waits for the disk, because
// it uses the latest measurements of a background goroutine (failover.measure).
func (f *failover) healthReport() health.Report {
	f.vitals.mu.Lock()
	r := f.vitals.report
	f.vitals.stalls.AddTo(&r, time.Now())
	f.vitals.mu.Unlock()
	stuck := f.store.Disk().Stuck()
	r.Measured = true
	r.Unwritable = f.store.Writable() != nil
	f.mu.Lock()
	r.MinCopies = int64(f.leastCopiesLocked())
	f.mu.Unlock()
	r.MoveAfterMillis = f.d.Config().MoveAfter.Milliseconds()
	f.vitals.cpu.AddTo(&r, time.Now())
	r.SyncMillis = max(r.SyncMillis, stuck.Milliseconds())
	if stuck > f.d.Timings.Stuck {
		r.HungMillis = stuck.Milliseconds()
	}
	if f.d.ClockOffset != nil {
		if offset := f.d.ClockOffset(); offset.Abs() > clockTolerance {
			r.ClockOffsetMillis = offset.Milliseconds()
		}
	}
	return r
}

// noteRoundTrip stores how long a heartbeat to a controller took. failedEarly is true if the heartbeat failed quickly,
// for example because the controller is down and the connection was refused.
func (v *vitals) noteRoundTrip(controller string, took time.Duration, failedEarly bool) {
	v.mu.Lock()
	defer v.mu.Unlock()
	if failedEarly {
		// The duration of a quick failure says nothing about the speed of the network, so do not store it. Delete the
		// previous duration too, so that health reports do not keep repeating an old value.
		delete(v.roundTrips, controller)
		return
	}
	if v.roundTrips == nil {
		v.roundTrips = map[string]time.Duration{}
	}
	v.roundTrips[controller] = took
}

// roundTripsTo returns the known round-trip times to the given controllers.
func (v *vitals) roundTripsTo(controllers []string) (times []time.Duration) {
	v.mu.Lock()
	defer v.mu.Unlock()
	for _, addr := range controllers {
		if took, ok := v.roundTrips[addr]; ok {
			times = append(times, took)
		}
	}
	return times
}

// setAdvice stores the health advice that a controller has sent in its response to a heartbeat, such as which slow
// brokers to keep out of the in-sync set. If the response has no advice, the previous advice stays.
func (v *vitals) setAdvice(a protocol.HealthAdvice) {
	if !a.Judged {
		return
	}
	var avoided []int64
	for text := range strings.FieldsFuncSeq(a.Avoid, func(r rune) bool { return r == ',' }) {
		if id, err := strconv.ParseInt(text, 10, 64); err == nil {
			avoided = append(avoided, id)
		}
	}
	v.mu.Lock()
	defer v.mu.Unlock()
	v.advice = a
	v.avoided = avoided
	v.advised = time.Now()
}

// currentAdvice returns what the controllers have most recently advised this broker to do, for example to give up the
// master role urgently. The second result holds the ids of the slow brokers that the master should keep out of the
// in-sync set. Both results are empty if there is no advice, or if the advice is older than adviceLifetime.
func (v *vitals) currentAdvice() (advice protocol.HealthAdvice, avoided []int64) {
	v.mu.Lock()
	defer v.mu.Unlock()
	if time.Since(v.advised) > adviceLifetime {
		return advice, nil
	}
	return v.advice, v.avoided
}
