// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package controller

import (
	"bytes"
	"log/slog"
	"strings"
	"testing"
	"time"
)

// Controllers without a leader report it, but not while they elect one.
func TestMissingLeaderIsReported(t *testing.T) {
	t.Parallel()
	var log bytes.Buffer
	w := &leaderWatch{log: slog.New(slog.NewTextHandler(&log, nil)), view: newView(&Config{}, 1)}
	w.view.state.setNode(Node{Addr: "192.0.2.1:9876"})
	now := time.Now()
	for _, step := range []struct {
		after  time.Duration
		leader uint64
		want   string // a new line of the log contains this; "": there is none
	}{
		{0, 0, ""},
		{reportAfter / 2, 1, ""},
		{reportAfter, 0, "reaches no leader"}, // since the last step with a leader
		{reportAfter, 0, ""},
		{time.Second, 2, "have a leader again"},
		{reportAfter / 2, 0, ""},
		{time.Second / 2, 2, ""},
	} {
		log.Reset()
		now = now.Add(step.after)
		w.checkLeader(now, step.leader)
		if got := log.String(); !strings.Contains(got, step.want) || step.want == "" && got != "" {
			t.Errorf("with leader %d after %v, the log is %q, want %q", step.leader, step.after, got, step.want)
		}
	}
}
