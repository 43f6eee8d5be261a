// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package console

import (
	"slices"
	"testing"
)

func TestExpandingOrderedTopicWarns(t *testing.T) {
	t.Parallel()
	r := start(t)
	r.must("POST", "/topics", map[string]any{"name": "orders", "queues": 1, "type": "FIFO"}, nil)
	var plan, result, again warned
	r.must("GET", "/topics/orders/plan?queues=2", nil, &plan)
	r.must("PUT", "/topics/orders", map[string]any{"queues": 2}, &result)
	r.must("GET", "/topics/orders/plan?queues=2", nil, &again)
	if len(plan.Warnings) != 1 || plan.Warnings[0].Kind != "order" || !slices.Equal(plan.Warnings, result.Warnings) || len(again.Warnings) > 0 {
		t.Errorf("warnings before, with and after the change: %v, %v, %v", plan, result, again)
	}
}
