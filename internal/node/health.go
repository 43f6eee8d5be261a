// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package node

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"

	"github.com/goddard-mq/goddard/internal/transport/admission"
	"github.com/goddard-mq/goddard/internal/vsync"
)

// health stores, for each role of the process, why it does not serve yet.
type health struct {
	disk *diskWatch // may be nil
	// clusterFaults returns why this server cannot relay to the rest of its cluster. The field may be nil.
	clusterFaults func() []string

	started  atomic.Bool // all ports accept clients
	stopping atomic.Bool

	mu    vsync.Mutex
	roles []string
	// check returns the reasons of a role, none if it serves. A role that is still starting returns what it is doing.
	check map[string]func() []string
}

func newHealth(roles ...string) *health {
	h := &health{check: map[string]func() []string{}}
	for _, role := range roles {
		h.set(role, "starting")
	}
	return h
}

// set stores why a role does not serve yet.
func (h *health) set(role string, reasons ...string) {
	h.ask(role, func() []string { return reasons })
}

// ask adds or replaces the check of a role, which health queries from now on.
func (h *health) ask(role string, reasons func() []string) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if !slices.Contains(h.roles, role) {
		h.roles = append(h.roles, role)
	}
	h.check[role] = reasons
}

// remove forgets a role that no longer runs.
func (h *health) remove(role string) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.roles = slices.DeleteFunc(h.roles, func(other string) bool { return other == role })
	delete(h.check, role)
}

// reasons returns the reasons of all roles as "role: reason"; none if the node is ready.
func (h *health) reasons() []string {
	if h.stopping.Load() {
		return []string{"stopping"}
	}
	if err := h.disk.hangs(unreadyAfterHang); err != nil {
		return []string{err.Error()} // the checks of the roles could wait for the disk
	}
	h.mu.Lock()
	roles := slices.Clone(h.roles)
	checks := make([]func() []string, len(roles))
	for i, role := range roles {
		checks[i] = h.check[role]
	}
	h.mu.Unlock()
	var out []string
	for i, check := range checks {
		for _, reason := range check() {
			out = append(out, roles[i]+": "+reason)
		}
	}
	return slices.Clip(out)
}

// notServing returns why a load balancer should send no clients to this server. Unlike reasons, it ignores the state of
// the local brokers: with a full disk or a replica that lags, the server still delivers messages, relays to the other
// servers, and executes the commands of an operator.
func (h *health) notServing() []string {
	if h.stopping.Load() {
		return []string{"stopping"}
	}
	if !h.started.Load() {
		return []string{"starting"}
	}
	if err := h.disk.hangs(unreadyAfterHang); err != nil {
		return []string{err.Error()}
	}
	if h.clusterFaults == nil {
		return nil
	}
	return h.clusterFaults()
}

// clusterFaults implements health.clusterFaults. The faults include those for which startEviction closes connections,
// so a load balancer does not send an evicted client back.
func (n *node) clusterFaults() []string {
	faults := n.userFaults()
	c := n.self.controller.Load()
	if c == nil {
		return faults
	}
	if n.leaderlessContact() == admission.Isolated {
		faults = append(faults, c.Unready()...)
	}
	if c.HasSlowLink() {
		faults = append(faults, "the link to the other servers is slow")
	}
	if groups := c.MissedMasters(); len(groups) > 0 {
		faults = append(faults, "this server cannot reach the master of "+strings.Join(groups, ", ")+", but another one can")
	}
	return faults
}

// isHealthCheck reports whether a path is one of the health checks.
func isHealthCheck(path string) bool {
	return path == "/healthz" || path == "/readyz" || path == "/servingz"
}

// serveLive answers 200, or 503 if the process should be started again.
func (h *health) serveLive(w http.ResponseWriter, _ *http.Request) {
	if err := h.disk.needsRestart(); err != nil {
		http.Error(w, err.Error(), http.StatusServiceUnavailable)
		return
	}
	_, _ = fmt.Fprintln(w, "ok")
}

// serveReady answers 200 if every role serves, otherwise 503 with one line per reason.
func (h *health) serveReady(w http.ResponseWriter, _ *http.Request) {
	writeHealth(w, "ready", h.reasons())
}

// serveServing answers 200 if the server is useful to clients, otherwise 503 with one line per reason.
func (h *health) serveServing(w http.ResponseWriter, _ *http.Request) {
	writeHealth(w, "serving", h.notServing())
}

func writeHealth(w http.ResponseWriter, success string, reasons []string) {
	w.Header().Set("Content-Type", "text/plain; charset=utf-8")
	if len(reasons) > 0 {
		w.WriteHeader(http.StatusServiceUnavailable)
		_, _ = fmt.Fprintln(w, strings.Join(reasons, "\n"))
		return
	}
	_, _ = fmt.Fprintln(w, success)
}
