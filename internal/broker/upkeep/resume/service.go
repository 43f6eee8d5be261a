// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package resume

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync/atomic"
	"time"

	"github.com/goddard-mq/goddard/internal/broker/deferred/transaction"
	"github.com/goddard-mq/goddard/internal/broker/produce"
	"github.com/goddard-mq/goddard/internal/broker/table/topic"
	"github.com/goddard-mq/goddard/internal/observe/faultlog"
	"github.com/goddard-mq/goddard/internal/sleep"
	"github.com/goddard-mq/goddard/internal/store"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

const (
	// interval is the shortest pause between two rounds. A round resumes one page of copies for each backlog.
	interval = time.Second
	// retryInterval replaces interval after a failure.
	retryInterval = 10 * time.Second
	// restFactor times the duration of a search is the least time until the next one.
	restFactor = 20
)

// Deps holds the dependencies of a Service.
type Deps struct {
	Logger       *slog.Logger
	Store        *store.Store
	Topics       *topic.Table
	Transactions *transaction.Manager
	Sender       *produce.Sender
	// AddResends adds copies to the list of resent messages, and blocks until that is stored.
	AddResends func(context.Context, []protocol.ResentRange) error
}

// Service resumes given-up transactions.
type Service struct {
	d Deps
	// searchAgain is set after a request has resumed a transaction, whose copy may be anywhere in the queue.
	searchAgain atomic.Bool
}

// New returns a Service.
func New(d Deps) *Service { return &Service{d: d} }

// Resume restarts the checks of the transaction whose message is at a physical offset. See produce.Sender.ResumeChecks.
func (s *Service) Resume(physicalOffset int64) error {
	defer s.searchAgain.Store(true)
	return s.d.Sender.ResumeChecks(physicalOffset)
}

// backlog names the unasked transactions of a producer group in a topic.
type backlog struct{ topic, group string }

// term is the state of one call of Run.
type term struct {
	*Service
	searched   int64 // is the queue offset up to which the copies are known
	nextSearch time.Time
	backlogs   map[backlog]int64 // has the queue offset of the first copy of each
}

// Run resumes unasked transactions until ctx ends. It runs at the master.
func (s *Service) Run(ctx context.Context) error {
	t := &term{Service: s, backlogs: map[backlog]int64{}}
	var fault faultlog.Fault
	for pause := interval; sleep.For(ctx, pause); {
		pause = interval
		switch err := t.round(ctx); {
		case ctx.Err() != nil:
		case err != nil:
			pause = retryInterval
			fault.Failed(s.d.Logger, slog.LevelWarn, "cannot resume given-up transactions; trying again", "err", err)
		default:
			fault.Resolved(s.d.Logger, "given-up transactions can be resumed again")
		}
	}
	return nil
}

func (t *term) round(ctx context.Context) error {
	errs := []error{t.search(ctx)}
	for b, from := range t.backlogs {
		switch {
		case !t.d.Topics.Exists(b.topic):
			delete(t.backlogs, b)
		case t.d.Transactions.CanAsk(b.topic, b.group):
			errs = append(errs, t.resumePage(ctx, b, from))
		}
	}
	return errors.Join(errs...)
}

// search reads the copies that are not known yet. It notes the backlogs, and records the copies that have been resumed.
func (t *term) search(ctx context.Context) error {
	began := time.Now()
	if began.Before(t.nextSearch) {
		return nil
	}
	defer func() { t.nextSearch = time.Now().Add(restFactor * time.Since(began)) }()
	_, end := t.d.Store.QueueRange(protocol.TopicTransCheckMax, 0)
	if t.searchAgain.Swap(false) || end < t.searched { // In the second case, the topic was deleted.
		t.searched = 0
		clear(t.backlogs)
	}
	for t.searched < end && ctx.Err() == nil {
		page, next, err := t.d.Transactions.ReadGivenUp("", "", t.searched, 0)
		if err != nil {
			return fmt.Errorf("read %s: %w", protocol.TopicTransCheckMax, err)
		}
		for _, c := range page {
			b := backlog{c.Topic, c.Group}
			if _, known := t.backlogs[b]; !known && t.awaitsProducer(&c) {
				t.backlogs[b] = c.QueueOffset
			}
		}
		if err := t.record(ctx, page); err != nil {
			return err
		}
		if len(page) == 0 {
			next = max(next, end)
		}
		t.searched = next
	}
	return nil
}

// awaitsProducer reports whether a transaction is to be resumed when a producer connects.
func (s *Service) awaitsProducer(c *transaction.GivenUp) bool {
	return c.Unasked && !c.Resumed && s.d.Topics.Existed(c.Topic, c.PhysicalOffset)
}

// resumePage resumes the next transactions of a backlog, in their order. It stops at the first failure.
func (t *term) resumePage(ctx context.Context, b backlog, from int64) error {
	page, next, err := t.d.Transactions.ReadGivenUp(b.topic, b.group, from, 0)
	if err != nil {
		return fmt.Errorf("read %s: %w", protocol.TopicTransCheckMax, err)
	}
	count := 0
	for i := range page {
		c := &page[i]
		if !t.awaitsProducer(c) {
			continue
		}
		if err = ctx.Err(); err == nil {
			err = t.d.Sender.ResumeChecks(c.PhysicalOffset)
		}
		if err != nil {
			err = fmt.Errorf("resume transaction %.128q of topic %s: %w", c.ID, c.Topic, err)
			break
		}
		c.Resumed = true
		count++
	}
	if count > 0 {
		t.d.Logger.Info("given-up transactions are resumed, because a producer has connected",
			"topic", b.topic, "producer_group", b.group, "transactions", count)
	}
	if err := errors.Join(err, t.record(ctx, page)); err != nil {
		return err
	}
	t.backlogs[b] = next
	if len(page) == 0 {
		delete(t.backlogs, b)
	}
	return nil
}

// record adds the copies that have been resumed to the list of resent messages.
func (s *Service) record(ctx context.Context, page []transaction.GivenUp) error {
	var resumed protocol.Resends
	now := s.d.Store.TimeOfDay().UnixMilli()
	for _, c := range page {
		if c.Resumed {
			resumed.Add(protocol.ResentRange{First: c.QueueOffset, End: c.QueueOffset + 1, Time: now})
		}
	}
	if len(resumed.Ranges) == 0 {
		return nil
	}
	if err := s.d.AddResends(ctx, resumed.Ranges); err != nil {
		return fmt.Errorf("record the resumed transactions: %w", err)
	}
	return nil
}
