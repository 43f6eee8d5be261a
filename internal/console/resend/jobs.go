// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package resend

import (
	"context"
	"errors"
	"maps"
	"math"
	"math/rand/v2"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/admin/messageadmin"
	"github.com/goddard-mq/goddard/internal/admin/replay"
	"github.com/goddard-mq/goddard/internal/admin/topicadmin"
	"github.com/goddard-mq/goddard/internal/console/apierror"
	"github.com/goddard-mq/goddard/internal/console/shared"
	"github.com/goddard-mq/goddard/internal/parallel"
	"github.com/goddard-mq/goddard/internal/text/errorpattern"
	"github.com/goddard-mq/goddard/internal/vsync"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Jobs runs the jobs that resend dead letters, and knows which ones were resent. Goddard's brokers store that for all consoles. The
// console has its own marks for RocketMQ's brokers, and for what a running job has not stored yet. It forgets these when it stops.
type Jobs struct {
	ctx    context.Context // ends with the console
	cancel context.CancelFunc
	wait   sync.WaitGroup
	store  *shared.Store
	maxAge time.Duration // of outcomes, after which a page asks for them again

	mu     sync.Mutex                                // guards the following fields and the states of all jobs
	list   []*job                                    // the newest last
	resent map[string]map[topicadmin.Place]time.Time // by group
	stored map[string]messageadmin.Resends           // by group, see Load
	marks  int                                       // number of entries in resent
	groups map[string]bool                           // those that have a job, or will have one; see Reserve
}

type job struct {
	JobState
	cancel   context.CancelFunc
	followed *messageadmin.Followed // nil if the outcome is unknown, or cannot change any more
	asked    time.Time              // when the outcome was read

	publishing  vsync.Mutex // guards the fields below, and is locked before Jobs.mu
	published   shared.Report
	publishedAt time.Time
}

// JobState is the progress of a job.
type JobState struct {
	ID       string    `json:"id" doc:"id of the job"`
	Group    string    `json:"group" doc:"consumer group for which the job resends dead letters, or replays messages"`
	User     string    `json:"user" doc:"name of the user who started the job"`
	Started  time.Time `json:"started" doc:"time at which the job started"`
	Ended    time.Time `json:"ended,omitzero" doc:"time at which the job ended; absent while the job is running"`
	Total    int64     `json:"total" doc:"number of messages that were selected; for a replay, it is counted without the group's filter"`
	Sent     int64     `json:"sent" doc:"number of messages that have been sent so far"`
	Failed   int64     `json:"failed" doc:"number of messages that could not be sent"`
	Error    string    `json:"error,omitempty" doc:"why the job ended early; absent if the job is running or has ended normally"`
	Failures []string  `json:"failures" doc:"position and error of the first 20 messages that could not be sent"`
	Outcome  *outcome  `json:"outcome,omitempty" doc:"what the group has done with the resent messages; absent if unknown"`

	Replay    ReplayState `json:"replay,omitzero" doc:"parameters of a replay; absent if the job resends dead letters"`
	Continued bool        `json:"continued,omitempty" doc:"true if a later job has taken over the rest of this replay"`

	GroupDeleted bool `json:"-"` // see Jobs.NoteDeletion

}

// ReplayState has the parameters with which a replay continues.
type ReplayState struct {
	From  time.Time `json:"from" doc:"first time of consumption"`
	Until time.Time `json:"until" doc:"last time of consumption"`
	Topic string    `json:"topic" doc:"the only topic that is replayed; empty for all topics"`
	Rate  float64   `json:"rate" doc:"maximum number of messages per second; 0 for no limit"`
	Next  string    `json:"next" doc:"value of the parameter continue that leaves out what the job has sent"`
}

// IsReplay reports whether the job is a replay. Otherwise it resends dead letters.
func (s JobState) IsReplay() bool { return !s.Replay.Until.IsZero() }

type outcome struct {
	Consumed int64                `json:"consumed" doc:"number of resent messages that the group has consumed"`
	Waiting  int64                `json:"waiting" doc:"number of resent messages that wait for delivery to the group or for a retry"`
	Failed   int64                `json:"failedAgain" doc:"number of resent messages that have become dead letters again"`
	Reasons  []ReasonCount        `json:"reasons" doc:"the ten most frequent reasons why messages failed again, the most frequent first"`
	Patterns []errorpattern.Group `json:"patterns" doc:"like reasons, but reasons that differ only in ids count together"`
}

// Count returns the number of messages.
func (o *outcome) Count() int64 { return o.Consumed + o.Waiting + o.Failed }

// Part returns which part is done, 0 to 1.
func (s JobState) Part() float64 {
	if s.IsReplay() && !s.Running() && s.Error == "" { // The group's filter has left out the rest.
		return 1
	}
	return float64(s.Sent+s.Failed) / float64(max(s.Total, 1))
}

// Running reports whether the job has not ended.
func (s JobState) Running() bool { return s.Ended.IsZero() }

// Silent reports whether the job's server has stopped reporting before the job ended.
func (s JobState) Silent() bool { return s.Error == SilentJob }

// Changing reports whether the page of the job should soon be refreshed.
func (s JobState) Changing() bool {
	return s.Running() || s.Outcome != nil && time.Since(s.Ended) < time.Minute && (s.Outcome.Waiting > 0 || s.Outcome.Count() < s.Sent)
}

const (
	KeptFailures = 20
	maxMarks     = 1_000_000

	OutcomeTime = 2 * time.Second // a page waits so long for the newest outcomes
)

func NewJobs(store *shared.Store, maxAge time.Duration) *Jobs {
	j := &Jobs{store: store, maxAge: maxAge, stored: map[string]messageadmin.Resends{}, resent: map[string]map[topicadmin.Place]time.Time{}, groups: map[string]bool{}}
	j.ctx, j.cancel = context.WithCancel(context.Background())
	return j
}

// Reserve reports whether a group has no job, and then allows one call of Start. Release must be called if Start is not.
func (j *Jobs) Reserve(group string) bool {
	j.mu.Lock()
	defer j.mu.Unlock()
	if j.groups[group] {
		return false
	}
	j.groups[group] = true
	return true
}

func (j *Jobs) Release(group string) {
	j.mu.Lock()
	defer j.mu.Unlock()
	delete(j.groups, group)
}

// Start runs f in a goroutine and returns the id of the job. f reports each message. state says what the job is about,
// and its group must be reserved.
func (j *Jobs) Start(
	state JobState, followed *messageadmin.Followed, f func(context.Context, func(messageadmin.Resent) error) error,
) string {
	ctx, cancel := context.WithCancel(j.ctx)
	state.ID = strconv.FormatInt(1+rand.Int64N(math.MaxInt32), 10) // The servers share no counter.
	state.Started = time.Now()
	state.Failures = []string{}
	j.mu.Lock()
	x := &job{JobState: state, cancel: cancel, followed: followed}
	j.list = append(j.list, x)
	if i := slices.IndexFunc(j.list, func(x *job) bool { return !x.Running() }); len(j.list) > shared.MaxJobs && i >= 0 {
		j.list = slices.Delete(j.list, i, i+1)
	}
	j.mu.Unlock()
	defer j.publish(j.ctx, x, false) // The next request may reach another server.
	j.wait.Go(func() {
		defer cancel()
		defer j.publish(context.WithoutCancel(ctx), x, false)
		err := f(ctx, func(r messageadmin.Resent) error { return j.report(x, &r) })
		j.mu.Lock()
		defer j.mu.Unlock()
		x.Ended = time.Now()
		delete(j.groups, state.Group)
		if errors.Is(err, context.Canceled) {
			x.Error = "stopped"
		} else if err != nil {
			x.Error = err.Error()
		}
	})
	return x.ID
}

func (j *Jobs) report(x *job, r *messageadmin.Resent) error {
	j.mu.Lock()
	defer j.mu.Unlock()
	if x.IsReplay() {
		x.Replay.Next = replay.After(r.Stored).String()
	}
	if r.Err != nil {
		if x.Failed++; len(x.Failures) < KeptFailures {
			x.Failures = append(x.Failures, r.Place().String()+": "+r.Err.Error())
		}
		return nil
	}
	x.Sent++
	if x.followed != nil {
		x.followed.Add(r)
	}
	if !x.IsReplay() {
		j.markLocked(x.Group, r.Place())
	}
	return nil
}

// Mark stores that a dead letter was resent.
func (j *Jobs) Mark(group string, place topicadmin.Place) {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.markLocked(group, place)
}

func (j *Jobs) markLocked(group string, place topicadmin.Place) {
	if j.resent[group] == nil {
		j.resent[group] = map[topicadmin.Place]time.Time{}
	}
	if _, again := j.resent[group][place]; again || j.marks < maxMarks {
		if !again {
			j.marks++
		}
		j.resent[group][place] = time.Now()
	}
}

// Load reads which dead letters in spans of a group were resent. For a broker that fails, the last answer stays.
func (j *Jobs) Load(ctx context.Context, a *admin.Conn, group string, spans []topicadmin.QueueSpan) error {
	stored, err := messageadmin.ReadResends(ctx, a, spans)
	j.mu.Lock()
	defer j.mu.Unlock()
	for broker, old := range j.stored[group] {
		if stored[broker] == nil && err != nil {
			stored[broker] = old
		}
	}
	maps.DeleteFunc(stored, func(_ string, list *protocol.Resends) bool { return len(list.Ranges) == 0 })
	// Drop the own marks that a broker has, because they would outlast a deletion of the dead letters at another server.
	for place := range j.resent[group] {
		if stored.Find(place) != nil {
			delete(j.resent[group], place)
			j.marks--
		}
	}
	if j.stored[group] = stored; len(stored) == 0 {
		delete(j.stored, group)
	}
	return err
}

// ResentAt returns when a dead letter was resent, the zero time if it was not.
func (j *Jobs) ResentAt(group string, place topicadmin.Place) time.Time {
	j.mu.Lock()
	defer j.mu.Unlock()
	at := j.resent[group][place]
	if r := j.stored[group].Find(place); r != nil && (at.IsZero() || r.Time > at.Add(time.Minute).UnixMilli()) { // a range has the time of its last message
		return time.UnixMilli(r.Time)
	}
	return at
}

// CountResent returns how many dead letters in spans of a group were resent.
func (j *Jobs) CountResent(group string, spans []topicadmin.QueueSpan) int64 {
	j.mu.Lock()
	defer j.mu.Unlock()
	n := j.stored[group].Count(spans)
	for place := range j.resent[group] {
		if j.stored[group].Find(place) == nil && slices.ContainsFunc(spans, func(s topicadmin.QueueSpan) bool {
			return s.Broker.Name == place.Broker && s.QueueID == place.QueueID && s.First <= place.Offset && place.Offset < s.End
		}) {
			n++
		}
	}
	return n
}

// Forget removes the marks of a group at brokers that have deleted its dead letters.
func (j *Jobs) Forget(group string, brokers []admin.Broker) {
	j.mu.Lock()
	defer j.mu.Unlock()
	delete(j.stored, group)
	before := len(j.resent[group])
	maps.DeleteFunc(j.resent[group], func(p topicadmin.Place, _ time.Time) bool {
		return slices.ContainsFunc(brokers, func(b admin.Broker) bool { return b.Name == p.Broker })
	})
	j.marks -= before - len(j.resent[group])
}

func (j *Jobs) HasResent(group string) bool {
	j.mu.Lock()
	defer j.mu.Unlock()
	return len(j.resent[group])+len(j.stored[group]) > 0
}

// All returns the jobs of a group, or of all groups if it is "", the newest first.
func (j *Jobs) All(group string) []JobState {
	states := []JobState{}
	stored := j.store.Jobs()
	for _, x := range j.foreign(group) {
		states = append(states, x.state)
	}
	j.mu.Lock()
	defer j.mu.Unlock()
	for _, x := range slices.Backward(j.list) {
		if group == "" || x.Group == group {
			state := x.JobState
			state.Failures = slices.Clone(state.Failures)
			state.Continued = state.Continued || stored[x.ID].Continued
			states = append(states, state)
		}
	}
	slices.SortStableFunc(states, func(a, b JobState) int { return b.Started.Compare(a.Started) })
	return states
}

// Resends is like All, but leaves out the replays.
func (j *Jobs) Resends(group string) []JobState {
	return slices.DeleteFunc(j.All(group), JobState.IsReplay)
}

// Replays is like All, but returns only the replays.
func (j *Jobs) Replays(group string) []JobState {
	return slices.DeleteFunc(j.All(group), func(s JobState) bool { return !s.IsReplay() })
}

// followOwn is like follow, but only for the jobs of this server.
func (j *Jobs) followOwn(ctx context.Context, group string) {
	ctx, cancel := context.WithTimeout(ctx, OutcomeTime)
	defer cancel()
	type question struct {
		*job
		followed *messageadmin.Followed
		ended    bool
	}
	var open []question
	j.mu.Lock()
	for _, x := range j.list {
		if x.followed != nil && x.Sent > 0 && (group == "" || x.Group == group) && time.Since(x.asked) > j.maxAge {
			x.asked = time.Now()
			open = append(open, question{x, x.followed, !x.Running()})
		}
	}
	j.mu.Unlock()
	parallel.For(maxParallel, len(open), func(i int) {
		q := &open[i]
		result, err := q.followed.Outcome(ctx)
		if err != nil {
			return // the page shows the outcome before, and the next one continues
		}
		j.mu.Lock()
		defer j.mu.Unlock()
		q.Outcome = &outcome{
			Consumed: result.Consumed,
			Waiting:  result.Waiting,
			Failed:   result.Failed,
			Reasons:  SortedReasons(result.Reasons),
			Patterns: SortedPatterns(result.Reasons),
		}
		if q.ended && result.Waiting == 0 {
			q.job.followed = nil
		}
	})
}

// Close stops all jobs and waits for them.
func (j *Jobs) Close() {
	j.cancel()
	j.wait.Wait()
}

func (j *Jobs) Find(id string) (*JobState, error) {
	for _, state := range j.All("") {
		if state.ID == id {
			return &state, nil
		}
	}
	return nil, apierror.Missing("there is no job %s; only the last %d jobs are kept", id, shared.MaxJobs)
}

// maxParallel is the number of jobs whose state is read or published at the same time.
const maxParallel = 16
