// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package verify

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"strings"
	"sync"
	"time"

	"github.com/goddard-mq/goddard/internal/parallel"
	"github.com/goddard-mq/goddard/internal/sleep"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// cleanupPatience is how long a failed deletion is repeated.
const cleanupPatience = 30 * time.Second

// Run checks a cluster, and writes its progress. The end of ctx ends only the sending: Run then still waits for the
// messages, and cleans up. The report is nil if the run could not begin. The error is nil only if the run has passed
// and the cleanup has succeeded.
func Run(ctx context.Context, cfg Config, cluster Cluster, progress io.Writer) (*Report, error) {
	own := &resources{Cluster: cluster}
	if err := own.findMasters(ctx); err != nil {
		return nil, err
	}
	r := &run{cfg: &cfg, progress: progress}
	var report *Report
	err := r.prepare(ctx, own)
	if err == nil {
		report = r.check(ctx)
		err = report.conclude(cfg.EarlyTolerance)
	} else if ctx.Err() != nil {
		err = errors.New("the run was interrupted before it began")
	}
	parallel.Each(len(cfg.Kinds), r.clients, func(_ int, c *clients) { c.close() })

	if !cfg.Keep {
		ctx := context.WithoutCancel(ctx)
		if failed := retry(ctx, cleanupPatience, func() error { return own.remove(ctx) }); failed != nil {
			names := strings.Join(own.names, " ")
			err = errors.Join(err, fmt.Errorf("cleanup failed, so delete the topics and groups %s: %w", names, failed))
		}
	}
	if report != nil {
		report.Remaining = own.names
	}
	return report, err
}

// run is the state of Run.
type run struct {
	cfg     *Config
	clients []*clients
	flows   []*flow

	mu       sync.Mutex // guards progress
	progress io.Writer
}

func (r *run) printf(format string, args ...any) {
	r.mu.Lock()
	defer r.mu.Unlock()
	_, _ = fmt.Fprintf(r.progress, format+"\n", args...)
}

// prepare creates the flows, and waits until all their queues work.
func (r *run) prepare(ctx context.Context, own *resources) (err error) {
	prefix := protocol.WrapNamespace(r.cfg.Namespace, "goddard-verify-"+strings.ToLower(rand.Text()[:8])+"-")
	r.printf("Preparing the topics and groups %s*", prefix)
	for _, kind := range r.cfg.Kinds {
		c := &clients{option: own.Option, kind: kind, name: prefix + kind}
		r.clients = append(r.clients, c)
		// An interrupted creation could take effect after the cleanup.
		if c.queues, err = own.create(context.WithoutCancel(ctx), c.name, r.cfg.Queues); err != nil {
			return err
		}
		if kind == timed {
			if c.delivery, err = own.timedDelivery(ctx, c.name); err != nil {
				return err
			}
		}
		if err := c.start(ctx); err != nil {
			return err
		}
		r.flows = append(r.flows, &flow{cfg: r.cfg, kind: kind, ledger: c.ledger, transport: c})
	}
	return inParallel(len(r.flows), func(i int) error {
		if err := r.flows[i].probe(ctx); err != nil {
			return fmt.Errorf("%s messages do not work at the start (see --kinds): %w", r.flows[i].kind, err)
		}
		return nil
	})
}

// check runs all flows to their end.
func (r *run) check(ctx context.Context) *Report {
	report := &Report{Started: time.Now(), Kinds: make([]KindReport, len(r.flows))}
	r.printf("Sending. Restart servers or cut connections now. Ctrl-C ends the sending.")
	whole, done := context.WithCancel(context.WithoutCancel(ctx))
	var printer sync.WaitGroup
	defer printer.Wait()
	defer done()
	printer.Go(func() {
		for r.cfg.Progress > 0 && sleep.For(whole, r.cfg.Progress) {
			r.printProgress(time.Since(report.Started))
		}
	})

	sending, stop := context.WithCancel(ctx)
	defer stop()
	if r.cfg.Duration > 0 {
		defer time.AfterFunc(r.cfg.Duration, stop).Stop()
	}
	var flows sync.WaitGroup
	for i, f := range r.flows {
		flows.Go(func() {
			if f.send(sending) != nil {
				stop() // finish reports the cause
			}
			report.Kinds[i] = f.finish(whole)
		})
	}
	<-sending.Done()
	report.Seconds = time.Since(report.Started).Seconds()
	r.printf("Waiting for the last messages, and reading the topics again. The cluster must work now.")
	flows.Wait()
	return report
}

func (r *run) printProgress(elapsed time.Duration) {
	var sum KindReport
	var stalled []string
	for _, f := range r.flows {
		counts, pause := f.ledger.snapshot()
		sum.add(&counts)
		if pause >= probeTime {
			stalled = append(stalled, fmt.Sprintf("; %s paused for %v", f.kind, pause.Round(time.Second)))
		}
	}
	r.printf("%7v  %d acknowledged, %d failed, %d under way, %d repeated, %d reordered, %d early%s",
		elapsed.Round(time.Second), sum.Acknowledged, sum.Failed, sum.Missing, sum.Repeated, sum.Reordered, sum.Early,
		strings.Join(stalled, ""))
}
