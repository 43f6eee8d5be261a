// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package console_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/goddard-mq/goddard/internal/console/api"
)

func TestExpandingOrderedTopicAnnouncesItsGrowth(t *testing.T) {
	t.Parallel()
	r := start(t)
	r.must("POST", "/topics", map[string]any{"name": "orders", "queues": 1, "type": "FIFO"}, nil)
	var plan, result, again api.Warned
	r.must("GET", "/topics/orders/plan?queues=2", nil, &plan)
	r.must("PUT", "/topics/orders", map[string]any{"queues": 2}, &result)
	r.must("GET", "/topics/orders/plan?queues=2", nil, &again)
	if len(plan.Warnings) != 1 || plan.Warnings[0].Kind != "growth" || !slices.Equal(plan.Warnings, result.Warnings) || len(again.Warnings) > 0 {
		t.Errorf("warnings before, with and after the change: %v, %v, %v", plan, result, again)
	}
	var page struct{ Growth map[string]any }
	r.must("GET", "/topics/orders", nil, &page)
	if page.Growth["from"] != 1.0 || page.Growth["to"] != 2.0 {
		t.Errorf("the growth is %v", page.Growth)
	}
}

func TestLimitOfRetriesWarnsOfClassicConsumers(t *testing.T) {
	t.Parallel()
	r := start(t)
	var created, changed, disabled api.Warned
	r.must("POST", "/groups", map[string]any{"name": "billing", "retries": 2}, &created)
	r.must("PUT", "/groups/billing", map[string]any{"retries": 3}, &changed)
	r.must("PUT", "/groups/billing", map[string]any{"retries": 3, "enabled": "false"}, &disabled)
	if len(created.Warnings) != 1 || created.Warnings[0].Kind != "retries" || len(changed.Warnings) != 1 || len(disabled.Warnings) > 0 {
		t.Errorf("warnings of the creation, of a new limit and of another change: %v, %v, %v", created, changed, disabled)
	}
}

func TestPlanRefusesImpossibleQueueCounts(t *testing.T) {
	t.Parallel()
	r := start(t)
	r.must("POST", "/topics", map[string]any{"name": "orders", "queues": 1}, nil)
	for _, queues := range []string{"-1", "65537"} {
		if status, text := r.call("GET", "/topics/orders/plan?queues="+queues, nil, nil); status != 400 || !strings.Contains(text, "1 to 65536") {
			t.Errorf("%s queues: %d %s", queues, status, text)
		}
	}
}
