// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package node

import (
	"net/http"
	"net/http/httptest"
	"testing"
)

func TestServingIgnoresTheFaultsOfLocalBrokers(t *testing.T) {
	t.Parallel()
	h := newHealth(RoleBroker)
	var faults []string
	h.clusterFaults = func() []string { return faults }
	for _, step := range []struct {
		name   string
		do     func()
		status int
		body   string
	}{
		{"just begun", func() {}, 503, "starting\n"},
		{"started", func() { h.started.Store(true) }, 200, "serving\n"},
		{"full disk", func() { h.set(RoleBroker, "messages are refused") }, 200, "serving\n"},
		{"cut off", func() { faults = []string{"no leader"} }, 503, "no leader\n"},
		{"stopping", func() { h.stopping.Store(true) }, 503, "stopping\n"},
	} {
		step.do()
		w := httptest.NewRecorder()
		h.serveServing(w, httptest.NewRequest(http.MethodGet, "/servingz", nil))
		if w.Code != step.status || w.Body.String() != step.body {
			t.Errorf("%s: %d %q, want %d %q", step.name, w.Code, w.Body, step.status, step.body)
		}
	}
}
