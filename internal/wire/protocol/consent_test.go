// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package protocol

import (
	"testing"

	"github.com/goddard-mq/goddard/internal/wire/header"
)

func TestConsentInRequests(t *testing.T) {
	t.Parallel()
	for sent, forces := range map[Consent]string{
		0: "", ConsentUncounted: "", ConsentDisorder: "true", ConsentLoss | ConsentHiddenQueues: "true", ConsentAll: "true",
	} {
		var fields header.Fields
		sent.AddTo(&fields)
		if got := ConsentIn(fields); got != sent || fields.Text(ForceField) != forces {
			t.Errorf("%q arrives as %q, and %s is %q", sent, got, ForceField, fields.Text(ForceField))
		}
	}
	var later header.Fields
	later.Add(ForceField, "true")
	later.Add(ConsentField, "something-new,disorder")
	if got := ConsentIn(later); got != ConsentDisorder {
		t.Errorf("a request with an unknown kind has the consent %q", got)
	}
}

func TestHarms(t *testing.T) {
	t.Parallel()
	unread := map[string]int64{"billing": 1}
	time, queues := LoweredLimit{Limit: LimitTime}, LoweredLimit{Limit: LimitQueues}
	for situation, row := range map[string]struct {
		Assessment
		want Consent
	}{
		"nothing is unread": {Assessment{Lowered: []LoweredLimit{time, queues}}, 0},
		"a shorter time":    {Assessment{Lowered: []LoweredLimit{time}, Unread: unread}, ConsentLoss},
		"unreadable queues": {Assessment{Lowered: []LoweredLimit{queues}, Unread: unread}, ConsentHiddenQueues},
		"both":              {Assessment{Lowered: []LoweredLimit{queues, time}, Unread: unread}, ConsentLoss | ConsentHiddenQueues},
		"below the floor":   {Assessment{Lowered: []LoweredLimit{{Limit: LimitTime, Floor: "1h"}}}, ConsentLoss},
		"keys would move":   {Assessment{Order: &OrderVerdict{Refusal: Say("")}}, ConsentDisorder},
		"an orderly growth": {Assessment{Order: &OrderVerdict{Grows: []string{"orders"}}}, 0},
	} {
		if got := row.Harms(); got != row.want {
			t.Errorf("%s: got %q, want %q", situation, got, row.want)
		}
	}
}
