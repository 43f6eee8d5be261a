// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package console_test

import (
	"context"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/goddard-mq/goddard/client"
	"github.com/goddard-mq/goddard/internal/console/api"
	"github.com/goddard-mq/goddard/internal/console/resend"
	"github.com/goddard-mq/goddard/internal/testcluster/testrun"
)

// planOfReplay waits until the plan of a replay has so many messages.
func (r *rig) planOfReplay(in map[string]any, messages int64) *api.Plan {
	r.t.Helper()
	var done api.Done
	testrun.Eventually(r.t, "the history has the messages", func() bool {
		done = api.Done{}
		status, _ := r.call("POST", "/plans/groups/billing/replay", in, &done)
		return status == http.StatusOK && len(done.Plan.Effects) == 1 && done.Plan.Effects[0].Count == messages
	})
	return done.Plan
}

// startReplay returns the job that a request starts.
func (r *rig) startReplay(in map[string]any) (job resend.JobState) {
	r.t.Helper()
	var done api.Done
	r.must("POST", "/groups/billing/replay", in, &done)
	r.must("GET", done.Location, nil, &job)
	return job
}

func startConsumed(t *testing.T) *rig {
	r := start(t)
	r.must("POST", "/topics", map[string]any{"name": "orders", "queues": 1}, nil)
	r.sendOrders("a", "b", "c")
	r.consume(client.Subscribe("orders", client.Filter{}, func(context.Context, *client.Received) error { return nil }))
	return r
}

func TestReplayKeepsTheTimesAndOffsetsOfItsPlan(t *testing.T) {
	t.Parallel()
	r := startConsumed(t)
	in := map[string]any{"from": "1h"}
	plan := r.planOfReplay(in, 3)
	planned := r.console.Services.Now()
	r.sendOrders("d", "e")
	r.planOfReplay(in, 5)

	other := map[string]any{"from": "2h", "confirm": plan.Token}
	if status, text := r.call("POST", "/groups/billing/replay", other, nil); status != http.StatusConflict {
		t.Fatalf("the token of another time: %d %s", status, text)
	}
	in["confirm"] = plan.Token
	job := r.startReplay(in)
	if times := job.Replay; job.Total != 3 || times.Until.After(planned) || times.Until.Sub(times.From) != time.Hour {
		t.Errorf("the plan was made before %s, and the job is %+v", planned, job)
	}
}

func TestJobIsContinuedOnce(t *testing.T) {
	t.Parallel()
	r := startConsumed(t)
	in := map[string]any{"from": "1h", "rate": 0.001}
	in["confirm"] = r.planOfReplay(in, 3).Token
	first := r.startReplay(in)
	ended := func(job *resend.JobState) {
		testrun.Eventually(t, "the job ends", func() bool {
			r.must("GET", "/jobs/"+job.ID, nil, job)
			return !job.Running()
		})
	}
	r.must("DELETE", "/jobs/"+first.ID, nil, nil)
	ended(&first)
	r.shows("/jobs/"+first.ID, "Send the rest")

	rest := map[string]any{"from": first.Replay.From, "until": first.Replay.Until, "continue": first.Replay.Next, "confirm": "yes"}
	second := r.startReplay(rest)
	ended(&second)
	if status, text := r.call("POST", "/groups/billing/replay", rest, nil); status != http.StatusConflict {
		t.Errorf("the second continuation: %d %s", status, text)
	}
	if page := r.page("/jobs/" + first.ID); strings.Contains(page, "Send the rest") || !strings.Contains(page, "has taken over the rest") {
		t.Errorf("the page of the first job does not say that it was continued:\n%s", page)
	}
}

func TestResendStopsAtThePlan(t *testing.T) {
	t.Parallel()
	r := start(t)
	r.must("POST", "/topics", map[string]any{"name": "orders", "queues": 1}, nil)
	r.must("POST", "/groups", map[string]any{"name": "billing"}, nil)
	r.must("PUT", "/groups/billing/offsets", map[string]any{"topic": "orders", "to": "beginning"}, nil)
	offset := 0
	addLetter := func() {
		r.sendOrders("a")
		place := fmt.Sprint("broker-a:0@", offset)
		offset++
		r.must("POST", "/groups/billing/skip", map[string]any{"topic": "orders", "place": place, "deadLetter": true, "confirm": "yes"}, nil)
	}
	addLetter()
	var done api.Done
	testrun.Eventually(t, "the dead letter is found", func() bool {
		status, _ := r.call("POST", "/plans/dead-letters/billing/resend", map[string]any{}, &done)
		return status == http.StatusOK && len(done.Plan.Effects) == 1
	})
	addLetter()
	in := map[string]any{"toTopic": true, "confirm": done.Plan.Token}
	if status, text := r.call("POST", "/dead-letters/billing/resend", in, nil); status != http.StatusConflict {
		t.Fatalf("the token of a resend to the group sends to the topic: %d %s", status, text)
	}
	delete(in, "toTopic")
	var job resend.JobState
	r.must("POST", "/dead-letters/billing/resend", in, &done)
	if r.must("GET", done.Location, nil, &job); job.Total != 1 {
		t.Errorf("the job is %+v, want one message", job)
	}
}
