// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package faultlog

import (
	"bytes"
	"context"
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"time"
)

func TestLimit(t *testing.T) {
	t.Parallel()
	var out bytes.Buffer
	h := Limit(slog.NewTextHandler(&out, &slog.HandlerOptions{ReplaceAttr: func(_ []string, a slog.Attr) slog.Attr {
		if a.Key == slog.TimeKey {
			return slog.Attr{}
		}
		return a
	}}), 2).WithAttrs([]slog.Attr{slog.String("role", "broker")})
	now := time.Now()
	log := func(message string) {
		t.Helper()
		if err := h.Handle(context.Background(), slog.NewRecord(now, slog.LevelInfo, message, 0)); err != nil {
			t.Fatal(err)
		}
	}
	for range 10 {
		log("topic registered")
	}
	log("other")
	now = now.Add(Interval)
	log("topic registered")
	want := `level=INFO msg="topic registered" role=broker
level=INFO msg="topic registered" role=broker
level=WARN msg="too many log lines with the same message: no more are written for up to a minute" role=broker message="topic registered"
level=INFO msg=other role=broker
level=WARN msg="log lines were not written" role=broker message="topic registered" not_logged=8
level=INFO msg="topic registered" role=broker
`
	if out.String() != want {
		t.Errorf("logged\n%swant\n%s", &out, want)
	}
	// Messages that contain texts of clients do not take memory, and are limited together.
	out.Reset()
	for i := range 10 * maxMessages {
		log(fmt.Sprint("message ", i))
	}
	if n := strings.Count(out.String(), "\n"); n > maxMessages+2 {
		t.Errorf("%d lines", n)
	}
}
