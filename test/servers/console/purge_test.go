// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package console_test

import (
	"testing"

	"github.com/goddard-mq/goddard/internal/console/ops/topicops"
)

func TestPurgeTopic(t *testing.T) {
	t.Parallel()
	r := start(t)
	r.must("POST", "/topics", map[string]any{"name": "orders", "queues": 1}, nil)
	r.must("POST", "/topics/orders/messages", map[string]any{"body": "a"}, nil)
	for _, body := range []map[string]any{{}, {"all": true, "before": "1h"}, {"before": "2200-01-01T00:00:00Z"}} {
		if status, text := r.call("POST", "/topics/orders/purge", body, nil); status != 400 {
			t.Errorf("%v: %d %s", body, status, text)
		}
	}
	var old, plan, all, after topicops.PurgeResult
	r.must("POST", "/topics/orders/purge", map[string]any{"before": "1h"}, &old)
	r.must("GET", "/topics/orders/purge/plan?all=true", nil, &plan)
	r.must("POST", "/topics/orders/purge", map[string]any{"all": true, "confirm": "yes"}, &all)
	r.must("GET", "/topics/orders/purge/plan?all=true", nil, &after)
	if old.Kept != 1 || len(plan.Warnings) != 1 || all.Removed != 1 || after.Removed+after.Kept != 0 {
		t.Errorf("purge by time %+v, plan %+v, purge of all %+v, plan afterwards %+v", old, plan, all, after)
	}
}
