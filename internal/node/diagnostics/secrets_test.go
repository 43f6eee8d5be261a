// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package diagnostics

import (
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/goddard-mq/goddard/internal/observe/events"
)

func TestLogAndEventsHaveNoSecretOfAURL(t *testing.T) {
	t.Parallel()
	var out strings.Builder
	h := OpenHistory(nil, "", time.Now, slog.New(slog.NewTextHandler(&out, nil)))
	h.Logger.Error("a part of the server failed", "err", errors.New(`Get "https://sts?token=hunter2": EOF`), events.Server.Attr())
	for _, got := range []string{out.String(), fmt.Sprint(h.All())} {
		if strings.Contains(got, "hunter2") || !strings.Contains(got, "https://sts?token=***") {
			t.Error(got)
		}
	}
}
