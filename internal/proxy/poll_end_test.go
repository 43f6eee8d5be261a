// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package proxy

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/grpc/metadata"
	"google.golang.org/protobuf/types/known/durationpb"
)

func TestPollEnd(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		asked                          *durationpb.Duration
		requestTimeout, deadline, want time.Duration
	}{
		"a client that names its wait": {durationpb.New(5 * time.Second), 15 * time.Second, 20 * time.Second, 5 * time.Second},
		"client 5.0.4":                 {nil, 15 * time.Second, 20 * time.Second, 12500 * time.Millisecond},
		"a long wait":                  {nil, 3 * time.Second, 33 * time.Second, 20 * time.Second},
		"no settings":                  {nil, 0, 8 * time.Second, 7500 * time.Millisecond},
	} {
		synctest.Test(t, func(t *testing.T) {
			s := &service{cfg: DefaultConfig(), sessions: newSessions()}
			s.sessions.byID["c"] = &session{consumer: &consumer{requestTimeout: test.requestTimeout}}
			ctx, cancel := context.WithTimeout(metadata.NewIncomingContext(t.Context(), metadata.Pairs(headerClientID, "c")), test.deadline)
			defer cancel()
			if end, err := s.pollEnd(ctx, test.asked); err != nil || time.Until(end) != test.want {
				t.Errorf("%s: waits %v, want %v: %v", name, time.Until(end), test.want, err)
			}
		})
	}
}
