// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package rollout

// After the timeout, a queue passes the messages at which it would wait, once they are stored as dead letters. A read must
// not wait for the disk, so this takes three steps:
//  1. A read stops at such a message as before. It goes on scanning, and copies this message and the next such ones.
//  2. The Service stores the copies.
//  3. The next reads pass over their originals.

import (
	"cmp"
	"context"
	"log/slog"
	"slices"
	"time"

	"github.com/goddard-mq/goddard/internal/broker/deferred/redelivery"
	"github.com/goddard-mq/goddard/internal/sleep"
	"github.com/goddard-mq/goddard/internal/store"
	"github.com/goddard-mq/goddard/internal/wire/message"
)

const (
	// overduePause replaces Pause after the timeout, when a queue only waits for its dead letters to be stored.
	overduePause = 100 * time.Millisecond
	// maxCopyBytes is the size of the records after which a read copies no more.
	maxCopyBytes = 1 << 20
	// maxJobs is the number of queues whose copies can wait in memory.
	maxJobs = 16

	reason = "not delivered: the members of the group have had different filters for longer than filterRolloutTimeout"
)

// job holds the messages of one queue that become dead letters.
type job struct {
	rollout *rollout
	group   string
	queue   store.QueueName
	records map[int64]*message.Record // by queue offset
	offsets []int64                   // the keys of records, in order
	bytes   int
}

// add copies the message at a queue offset. It can be a part of an inner batch.
func (j *job) add(offset int64, r *message.Record) {
	c := *r
	c.Topic, c.Body, c.Properties = slices.Clone(r.Topic), slices.Clone(r.Body), slices.Clone(r.Properties)
	c.SysFlag &^= message.FlagInnerBatch | message.FlagNeedUnwrap
	j.records[offset] = &c
	j.offsets = append(j.offsets, offset)
	j.bytes += message.RecordSize(r)
}

// hasRoom reports whether the job takes more messages. The receiver may be nil.
func (j *job) hasRoom() bool { return j != nil && j.bytes < maxCopyBytes }

// overdue returns the offsets in a queue that reads pass over, and an empty job for further ones. The job is nil if the
// queue has one already, or if this broker cannot store dead letters.
func (m *Mismatch) overdue(q store.QueueName) (buried map[int64]bool, next *job) {
	if !m.Overdue {
		return nil, nil
	}
	s := m.service
	leads := s.d.Leads()
	s.mu.Lock()
	defer s.mu.Unlock()
	if leads && !m.rollout.burying[q] && len(s.jobs) < maxJobs {
		next = &job{rollout: m.rollout, group: m.group, queue: q, records: map[int64]*message.Record{}}
	}
	return m.rollout.buried[q], next
}

// submit passes a job to Run. It does not block.
func (s *Service) submit(j *job) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if j.rollout.burying[j.queue] {
		return
	}
	select {
	case s.jobs <- j:
		j.rollout.burying[j.queue] = true
	default:
	}
}

// runJobs stores dead letters until ctx ends.
func (s *Service) runJobs(ctx context.Context) {
	for {
		var j *job
		select {
		case <-ctx.Done():
			return
		case j = <-s.jobs:
		}
		buried, err := s.bury(ctx, j)
		if err != nil && ctx.Err() == nil {
			s.fault.FailedBecause(s.d.Logger, slog.LevelWarn,
				"cannot store the dead letters of a group with different filters, so its queue waits", err)
			sleep.For(ctx, Pause)
		}
		s.mu.Lock()
		delete(j.rollout.burying, j.queue)
		j.rollout.buried[j.queue] = buried
		s.mu.Unlock()
	}
}

// bury stores the messages of a job as dead letters, and returns the queue offsets of those that are in the log. An offset
// that the group commits later cannot outlast them in a crash or a failover.
func (s *Service) bury(ctx context.Context, j *job) (buried map[int64]bool, err error) {
	dead, err := s.d.Topics.EnsureDLQ(j.group)
	if err != nil {
		return nil, err
	}
	to := redelivery.Target{Topic: dead.TopicName, StoreHost: s.d.StoreHost(), Reason: reason}
	results := make(chan result, len(j.offsets))
	for _, offset := range j.offsets {
		r := j.records[offset]
		if redelivery.IsOwnLetter(j.group, string(r.Topic), r.Properties) {
			results <- result{offset: offset, stored: true}
		} else if m, err := redelivery.Copy(r, to, s.d.PropertyLimit()); err != nil {
			results <- result{err: err}
		} else {
			s.d.Store.Append(m, &waiter{offset: offset, results: results})
		}
	}
	s.d.Store.Commit()
	buried = map[int64]bool{}
	for range j.offsets {
		select {
		case <-ctx.Done():
			return nil, ctx.Err()
		case r := <-results:
			err = cmp.Or(err, r.err)
			if r.stored {
				buried[r.offset] = true
				s.d.DeadLetter()
			}
		}
	}
	return buried, err
}

// result is the outcome of storing the dead letter for a queue offset.
type result struct {
	offset int64
	stored bool
	err    error
}

// waiter implements store.Waiter.
type waiter struct {
	store.Patient
	offset  int64
	results chan<- result
}

func (w *waiter) Appended(a *store.Appended) { w.results <- result{w.offset, a.Status.Stored(), a.Err} }
func (w *waiter) Flush()                     {}
