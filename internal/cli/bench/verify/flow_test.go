// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package verify

import (
	"context"
	"errors"
	"io"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"
)

var errDown = errors.New("the broker is down")

// fate describes how faultyQueue treats a message.
type fate struct {
	err      error         // is the result of the send
	late     time.Duration // is added to the time of the delivery
	outage   time.Duration // is how long the following sends fail
	skipped  bool          // the message is not delivered
	dropped  bool          // the message is not stored at the end
	repeated bool
	damaged  bool
}

// faultyQueue is a transport with one queue, at which the message with the number 5 meets a fate.
type faultyQueue struct {
	kind       string
	fifth      fate
	commitsAll bool
	readErr    error
	lagsOnce   bool // the first read finds nothing

	ledger    *ledger
	stored    [][]byte
	downUntil time.Time
}

func (q *faultyQueue) send(_ context.Context, m stamp) error {
	var f fate
	switch {
	case time.Now().Before(q.downUntil):
		f = fate{err: errDown, skipped: true, dropped: true}
	case m.purpose == rolledBack:
		f.skipped = !q.commitsAll
	case m.purpose == numbered && m.number == 5:
		f = q.fifth
		q.downUntil = time.Now().Add(f.outage)
	}
	q.ledger.end(m, f.err)
	body := m.encode()
	if f.damaged {
		body[stampBytes-1]++
	}
	if !f.dropped {
		q.stored = append(q.stored, body)
	}
	if !f.skipped {
		time.AfterFunc(delayOf(q.kind)+f.late, func() { q.ledger.deliver(body) })
	}
	if f.repeated {
		time.AfterFunc(3*time.Second, func() { q.ledger.deliver(body) })
	}
	return f.err
}

func (q *faultyQueue) reread(context.Context, int) error {
	if !q.lagsOnce {
		for _, body := range q.stored {
			q.ledger.found(body)
		}
	}
	q.lagsOnce = false
	return q.readErr
}

// check sends one message in each of the seconds 0 to 11.
func (q *faultyQueue) check(t *testing.T) (report *Report, err error) {
	synctest.Test(t, func(t *testing.T) {
		cfg := DefaultConfig()
		cfg.Rate = 1
		cfg.Duration = 11500 * time.Millisecond
		q.ledger = newLedger(q.kind, []string{"a:0"})
		f := &flow{cfg: &cfg, kind: q.kind, ledger: q.ledger, transport: q}
		if err := f.probe(t.Context()); err != nil {
			t.Fatal(err)
		}
		r := run{cfg: &cfg, flows: []*flow{f}, progress: io.Discard}
		report = r.check(t.Context())
		err = report.conclude(cfg.EarlyTolerance)
	})
	return report, err
}

func TestFindsEachKindOfFault(t *testing.T) {
	t.Parallel()
	const s = time.Second
	with := func(kind string, f fate) faultyQueue { return faultyQueue{kind: kind, fifth: f} }
	type counts = KindReport
	onlyFaults := cmpopts.IgnoreFields(counts{}, "Kind", "Acknowledged", "RolledBack", "Delivered", "MaxEarlySeconds",
		"SendPause", "DeliveryPause", "Examples", "LastFailure", "Problem")
	for name, row := range map[string]struct {
		queue   faultyQueue
		verdict string
		want    counts
	}{
		"no fault":      {with(transactional, fate{}), Passed, counts{}},
		"lost":          {with(timed, fate{skipped: true, dropped: true}), Failed, counts{Lost: 1}},
		"lost later":    {with(plain, fate{dropped: true}), Failed, counts{Lost: 1}},
		"skipped":       {with(plain, fate{skipped: true}), Failed, counts{Lost: 1}},
		"repeated":      {with(ordered, fate{repeated: true}), Passed, counts{Repeated: 1}},
		"reordered":     {with(ordered, fate{late: 2 * s}), Failed, counts{Reordered: 1}},
		"late":          {with(plain, fate{late: 100 * s}), Passed, counts{}},
		"early":         {with(timed, fate{late: -2 * s}), Failed, counts{Early: 1}},
		"a bit early":   {with(timed, fate{late: -s}), Passed, counts{Early: 1}},
		"damaged":       {with(plain, fate{damaged: true}), Failed, counts{Lost: 1, Unexpected: 1}},
		"rolled back":   {faultyQueue{kind: transactional, commitsAll: true}, Failed, counts{Unexpected: 1}},
		"uncommitted":   {with(transactional, fate{err: errDown}), Failed, counts{Failed: 1, Unexpected: 1}},
		"unknown, gone": {with(plain, fate{err: errDown, skipped: true, dropped: true}), Passed, counts{Failed: 1}},
		"unknown, late": {with(ordered, fate{err: errDown, late: 2 * s}), Passed, counts{Failed: 1}},
		"back in time":  {with(plain, fate{outage: 100 * s, late: 200 * s}), Passed, counts{Failed: 7}},
		"stays down":    {with(plain, fate{outage: time.Hour}), Inconclusive, counts{Failed: 7}},
		"missing":       {with(plain, fate{outage: time.Hour, skipped: true}), Inconclusive, counts{Failed: 7, Missing: 1}},
		"unreadable":    {faultyQueue{kind: plain, readErr: errDown}, Inconclusive, counts{}},
		"replica lags":  {faultyQueue{kind: plain, lagsOnce: true}, Passed, counts{}},
	} {
		report, err := row.queue.check(t)
		diff := cmp.Diff(row.want, report.Kinds[0], onlyFaults)
		if diff != "" || report.Verdict != row.verdict || (err == nil) != (row.verdict == Passed) {
			t.Errorf("%s: %s (%v), want %s\n%s", name, report.Verdict, err, row.verdict, diff)
		}
	}
}

func TestReportShowsPausesAndLosses(t *testing.T) {
	t.Parallel()
	q := faultyQueue{kind: timed, fifth: fate{outage: 3 * time.Second, skipped: true}}
	report, _ := q.check(t)
	var text strings.Builder
	err := report.WriteText(&text)
	const want = "timed 10 2 1 0 0 0 0 3.0 s 4.0 s timed: a:0: numbers 5 to 5 are stored, but were not delivered"
	if err != nil || !strings.Contains(strings.Join(strings.Fields(text.String()), " "), want) {
		t.Errorf("%v:\n%s", err, &text)
	}
}
