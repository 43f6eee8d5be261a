// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package watch

import (
	"strings"
	"testing"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/admin/groupadmin"
)

func TestOldOffsetsHaveALimit(t *testing.T) {
	t.Parallel()
	plan := &groupadmin.OffsetPlan{Changes: make([]groupadmin.OffsetChange, 5000)}
	for i := range plan.Changes {
		plan.Changes[i] = groupadmin.OffsetChange{Broker: admin.Broker{Name: "broker-a"}, QueueID: int32(i), From: 1 << 40}
	}
	if text := OldOffsets(plan); len(text) > maxOffsets+100 || !strings.HasSuffix(text, " more queues") {
		t.Errorf("%d bytes: %.100s ... %s", len(text), text, text[len(text)-40:])
	}
}
