// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package console

import (
	"strings"
	"testing"
)

func TestLaneIsCreatedChangedAndDeleted(t *testing.T) {
	t.Parallel()
	r := start(t)
	r.must("POST", "/groups", map[string]any{"name": "billing", "retries": 3}, nil)
	r.must("POST", "/groups", map[string]any{"name": "canary", "laneOf": "billing", "laneFilter": "env = 'canary'"}, nil)
	var p groupPage
	r.must("GET", "/groups/canary", nil, &p)
	if p.LaneOf != "billing" || p.Retries != 3 || len(p.Lanes) != 1 || p.Lanes[0].Takes != "env = 'canary'" {
		t.Errorf("the lane has the base %q, %d retries and the state %+v", p.LaneOf, p.Retries, p.Lanes)
	}
	r.must("PUT", "/groups/canary", map[string]any{"lanePercent": 5}, nil)
	if page := r.page("/groups/billing"); !strings.Contains(page, "takes messages") || !strings.Contains(page, ">5%<") {
		t.Errorf("the page of the base does not show its lane:\n%s", page)
	}
	if _, text := r.call("DELETE", "/groups/billing", nil, nil); !strings.Contains(text, "has lanes") {
		t.Errorf("the deletion of the base: %s", text)
	}
	r.must("DELETE", "/groups/canary", nil, nil)
	r.must("DELETE", "/groups/billing", nil, nil)
}
