// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package admin_test

import (
	"errors"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/goddard-mq/goddard/client"
	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/admin/messageadmin"
	"github.com/goddard-mq/goddard/internal/testcluster/testrun"
)

// A resent dead letter waits, and is then consumed, waits for its next attempt, or becomes a dead letter again.
func TestOutcomeOfResentDeadLetters(t *testing.T) {
	t.Parallel()
	for _, toTopic := range []bool{false, true} {
		g := newGraves(t, 1)
		g.bury(0, "a", nil)
		g.bury(0, "b", nil)
		d := g.dead(2)
		var followed *messageadmin.Followed
		resend := func() {
			t.Helper()
			job := g.job(d, messageadmin.Selection{})
			job.ToTopic = toTopic
			job.Again = true
			var err error
			if followed, err = messageadmin.Follow(t.Context(), g.Conn, admin.Target{}, job); err != nil {
				t.Fatal(err)
			}
			if s, err := messageadmin.Resend(t.Context(), g.Conn, job, func(r messageadmin.Resent) error { followed.Add(&r); return nil }); err != nil || s.Sent != 2 {
				t.Fatalf("%+v, %v", s, err)
			}
		}
		outcome := func(want messageadmin.Outcome) {
			t.Helper()
			if want.Reasons == nil {
				want.Reasons = map[string]int64{}
			}
			var got *messageadmin.Outcome
			var err error
			reached := testrun.Poll(testrun.Patience, func() bool {
				got, err = followed.Outcome(t.Context())
				return err == nil && cmp.Equal(*got, want)
			})
			if !reached {
				t.Fatalf("to the topic: %t: got %+v, %v; want %+v", toTopic, got, err, want)
			}
		}
		resend()
		outcome(messageadmin.Outcome{Waiting: 2})
		m := g.consume("G", nil)
		g.next(m)
		g.next(m)
		m.close()
		outcome(messageadmin.Outcome{Consumed: 2})
		resend()
		m = g.consume("G", client.DeadLetter(errors.New("no such customer")))
		g.next(m)
		g.next(m)
		m.close()
		outcome(messageadmin.Outcome{Failed: 2, Reasons: map[string]int64{"no such customer": 2}})
		resend()
		m = g.consume("G", errors.New("try later"))
		g.next(m)
		g.next(m)
		m.close()
		outcome(messageadmin.Outcome{Waiting: 2}) // for the second attempt, after 10 s
	}
}
