// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package judge looks for findings at intervals, and remembers their beginnings and ends. See package admin/findings.
//
// In a cluster, the leader of the controllers judges or, if it runs no broker, the first server that runs one. The judge
// stores the history as one entry of the metadata, so the next one continues it. While there is no leader, each server
// judges and keeps the changes in memory. It adds what the stored history has missed when the metadata can be changed again.
//
// A server without a controller always judges, and its metadata is its own.
package judge

import (
	"context"
	"encoding/json"
	"log/slog"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/goddard-mq/goddard/internal/admin/findings"
	"github.com/goddard-mq/goddard/internal/cluster/metadata"
	"github.com/goddard-mq/goddard/internal/observe/events"
	"github.com/goddard-mq/goddard/internal/sleep"
)

const (
	// Interval is the usual time between two judgements.
	Interval = 10 * time.Second

	historyKey   = "history"
	storeTimeout = 3 * time.Second
)

// Deps holds the dependencies of a Judge.
type Deps struct {
	Logger   *slog.Logger
	Now      func() time.Time
	Metadata *metadata.Store
	// IsJudge reports whether it is the turn of this server. Any goroutine calls it.
	IsJudge func() bool
}

// Judge keeps the history of findings. Its methods may be called concurrently, except Run and Round.
type Judge struct {
	d     Deps
	state atomic.Pointer[state]
}

// state is the result of a round. It is not modified after it is published.
type state struct {
	history  findings.History
	revision int64              // is that of the stored history which history continues
	unsaved  bool               // history differs from the stored one
	list     []findings.Finding // is nil unless this server has judged in the round
}

// New returns a Judge that has not judged yet.
func New(d Deps) *Judge {
	j := &Judge{d: d}
	j.state.Store(new(state))
	return j
}

// Run calls Round at intervals until ctx ends.
func (j *Judge) Run(ctx context.Context, interval time.Duration, gather func(context.Context) *findings.Facts) {
	for sleep.For(ctx, interval) {
		j.Round(ctx, gather)
	}
}

// Round judges once if it is the turn of this server, and stores what is not stored yet.
func (j *Judge) Round(ctx context.Context, gather func(context.Context) *findings.Facts) {
	s := j.current()
	s.list = nil
	if j.d.IsJudge() {
		facts := gather(ctx)
		if ctx.Err() != nil {
			return
		}
		j.judge(&s, facts)
	}
	if s.unsaved {
		ctx, cancel := context.WithTimeout(ctx, storeTimeout)
		defer cancel()
		// After a failure, the next round tries again, with the changes of other servers.
		if revision, err := j.d.Metadata.Change(ctx, metadata.Put(metadata.Findings, historyKey, s.history).If(s.revision)); err == nil {
			s.revision, s.unsaved = revision, false
		}
	}
	j.state.Store(&s)
}

// current returns the last state, with the changes that other servers have stored since.
func (j *Judge) current() state {
	s := *j.state.Load()
	e, found := j.d.Metadata.Get(metadata.Findings, historyKey)
	if !found {
		s.revision = 0
	}
	if !found || e.Revision == s.revision {
		return s
	}
	var stored findings.History
	if json.Unmarshal(e.Value, &stored) != nil {
		stored = nil // The next change replaces it.
	}
	own := s.history
	s.history, s.revision = stored, e.Revision
	if s.unsaved {
		s.history = stored.With(own)
		s.unsaved = len(s.history) != len(stored)
	}
	return s
}

func (j *Judge) judge(s *state, facts *findings.Facts) {
	now := j.d.Now().UTC().Truncate(time.Second)
	s.list = findings.Date(findings.Judge(facts), s.history, true, now)
	next, changes := s.history.WithoutDeleted(j.deletedAt, true).Observe(s.list, facts.Blind(), now)
	s.unsaved = s.unsaved || !s.history.SameExceptCauses(next) // New causes are stored with the next change.
	s.history = next
	for _, c := range changes {
		if c.Ended {
			j.d.Logger.Info("finding ended", "finding", c.Kind, "subject", c.Subject, events.Finding.Attr())
		} else {
			log := j.d.Logger
			if earlier := now.Sub(c.Since).Round(time.Second); earlier > 0 { // A finding is a notice during its grace.
				log = log.With("earlier", earlier.String())
			}
			log.Warn("finding began", "finding", c.Kind, "subject", c.Subject, "cause", c.Cause, events.Finding.Attr())
		}
	}
}

// Report returns the history for a query, and whether this server keeps it current.
func (j *Judge) Report(q findings.Query) findings.Report {
	history := j.current().history.WithoutDeleted(j.deletedAt, false)
	return findings.Report{Judges: j.d.IsJudge(), History: history.From(q.From, "")}
}

func (j *Judge) deletedAt(namespace string) time.Time {
	deletion, _ := j.d.Metadata.DeletedNamespace(namespace)
	return deletion.Finished
}

var findingsDesc = prometheus.NewDesc("goddard_findings",
	"Findings that 'goddard status' lists. Only the server that judges has them, and it always has the kind not_checked. "+
		"The severities error and warning need a person. goddard_namespace is that of the subject, if it has one.",
	[]string{"kind", "severity", "goddard_namespace"}, nil)

// Describe implements prometheus.Collector.
func (*Judge) Describe(to chan<- *prometheus.Desc) { to <- findingsDesc }

// Collect implements prometheus.Collector.
func (j *Judge) Collect(to chan<- prometheus.Metric) {
	counts := map[[3]string]float64{}
	list := j.state.Load().list
	if list != nil { // These series tell a healthy cluster from one in which nobody judges.
		for _, severity := range findings.Severities {
			counts[[3]string{string(findings.NotChecked), string(severity)}] = 0
		}
	}
	for _, f := range list {
		counts[[3]string{string(f.Kind), string(f.Severity), f.Namespace}]++
	}
	for labels, n := range counts {
		to <- prometheus.MustNewConstMetric(findingsDesc, prometheus.GaugeValue, n, labels[:]...)
	}
}
