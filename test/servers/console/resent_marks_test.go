// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package console_test

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"sync"
	"testing"

	"github.com/goddard-mq/goddard/client"
	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/admin/groupadmin"
	"github.com/goddard-mq/goddard/internal/admin/messageadmin"
	"github.com/goddard-mq/goddard/internal/console/api"
	"github.com/goddard-mq/goddard/internal/console/ops/deadletterops"
	"github.com/goddard-mq/goddard/internal/console/resend"
	"github.com/goddard-mq/goddard/internal/testcluster/testrun"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// failOnce starts the group billing. It makes a dead letter of each order, with the reasons even and odd in turn, and
// accepts the order when it comes again. The result reports how often each order has come.
func (r *rig) failOnce() (deliveries func() map[int]int) {
	r.t.Helper()
	var mu sync.Mutex
	seen := map[string]int{}
	r.consume(client.Concurrency(1), client.Subscribe("orders", client.Filter{}, func(_ context.Context, m *client.Received) error {
		mu.Lock()
		defer mu.Unlock()
		seen[m.ID]++
		if seen[m.ID] > 1 {
			return nil
		}
		return client.DeadLetter(errors.New([]string{"even", "odd"}[len(seen)%2]))
	}))
	return func() map[int]int {
		mu.Lock()
		defer mu.Unlock()
		orders := map[int]int{}
		for _, times := range seen {
			orders[times]++
		}
		return orders
	}
}

// awaitDeadLetters returns the page of the group billing as soon as it has n dead letters.
func (r *rig) awaitDeadLetters(n int64) (page deadletterops.DeadLetterPage) {
	r.t.Helper()
	testrun.Eventually(r.t, fmt.Sprint(n, " dead letters"), func() bool {
		status, _ := r.call("GET", "/dead-letters/billing", nil, &page)
		return status == http.StatusOK && page.Count == n
	})
	return page
}

// runJob starts a job, and returns how many messages it has sent.
func (r *rig) runJob(path string, in map[string]any) int64 {
	r.t.Helper()
	var started api.Done
	r.must("POST", path, in, &started)
	var state resend.JobState
	testrun.Eventually(r.t, "the job ends", func() bool {
		r.must("GET", started.Location, nil, &state)
		return !state.Running()
	})
	if state.Error != "" || state.Failed > 0 {
		r.t.Fatalf("the job: %+v", state)
	}
	return state.Sent
}

func TestEverySecondDeadLetterStaysMarked(t *testing.T) {
	t.Parallel()
	const half = protocol.MaxResentRanges + 100
	r := start(t)
	r.must("POST", "/topics", map[string]any{"name": "orders", "queues": 1}, nil)
	r.produce("orders", numbered(half), numbered(half))
	deliveries := r.failOnce()
	r.awaitDeadLetters(2 * half)
	stored := func() int64 {
		letters, err := groupadmin.ReadDeadLetters(t.Context(), r.console.Admin, admin.Target{}, "billing")
		if err != nil {
			t.Fatal(err)
		}
		marks, err := messageadmin.ReadResends(t.Context(), r.console.Admin, letters.Spans)
		if err != nil {
			t.Fatal(err)
		}
		return marks.Count(letters.Spans)
	}
	if sent := r.runJob("/dead-letters/billing/resend", map[string]any{"pattern": "odd"}); sent != half || stored() != half {
		t.Fatalf("%d were sent, and the broker has marked %d, want %d", sent, stored(), half)
	}
	if sent := r.runJob("/dead-letters/billing/resend", map[string]any{}); sent != half || stored() != 2*half {
		t.Fatalf("%d of the rest were sent, want %d, and the broker has marked %d", sent, half, stored())
	}
	testrun.Eventually(t, "each order has come twice", func() bool { return deliveries()[2] == 2*half })

	r.must("DELETE", "/dead-letters/billing?confirm=yes", nil, nil)
	r.sendOrders("new", "newer")
	if page := r.awaitDeadLetters(2); page.Resent != 0 || stored() != 0 {
		t.Errorf("new dead letters have the marks of deleted ones: %d, and %d at the broker", page.Resent, stored())
	}
}

func TestSelectionDoesNotPassToANewDeadLetter(t *testing.T) {
	t.Parallel()
	r := startWithTopic(t, options{})
	r.failOnce()
	r.sendOrders("old")
	old := r.awaitDeadLetters(1).Messages[0]
	r.must("DELETE", "/dead-letters/billing?confirm=yes", nil, nil)
	r.sendOrders("new")
	now := r.awaitDeadLetters(1).Messages[0]
	status, text := r.call("POST", "/dead-letters/billing/resend", map[string]any{"places": []string{now.Place + " " + old.ID}}, nil)
	if status != http.StatusConflict {
		t.Errorf("the selection of a deleted dead letter: %d %s", status, text)
	}
	for range 3 {
		r.runJob("/dead-letters/billing/resend", map[string]any{"places": []string{now.Place + " " + now.ID}, "state": "all", "confirm": "yes"})
	}
	if shown, _, _ := strings.Cut(r.page("/dead-letters/billing"), "Earlier jobs"); strings.Count(shown, `class="job"`) != 1 {
		t.Errorf("the page does not fold the earlier jobs:\n%s", shown)
	}
}

// startWithTopic returns a rig with the empty topic orders, which has one queue at each broker.
func startWithTopic(t *testing.T, o options) *rig {
	t.Helper()
	r := startWith(t, o)
	r.must("POST", "/topics", map[string]any{"name": "orders", "queues": 1}, nil)
	return r
}
