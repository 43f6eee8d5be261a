// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package replication

import (
	"slices"
	"testing"
	"time"
)

func TestAvoidedFollowerIsAMemberOnlyIfNeeded(t *testing.T) {
	t.Parallel()
	r, now := newMaster(1, 2, 3), time.Duration(0)
	for _, step := range []struct {
		name            string
		avoided         []int64
		minCopies       int
		running, inSync []int64
	}{
		{"it slows the set", []int64{3}, 1, []int64{2, 3}, []int64{1, 2}},
		{"the healthy follower dies", []int64{3}, 1, []int64{3}, []int64{1, 3}},
		{"the settings require three", []int64{3}, 3, []int64{2, 3}, []int64{1, 2, 3}},
		{"they require two", []int64{3}, 2, []int64{2, 3}, []int64{1, 2}},
		{"it has recovered", nil, 1, []int64{2, 3}, []int64{1, 2, 3}},
	} {
		r.Avoid(step.avoided, step.minCopies)
		for end := now + 2*MemberTimeout; now < end; now += TickInterval {
			for _, id := range step.running {
				r.Report(id, 1, 1000, now)
			}
			r.Tick(now, 1000)
			if req := r.Request(now); req != nil {
				r.Learn(Decision{Epoch: 1, Master: 1, SetEpoch: req.SetEpoch + 1, InSync: req.InSync})
				r.Answered()
			}
		}
		if got := r.Decision().InSync; !slices.Equal(got, step.inSync) || !slices.Equal(r.Needed(), step.inSync[1:]) {
			t.Errorf("%s: in sync are %v, and messages wait for %v; want %v", step.name, got, r.Needed(), step.inSync)
		}
	}
}
