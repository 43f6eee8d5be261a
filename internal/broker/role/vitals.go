// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package role

// What a broker with controllers measures for their verdict of health (package cluster/health), and what it keeps of their advice.

import (
	"context"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/goddard-mq/goddard/internal/broker/background"
	"github.com/goddard-mq/goddard/internal/cluster/health"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

const (
	// adviceLifetime outlasts an election of the controllers' leader. The next leader may be of a release that gives no advice.
	adviceLifetime = 5 * time.Second
	// clockTolerance is the offset from the other servers up to which a clock counts as right.
	clockTolerance = 2 * time.Second
)

// vitals holds the last measurements and the last advice. The zero value is ready to use.
type vitals struct {
	mu         sync.Mutex
	report     health.Report
	roundTrips map[string]time.Duration // by controller

	advice  protocol.HealthAdvice
	avoided []int64 // advice.Avoid
	advised time.Time
}

// measure samples the health of the broker until ctx ends.
func (f *failover) measure(ctx context.Context) error {
	var meter health.Meter
	for ctx.Err() == nil {
		disk := f.store.ProbeDisk()
		f.mu.Lock()
		lags := f.replica.Lags()
		f.mu.Unlock()
		r := meter.Add(time.Now(), health.Sample{
			Writes: disk.Writes, Syncs: disk.Syncs, WriteTime: disk.WriteTime, SyncTime: disk.SyncTime, AsyncFlush: f.memory, FailedReads: disk.FailedReads,
			LogEnd: f.store.LogEnd(), Confirmed: f.store.Readable(), RoundTrips: f.vitals.roundTripsTo(f.d.Config().Controllers), Lags: lags,
		})
		r.NoDescriptors, r.DiskPercent, r.DiskLimitPercent = disk.NoDescriptors, int64(disk.UsedPercent), int64(disk.LimitPercent)
		r.Incomplete = len(f.state.Lacks()) > 0
		f.vitals.mu.Lock()
		f.vitals.report = r
		f.vitals.mu.Unlock()
		background.Wait(ctx, health.SampleInterval, nil)
	}
	return nil
}

// healthReport returns the report for a heartbeat. Unlike measure, it does not wait for the disk.
func (f *failover) healthReport() health.Report {
	f.vitals.mu.Lock()
	r := f.vitals.report
	f.vitals.mu.Unlock()
	stuck := f.store.Stuck()
	r.Measured, r.Unwritable, r.MinCopies = true, f.store.Writable() != nil, int64(f.leastCopies())
	if r.SyncMillis = max(r.SyncMillis, stuck.Milliseconds()); stuck > f.d.Timings.Stuck {
		r.HungMillis = stuck.Milliseconds()
	}
	if f.d.ClockOffset != nil {
		if offset := f.d.ClockOffset(); offset.Abs() > clockTolerance {
			r.ClockOffsetMillis = offset.Milliseconds()
		}
	}
	return r
}

// noteRoundTrip stores how long a heartbeat took. A heartbeat that has failed before its timeout says nothing about the network.
func (v *vitals) noteRoundTrip(controller string, took time.Duration, failedEarly bool) {
	v.mu.Lock()
	defer v.mu.Unlock()
	if failedEarly {
		delete(v.roundTrips, controller)
		return
	}
	if v.roundTrips == nil {
		v.roundTrips = map[string]time.Duration{}
	}
	v.roundTrips[controller] = took
}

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

// setAdvice stores the advice in a response, if it has one.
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
	v.advice, v.avoided, v.advised = a, avoided, time.Now()
}

// currentAdvice returns the advice of the controllers' leader with the ids in Avoid, or zero values if there is none.
func (v *vitals) currentAdvice() (advice protocol.HealthAdvice, avoided []int64) {
	v.mu.Lock()
	defer v.mu.Unlock()
	if time.Since(v.advised) > adviceLifetime {
		return advice, nil
	}
	return v.advice, v.avoided
}
