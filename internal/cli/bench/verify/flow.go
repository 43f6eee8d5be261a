// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package verify

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/goddard-mq/goddard/internal/parallel"
	"github.com/goddard-mq/goddard/internal/sleep"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// transport connects a flow with its topic. It passes all that happens to the ledger of the flow.
type transport interface {
	// send sends a message, calls ledger.end once, and returns the error of that call.
	send(ctx context.Context, m stamp) error
	// reread calls ledger.found for each message that is stored in the queue of a stream.
	reread(ctx context.Context, stream int) error
}

// flow checks one kind of message.
type flow struct {
	cfg       *Config
	kind      string
	ledger    *ledger
	transport transport
	round     int64 // is the number of the latest round of probes
}

const (
	firstRound = 1 // comes before all numbered messages
	pollPause  = 100 * time.Millisecond
	retryPause = time.Second
	// probeTime is the time that a probe may take in a working cluster, apart from its delay.
	probeTime = 2 * time.Second
	// rollbackEvery is the number of committed transactions for each one that is rolled back.
	rollbackEvery = 10
)

// inParallel calls f for 0 to n-1 at the same time, and returns the first error.
func inParallel(n int, f func(i int) error) error {
	errs := make([]error, n)
	parallel.For(n, n, func(i int) { errs[i] = f(i) })
	return cmp.Or(errs...)
}

// isFinal reports whether repeating a step cannot help.
func isFinal(err error) bool {
	return errors.Is(err, errExpired) || errors.Is(err, protocol.ErrNoRight)
}

// retry calls try until it succeeds, or until the patience has passed since its first failure.
func retry(ctx context.Context, patience time.Duration, try func() error) error {
	err := try()
	for began := time.Now(); err != nil && !isFinal(err) && time.Since(began) < patience; err = try() {
		if !sleep.For(ctx, retryPause) {
			break
		}
	}
	return err
}

// send sends numbered messages until ctx ends. Each stream gets at least one.
func (f *flow) send(ctx context.Context) error {
	streams := len(f.ledger.streams)
	whole := context.WithoutCancel(ctx) // the last send must have an outcome
	return inParallel(streams, func(stream int) error {
		pace := time.NewTicker(time.Duration(streams) * time.Second / time.Duration(f.cfg.Rate))
		defer pace.Stop()
		for more := true; more; more = ctx.Err() == nil {
			m, err := f.ledger.begin(stream)
			if err != nil {
				return err
			}
			if f.transport.send(whole, m) != nil {
				sleep.For(ctx, pollPause)
			} else if f.kind == transactional && m.number%rollbackEvery == 0 {
				_ = f.transport.send(whole, f.ledger.stamp(rolledBack, stream, m.number)) // the ledger has the error
			}
			select {
			case <-pace.C:
			case <-ctx.Done():
			}
		}
		return nil
	})
}

// probe waits until a new message has passed through each queue.
func (f *flow) probe(ctx context.Context) error {
	f.round++
	deadline := time.Now().Add(f.cfg.Wait)
	return inParallel(len(f.ledger.streams), func(stream int) error {
		var nextSend time.Time
		var failure error
		for {
			err := f.ledger.probed(stream, f.round)
			if err == nil || errors.Is(err, errTooManyFaults) {
				return err
			}
			if time.Now().After(deadline) || isFinal(failure) {
				return fmt.Errorf("%w: %w", err, cmp.Or(failure, errNoDelivery))
			}
			if time.Now().After(nextSend) {
				if failure = f.transport.send(ctx, f.ledger.stamp(probe, stream, f.round)); failure == nil {
					nextSend = time.Now().Add(delayOf(f.kind) + probeTime)
				}
			}
			if !sleep.For(ctx, pollPause) {
				return ctx.Err()
			}
		}
	})
}

var errNoDelivery = errors.New("sends succeed, but the consumer receives nothing")

// awaitMissing waits until all acknowledged messages have arrived, or the queues have worked for Config.Wait.
func (f *flow) awaitMissing(ctx context.Context) error {
	for worked := time.Duration(0); ; {
		began := time.Now()
		if err := f.probe(ctx); err != nil {
			return err
		}
		if r, _ := f.ledger.snapshot(); r.Missing == 0 || worked >= f.cfg.Wait {
			return nil
		}
		sleep.For(ctx, retryPause)
		worked += min(time.Since(began), delayOf(f.kind)+probeTime) // an outage does not count
	}
}

// reread reads all queues again. A consumer that keeps up does not notice if a failover drops messages behind it.
func (f *flow) reread(ctx context.Context) error {
	for stream := range f.ledger.streams {
		if err := retry(ctx, f.cfg.Wait, func() error { return f.transport.reread(ctx, stream) }); err != nil {
			return fmt.Errorf("read queue %s again: %w", f.ledger.streams[stream].queue, err)
		}
	}
	return nil
}

// finish returns the result, after the last numbered message was sent.
func (f *flow) finish(ctx context.Context) KindReport {
	err := f.awaitMissing(ctx)
	if err == nil {
		err = f.reread(ctx)
	}
	// If a master has just failed, a replica that lags may have answered. So a loss needs a second look.
	if err == nil && f.ledger.judge().Lost > 0 {
		if err = f.probe(ctx); err == nil {
			err = f.reread(ctx)
		}
	}
	if err != nil {
		r, _ := f.ledger.snapshot()
		r.Problem = err.Error()
		return r
	}
	return f.ledger.judge()
}
