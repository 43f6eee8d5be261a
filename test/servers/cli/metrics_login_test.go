// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package cli_test

import (
	"net/http"
	"strings"
	"testing"
)

func TestMetricsNeedALoginUnlessTheyArePublic(t *testing.T) {
	t.Parallel()
	closed := startGuarded(t, "--auth", "--console=false")
	closed.do("topic create orders")
	page := closed.says["http"] + "/metrics"
	if status, body := get(t, "http://"+page); status != http.StatusUnauthorized || strings.Contains(body, "orders") {
		t.Errorf("without a login: status %d, %.200s", status, body)
	}
	if status, body := get(t, "http://admin:"+closed.admin.SecretKey+"@"+page); !strings.Contains(body, "rocketmq_") {
		t.Errorf("with a login: status %d, %.200s", status, body)
	}
	public := startGuarded(t, "--auth", "--console=false", "--public-metrics")
	if status, body := get(t, "http://"+public.says["http"]+"/metrics"); !strings.Contains(body, "rocketmq_") {
		t.Errorf("with --public-metrics: status %d, %.200s", status, body)
	}
}
