// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package stray

import (
	"context"
	"io"
	"log/slog"
	"testing"
)

func TestRefusalLastsWhileTheClusterListsTheServer(t *testing.T) {
	t.Parallel()
	s := New(Deps{
		Logger: slog.New(slog.DiscardHandler),
		IsSelf: func(_ context.Context, addr string) bool { return addr == "self:1" },
	})
	for _, step := range []struct {
		name    string
		servers []string
		err     error
		refuses bool
	}{
		{"the caller does not answer", nil, io.EOF, false},
		{"the call was meant for another server", []string{"peer:1", "other:1"}, nil, false},
		{"the cluster lists this server", []string{"peer:1", "self:1"}, nil, true},
		{"the cluster is down", nil, io.EOF, true},
		{"the peer has not loaded its state", nil, nil, true},
		{"the member was removed", []string{"peer:1"}, nil, false},
	} {
		s.d.ServersAt = func(context.Context, string) ([]string, error) { return step.servers, step.err }
		s.check(t.Context(), []string{"peer:1"})
		if got := s.Refusal(); (got != nil) != step.refuses {
			t.Errorf("%s: the refusal is %v", step.name, got)
		}
	}
}
