// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package controller

import (
	"slices"
	"strings"
	"testing"

	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

func TestKeptTopicsAreRememberedUntilTheExpansionEnds(t *testing.T) {
	t.Parallel()
	s := newSite(t, 3, 3, 0)
	s.settle()
	s.join(2)
	for _, step := range []struct {
		q    protocol.ChangePlacementRequest
		want []string
	}{
		{protocol.ChangePlacementRequest{Action: protocol.PlacementRebalance, Keep: "b,a"}, []string{"a", "b"}},
		{protocol.ChangePlacementRequest{Action: protocol.PlacementRebalance}, []string{"a", "b"}},
		{protocol.ChangePlacementRequest{Action: protocol.PlacementRebalance, Keep: "c,a"}, []string{"a", "b", "c"}},
		{protocol.ChangePlacementRequest{Action: protocol.PlacementExpanded, Group: "broker-d"}, []string{"a", "b", "c"}},
		{protocol.ChangePlacementRequest{Action: protocol.PlacementExpanded, Group: "broker-e"}, nil},
	} {
		if s.mustChange(step.q); !slices.Equal(s.state.Placement.Keep, step.want) {
			t.Errorf("after %+v: %v, want %v", step.q, s.state.Placement.Keep, step.want)
		}
	}
	if err := s.change(protocol.ChangePlacementRequest{Action: protocol.PlacementRebalance, Keep: strings.Repeat("t", maxKeep+1)}); err == nil {
		t.Error("too many names are accepted")
	}
}
