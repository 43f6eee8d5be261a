// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package apierror

import (
	"fmt"
	"net/http"
	"testing"

	"github.com/goddard-mq/goddard/internal/admin/safety"
	"github.com/goddard-mq/goddard/internal/console/display"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

func TestRefusalsAreTranslated(t *testing.T) {
	t.Parallel()
	reason := protocol.Say("it consumes in order, and copies would break the order")
	err := fmt.Errorf("plan: %w", safety.Refusal{Phrase: protocol.Say("group %s cannot be replayed, because %s", "G", reason)})
	const want = "无法重放消费组 G，因为它按顺序消费，而副本会破坏顺序"
	if got := Text(&display.Printer{Lang: "zh"}, err); got != want || StatusOf(err) != http.StatusBadRequest {
		t.Errorf("the status %d and %q, want 400 and %q", StatusOf(err), got, want)
	}
}
