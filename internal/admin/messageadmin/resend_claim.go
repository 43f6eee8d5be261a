// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package messageadmin

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/admin/topicadmin"
	"github.com/goddard-mq/goddard/internal/sleep"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/vsync"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/javajson"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// renewEvery is the age at which a claim is renewed. No message is sent under an older claim.
const renewEvery = time.Second

// claims holds what the brokers have reserved for a ResendJob.
type claims struct {
	byBroker map[string]*claim
	stop     context.CancelFunc
	renewing sync.WaitGroup
}

// Claim reserves the job's dead letters at their brokers. If another resend has any of them, the error has the cause
// protocol.ErrResendRunning. A broker that fails to grant the claim stops the job only when its turn comes.
//
// Resend calls Claim itself. Call it earlier to learn of a conflict before the job runs in the background. After a
// success, you must then call Resend, which releases the claim.
func (job *ResendJob) Claim(ctx context.Context, a *admin.Conn) error {
	if job.claims != nil {
		return nil
	}
	spans := job.Spans
	if !job.DryRun && (job.Choice.Key != "" || !job.Choice.Until.IsZero()) {
		// Claim only the selected messages, so that resends of other keys or times can run meanwhile.
		var err error
		if spans, err = job.Choice.Exact(ctx, a, spans, job.Memory); err != nil {
			return err
		}
	}
	all := &claims{byBroker: map[string]*claim{}}
	ctx, all.stop = context.WithCancel(context.WithoutCancel(ctx))
	job.claims = all
	for _, s := range spans {
		if s.Count() <= 0 || !recordsResends(s.Topic) {
			continue
		}
		c := all.byBroker[s.Broker.Name]
		if c == nil {
			c = &claim{a: a, holder: rand.Text(), unreserved: job.DryRun, needsMarks: !job.Again}
			all.byBroker[s.Broker.Name] = c
		}
		c.spans = append(c.spans, s)
	}
	// All resends ask the brokers in the same order, so that one of two simultaneous resends succeeds.
	for _, name := range admin.SortedKeys(all.byBroker) {
		c := all.byBroker[name]
		_, err := c.ensure(ctx)
		if errors.Is(err, protocol.ErrResendRunning) {
			job.release(ctx)
			return err
		}
		c.failedAtStart = err != nil
		all.renewing.Go(func() {
			for sleep.For(ctx, renewEvery) {
				_, _ = c.ensure(ctx) // The job asks again before its next message.
			}
		})
	}
	return nil
}

// release ends the job's claims, also if ctx has ended.
func (job *ResendJob) release(ctx context.Context) {
	if job.claims == nil {
		return
	}
	job.claims.stop()
	job.claims.renewing.Wait()
	for _, name := range admin.SortedKeys(job.claims.byBroker) {
		if c := job.claims.byBroker[name]; !c.unreserved && !c.renewed.IsZero() {
			_, _ = c.ask(ctx, nil) // After a failure, the claim expires.
		}
	}
	job.claims = nil
}

// workingFirst moves the spans of failing brokers to the end, so that a job sends what it can before it stops.
func (all *claims) workingFirst(spans []topicadmin.QueueSpan) []topicadmin.QueueSpan {
	var working, failing []topicadmin.QueueSpan
	for _, s := range spans {
		if c := all.byBroker[s.Broker.Name]; c != nil && c.failedAtStart {
			failing = append(failing, s)
		} else {
			working = append(working, s)
		}
	}
	return append(working, failing...)
}

// claim is the part of a job's claims at one broker group.
type claim struct {
	a             *admin.Conn
	holder        string
	spans         []topicadmin.QueueSpan
	needsMarks    bool
	failedAtStart bool

	mu         vsync.Mutex // guards the fields below, and is held during a request
	unreserved bool        // is true in a dry run, and if the broker grants no claims to this job
	renewed    time.Time
	marks      Resends
}

// ensure renews the claim if that is due, and returns which messages have been resent according to the broker.
func (c *claim) ensure(ctx context.Context) (Resends, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if !c.unreserved && time.Since(c.renewed) >= renewEvery {
		broker := c.spans[0].Broker
		asked := time.Now()
		marks, err := c.ask(ctx, claimedRanges(c.spans))
		switch {
		case err == nil:
			c.renewed = asked
			c.marks = Resends{broker.Name: marks}
		case admin.IsCode(err, protocol.RequestCodeNotSupported):
			c.unreserved = true
		case errors.Is(err, protocol.ErrNoRight):
			c.unreserved = true
			c.a.Notice("%s cannot keep another resend from running at the same time: %v", broker, err)
		default:
			return nil, fmt.Errorf("reserve the messages at %s: %w", broker, err)
		}
	}
	if c.marks == nil && c.needsMarks {
		marks, err := ReadResends(ctx, c.a, c.spans)
		if err != nil {
			return nil, err
		}
		c.marks = marks
	}
	return c.marks, nil
}

// ask sends a claim. The end of ctx does not interrupt it, because a release could then overtake a renewal.
func (c *claim) ask(ctx context.Context, ranges []protocol.ClaimedRange) (*protocol.Resends, error) {
	resp, err := c.a.Ask(context.WithoutCancel(ctx), c.spans[0].Broker.Addr, &remoting.Command{
		Code:   protocol.ClaimResend,
		Header: header.Of(&protocol.ResendsHeader{Topic: c.spans[0].Topic}),
		Body:   javajson.Marshal(&protocol.ResendClaim{Holder: c.holder, Ranges: ranges}, javajson.Bare),
	})
	if err != nil {
		return nil, err
	}
	return decodeResends(resp)
}

// claimedRanges converts spans. If they are too many for a request, it returns one enclosing range for each queue.
func claimedRanges(spans []topicadmin.QueueSpan) (ranges []protocol.ClaimedRange) {
	indexOfQueue := map[int32]int{}
	for _, s := range spans {
		if i, found := indexOfQueue[s.QueueID]; found && len(spans) > protocol.MaxResentRanges {
			ranges[i].First = min(ranges[i].First, s.First)
			ranges[i].End = max(ranges[i].End, s.End)
			continue
		}
		indexOfQueue[s.QueueID] = len(ranges)
		ranges = append(ranges, protocol.ClaimedRange{QueueID: s.QueueID, First: s.First, End: s.End})
	}
	return ranges
}
