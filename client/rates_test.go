// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package client

import (
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

func TestRates(t *testing.T) {
	t.Parallel()
	var r rates
	start := time.Unix(1_800_000_000, 0)
	r.addPull(start, 120, 40*time.Millisecond)
	r.addCall(start, 60, nil, 2*time.Millisecond)
	r.addCall(start.Add(30*time.Second), 20, errors.New("no"), 3*time.Millisecond)
	r.addCall(start.Add(30*time.Second), 40, append(make(BatchError, 30), slices.Repeat(BatchError{errors.New("no")}, 10)...), 4*time.Millisecond)
	for _, test := range []struct {
		situation string
		after     time.Duration
		want      protocol.ConsumeStatus
	}{
		{"within a minute", 30 * time.Second, protocol.ConsumeStatus{PullTPS: 2, PullRT: 40, ConsumeOKTPS: 1.5, ConsumeFailedTPS: 0.5, ConsumeFailedMsgs: 30, ConsumeRT: 3}},
		{"the first part is over", 70 * time.Second, protocol.ConsumeStatus{ConsumeOKTPS: 0.5, ConsumeFailedTPS: 0.5, ConsumeFailedMsgs: 30, ConsumeRT: 3.5}},
		{"all is over", 2 * time.Minute, protocol.ConsumeStatus{}},
	} {
		if diff := cmp.Diff(test.want, r.lastMinute(start.Add(test.after))); diff != "" {
			t.Errorf("%s (-want +got):\n%s", test.situation, diff)
		}
	}
}
