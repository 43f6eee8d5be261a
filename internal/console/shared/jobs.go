// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package shared

import (
	"context"
	"encoding/json"
	"errors"
	"slices"
	"strconv"
	"time"

	"github.com/goddard-mq/goddard/internal/cluster/metadata"
)

const (
	// MaxJobs is the number of jobs that a cluster remembers.
	MaxJobs = 50
	// ReportEvery is the longest time between two reports about a running job.
	ReportEvery = 5 * time.Second
	// silentAfter is the time without a report after which a running job counts as lost.
	silentAfter = 4 * ReportEvery
)

var (
	// ErrContinued is returned by Store.Continue.
	ErrContinued = errors.New("the job has been continued")

	errNoJob  = errors.New("the job is no longer stored")
	errNoSlot = errors.New("too many jobs are running")
)

// Report describes a job. Only the server that runs the job writes it.
type Report struct {
	ID      string          `json:"id"`
	State   json.RawMessage `json:"state"`
	Running bool            `json:"running,omitempty"`
	// Followed is true if the outcome of the job can still change.
	Followed bool `json:"followed,omitempty"`
}

// Requests holds what other servers ask of the server that runs a job.
type Requests struct {
	Stop    bool `json:"stop,omitempty"`
	Outcome bool `json:"outcome,omitempty"` // asks for a report with the newest outcome
}

// Job is a stored job.
type Job struct {
	Report
	Requests Requests  `json:"requests"`
	Reported time.Time `json:"reported"`
	// Continued is true if a later job has taken over the rest of this one.
	Continued bool `json:"continued,omitempty"`
	// Age is the time since the last report.
	Age time.Duration `json:"-"`

	slot     string
	revision int64
}

// Silent reports whether the reports have ceased before the end of the job.
func (j Job) Silent() bool { return j.Running && j.Age > silentAfter }

// Jobs returns the jobs of all servers by id. It does not block.
func (s *Store) Jobs() map[string]Job {
	jobs := map[string]Job{}
	for _, j := range s.slots() {
		if j.ID != "" {
			jobs[j.ID] = j
		}
	}
	return jobs
}

// slots returns the content of all entries for jobs. A free entry has no ID, and is older than all others.
func (s *Store) slots() []Job {
	slots := make([]Job, MaxJobs)
	for i := range slots {
		j := &slots[i]
		j.slot = strconv.Itoa(i)
		e, found := s.metadata.Get(metadata.Jobs, j.slot)
		j.revision = e.Revision
		if found && e.Decode(j) == nil {
			j.Age = s.metadata.Now().Sub(j.Reported)
		}
	}
	return slots
}

// Publish stores a report. A new job replaces the oldest one that has ended. answers is true if the report fulfils
// Requests.Outcome.
func (s *Store) Publish(ctx context.Context, r Report, answers bool) error {
	return s.update(ctx, func() (metadata.Op, int64, error) {
		j, found := s.Jobs()[r.ID]
		if !found {
			free := slices.DeleteFunc(s.slots(), func(j Job) bool { return j.Running && !j.Silent() })
			if len(free) == 0 {
				return metadata.Op{}, 0, errNoSlot
			}
			j = slices.MinFunc(free, func(a, b Job) int { return a.Reported.Compare(b.Reported) })
			j.Requests = Requests{}
			j.Continued = false
		}
		j.Report = r
		j.Reported = s.metadata.Now()
		j.Requests.Outcome = j.Requests.Outcome && !answers
		return metadata.Put(metadata.Jobs, j.slot, j), j.revision, nil
	})
}

// Ask adds requests to a job, and waits until its server has fulfilled them or ctx ends.
func (s *Store) Ask(ctx context.Context, id string, r Requests) error {
	changes := s.WatchJobs()
	defer changes.Close()
	err := s.update(ctx, func() (metadata.Op, int64, error) {
		j, found := s.Jobs()[id]
		if !found {
			return metadata.Op{}, 0, errNoJob
		}
		j.Requests.Stop = j.Requests.Stop || r.Stop
		j.Requests.Outcome = j.Requests.Outcome || r.Outcome
		return metadata.Put(metadata.Jobs, j.slot, j), j.revision, nil
	})
	for err == nil {
		j := s.Jobs()[id]
		if open := (r.Stop && j.Running) || (r.Outcome && j.Requests.Outcome); !open {
			break
		}
		select {
		case <-changes.C:
		case <-ctx.Done():
			err = ctx.Err()
		}
	}
	return err
}

// Continue sets Job.Continued, or returns ErrContinued if that is set. It does nothing for a job that is not stored.
func (s *Store) Continue(ctx context.Context, id string) error {
	err := s.update(ctx, func() (metadata.Op, int64, error) {
		j, found := s.Jobs()[id]
		switch {
		case !found:
			return metadata.Op{}, 0, errNoJob
		case j.Continued:
			return metadata.Op{}, 0, ErrContinued
		}
		j.Continued = true
		return metadata.Put(metadata.Jobs, j.slot, j), j.revision, nil
	})
	if errors.Is(err, errNoJob) {
		return nil
	}
	return err
}

// WatchJobs returns a watcher that signals the changes of jobs. The caller closes it.
func (s *Store) WatchJobs() *metadata.Watcher { return s.metadata.Watch(metadata.Jobs) }
