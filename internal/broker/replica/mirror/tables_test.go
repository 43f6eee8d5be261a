// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package mirror

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/goddard-mq/goddard/internal/store"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// stalledSource has written up to an offset, and delivers nothing.
type stalledSource struct {
	Source
	written int64
}

func (s stalledSource) Range(context.Context) (Range, error) { return Range{Written: s.written}, nil }

func TestProgressWaitsForTheLog(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		f := &Follower{progress: progress{HasTables: true}}
		f.m.Store = new(store.Store) // for the time of day
		s := &session{f: f, goddard: true, asks: make(chan chan struct{}, 8)}
		s.link.Call = func(context.Context, time.Duration, *remoting.Command) (*remoting.Command, error) {
			return &remoting.Command{}, nil
		}
		f.session.Store(s)
		answered := make(chan error, 4)
		for _, req := range []*remoting.Command{
			{Code: protocol.GetAllTopicConfig}, {Code: protocol.GetAllConsumerOffset}, {Code: protocol.GetAllDelayOffset},
			{Code: protocol.GetState, Header: header.Of(&protocol.GetStateHeader{Table: "pop"})},
		} {
			go func() {
				_, err := tables{f}.Call(t.Context(), time.Second, req)
				answered <- err
			}()
		}
		for _, step := range []struct{ mirror, source, answers int64 }{{0, 100, 1}, {99, 200, 1}, {100, 300, 4}} {
			synctest.Wait()
			s.end, s.source = step.mirror, stalledSource{written: step.source}
			if _, err := s.round(t.Context()); err != nil {
				t.Fatal(err)
			}
			if synctest.Wait(); int64(len(answered)) != step.answers {
				t.Fatalf("%+v: %d tables were returned", step, len(answered))
			}
		}
	})
}
