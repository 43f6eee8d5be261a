// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package metrics

import (
	"context"
	"fmt"
	"log/slog"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
)

// The test is not parallel, because Push sets the error handler of OpenTelemetry for the whole process.
func TestPushLogsNoSecretOfItsTarget(t *testing.T) {
	collector, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer collector.Close()
	addr := collector.Addr().String()
	stopped, cancel := context.WithCancel(t.Context())
	cancel()
	for target, want := range map[string]string{
		"http://user:hunter2@" + addr:     "not sent",
		"user:hunter2@" + addr:            "not sent",
		addr + "?token=hunter2":           "not sent",
		"http://user:hunter2%@" + addr:    "is no URL",
		"http://hunter2:12/34@" + addr:    "is no URL",
		"http://user:hunter2 two@" + addr: "is no URL",
	} {
		var out strings.Builder
		log := slog.New(slog.NewTextHandler(&out, nil))
		c := PushConfig{Target: target, Interval: time.Hour, Timeout: time.Millisecond, Logger: log}
		err := Push(stopped, prometheus.NewRegistry(), c)
		if got := fmt.Sprint(err, out.String()); (err != nil) != (want == "is no URL") || strings.Contains(got, "hunter2") || !strings.Contains(got, want) {
			t.Errorf("%s: %v, want %q in the error or the log:\n%s", target, err, want, got)
		}
	}
}
