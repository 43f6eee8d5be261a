// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package resend

// A job runs at the server that has started it. This file shows the job at the other servers, and passes on their
// requests.

import (
	"context"
	"encoding/json"
	"reflect"
	"slices"
	"time"

	"github.com/goddard-mq/goddard/internal/access/audit"
	"github.com/goddard-mq/goddard/internal/console/shared"
	"github.com/goddard-mq/goddard/internal/parallel"
	"github.com/goddard-mq/goddard/internal/sleep"
)

const (
	maxReport = 16 << 10        // bytes of a job's state in the metadata
	stopTime  = 5 * time.Second // for which a request waits until another server has stopped a job

	SilentJob = "its server no longer reports"
)

// Share reports this server's jobs, and serves the requests of other servers, until ctx ends.
func (j *Jobs) Share(ctx context.Context) {
	changes := j.store.WatchJobs()
	defer changes.Close()
	ticker := time.NewTimer(sleep.UntilBeat(time.Second))
	defer ticker.Stop()
	for {
		due := false
		select {
		case <-ctx.Done():
			return
		case <-changes.C:
		case <-ticker.C:
			ticker.Reset(sleep.UntilBeat(time.Second))
			due = true
		}
		own := j.own()
		if len(own) == 0 {
			continue
		}
		stored := j.store.Jobs()
		parallel.Each(maxParallel, own, func(_ int, x *job) {
			requests := stored[x.ID].Requests
			if requests.Stop {
				x.cancel()
			}
			if requests.Outcome {
				j.followOwn(ctx, x.Group)
			}
			if due || requests.Outcome {
				j.publish(ctx, x, requests.Outcome)
			}
		})
	}
}

// own returns the jobs of this server.
func (j *Jobs) own() []*job {
	j.mu.Lock()
	defer j.mu.Unlock()
	return slices.Clone(j.list)
}

// publish stores the state of a job if the other servers need it. After a failure, share tries again.
func (j *Jobs) publish(ctx context.Context, x *job, asked bool) {
	x.publishing.Lock()
	defer x.publishing.Unlock()
	j.mu.Lock()
	state := x.JobState
	report := shared.Report{ID: x.ID, Running: x.Running(), Followed: x.followed != nil && x.Sent > 0}
	j.mu.Unlock()
	report.State = state.Encode()
	overdue := report.Running && time.Since(x.publishedAt) >= shared.ReportEvery
	if !asked && !overdue && reflect.DeepEqual(report, x.published) {
		return
	}
	if j.store.Publish(ctx, report, asked) == nil {
		x.published = report
		x.publishedAt = time.Now()
	}
}

// Encode returns the state as JSON. It shortens the lists until the result fits into maxReport.
func (s JobState) Encode() []byte {
	s.Error = audit.Shortened(s.Error, 1000)
	for limit := KeptFailures; ; limit /= 2 {
		s.Failures = s.Failures[:min(len(s.Failures), limit)]
		if s.Outcome != nil {
			o := *s.Outcome
			o.Reasons = o.Reasons[:min(len(o.Reasons), limit)]
			o.Patterns = o.Patterns[:min(len(o.Patterns), limit)]
			s.Outcome = &o
		}
		data, _ := json.Marshal(s) // The state has only texts, numbers and current times.
		if len(data) <= maxReport || limit == 0 {
			return data
		}
	}
}

// foreignJob is a job of another server, or of this server before a restart.
type foreignJob struct {
	stored shared.Job
	state  JobState
}

// foreign returns the foreign jobs of a group, or of all groups if it is "".
func (j *Jobs) foreign(group string) (list []foreignJob) {
	all := j.store.Jobs()
	for _, x := range j.own() {
		delete(all, x.ID)
	}
	for _, stored := range all {
		var state JobState
		if json.Unmarshal(stored.State, &state) != nil || (group != "" && state.Group != group) {
			continue
		}
		state.Continued = state.Continued || stored.Continued
		if stored.Silent() {
			state.Ended = stored.Reported
			state.Error = SilentJob
		}
		if stored.Requests.Outcome && stored.Age > time.Minute {
			state.Outcome = nil // The job's server does not answer, and the last outcome may be long outdated.
		}
		list = append(list, foreignJob{stored, state})
	}
	return list
}

// Follow updates the outcomes of a group's jobs at all servers, or of all jobs if the group is "".
func (j *Jobs) Follow(ctx context.Context, group string) {
	j.followOwn(ctx, group)
	ctx, cancel := context.WithTimeout(ctx, OutcomeTime)
	defer cancel()
	parallel.Each(maxParallel, j.foreign(group), func(_ int, x foreignJob) {
		s := x.stored
		outdated := s.Running || s.Age > j.maxAge || x.state.Outcome == nil
		if s.Followed && outdated && !s.Requests.Outcome {
			_ = j.store.Ask(ctx, s.ID, shared.Requests{Outcome: true}) // The page shows the outcome before.
		}
	})
}

// Stop stops a job at whichever server runs it.
func (j *Jobs) Stop(ctx context.Context, id string) error {
	for _, x := range j.own() {
		if x.ID == id {
			x.cancel()
			return nil
		}
	}
	ctx, cancel := context.WithTimeout(ctx, stopTime)
	defer cancel()
	return j.store.Ask(ctx, id, shared.Requests{Stop: true})
}
