// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package faultlog

import (
	"bytes"
	"errors"
	"log/slog"
	"strings"
	"testing"
	"time"
)

func TestFault(t *testing.T) {
	t.Parallel()
	var out bytes.Buffer
	log := slog.New(slog.NewTextHandler(&out, &slog.HandlerOptions{ReplaceAttr: func(_ []string, a slog.Attr) slog.Attr {
		if a.Key == slog.TimeKey {
			return slog.Attr{}
		}
		return a
	}}))
	var f Fault
	now := time.Now()
	f.Resolved(log, "fine")
	for range 100 { // one a second
		f.failed(now, "broken", log, slog.LevelWarn, "broken", []any{"err", "x"})
		now = now.Add(time.Second)
	}
	f.Resolved(log, "fine")
	f.Resolved(log, "fine")
	f.failed(now, "broken", log, slog.LevelWarn, "broken", nil) // again within the minute, and over at once
	f.Resolved(log, "fine")
	f.failed(now.Add(time.Hour), "broken", log, slog.LevelWarn, "broken", nil)
	want := `level=WARN msg=broken err=x
level=WARN msg=broken err=x not_logged=59
level=INFO msg=fine
level=WARN msg=broken not_logged=40
`
	if out.String() != want {
		t.Errorf("logged\n%swant\n%s", &out, want)
	}
}

// A cause that passes must not hide the one that remains.
func TestOtherCauses(t *testing.T) {
	t.Parallel()
	var out bytes.Buffer
	log := slog.New(slog.NewTextHandler(&out, nil))
	var f Fault
	for range 2 {
		f.Failed(log, slog.LevelWarn, "unreachable")
		f.Failed(log, slog.LevelWarn, "refused")
		for _, reason := range []string{"reset from port 999", "reset from port 40000", "wrong size", "a", "b"} {
			f.FailedBecause(log, slog.LevelWarn, "not copied", errors.New(reason))
		}
	}
	for text, want := range map[string]int{"unreachable": 1, "refused": 1, "reset": 1, "wrong size": 1, "\n": maxCauses} {
		if n := strings.Count(out.String(), text); n != want {
			t.Errorf("%q is there %d times, want %d:\n%s", text, n, want, &out)
		}
	}
}
