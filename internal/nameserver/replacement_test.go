// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package nameserver

import (
	"fmt"
	"log/slog"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/testutil"

	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

func TestReplacedRegistrations(t *testing.T) {
	t.Parallel()
	first := broker{addr: "x", topics: []string{"T", "U"}}
	for _, row := range []struct {
		situation string
		then      broker
		want      string // replaced name, id and address, and what differs
	}{
		{"the same again", first, ""},
		{"its slave", broker{id: 1, addr: "y", conn: 2, topics: first.topics}, ""},
		{"another broker name", broker{name: "b", addr: "y", conn: 2, topics: first.topics}, ""},
		{"the same name and id at another address", broker{addr: "y", conn: 2, topics: first.topics}, "a 0 x address"},
		{"another name at the same address", broker{name: "b", addr: "x", conn: 2, topics: first.topics}, "a 0 x name"},
		{"another id at the same address", broker{id: 1, addr: "x", conn: 2, topics: first.topics}, "a 0 x id"},
	} {
		w := newTestTable(t)
		w.register(first)
		got := w.register(row.then)
		var replaced []string
		for _, old := range got.replaced {
			replaced = append(replaced, fmt.Sprintln(old.name, old.id, old.addr, old.differs(&registration{name: or(row.then.name, "a"), id: row.then.id, addr: row.then.addr})))
		}
		if s := strings.TrimSpace(strings.Join(replaced, "")); s != row.want || (got.report == 1) != (row.want != "") {
			t.Errorf("%s: replaced %q, reported %d, want %q", row.situation, s, got.report, row.want)
		}
	}

	w := newTestTable(t)
	w.register(first)
	w.closeConn(1)
	if got := w.register(broker{addr: "y", conn: 2, topics: first.topics}); len(got.replaced) != 0 {
		t.Errorf("an unregistered broker was replaced: %+v", got)
	}
}

// Two brokers with the same name and id replace each other at each registration.
func TestRepeatedReplacementsAreReportedOnceAMinute(t *testing.T) {
	t.Parallel()
	w := newTestTable(t)
	var reports []string
	for i := range 25 {
		addr := []string{"x", "y"}[i%2]
		if got := w.register(broker{addr: addr, conn: uint64(i%2 + 1), topics: []string{"T", "U"}}); got.report > 0 {
			reports = append(reports, fmt.Sprintf("%d0 s: %d", i, got.report))
		}
		w.now = w.now.Add(10 * time.Second)
	}
	if got := strings.Join(reports, ", "); got != "10 s: 1, 70 s: 6, 130 s: 6, 190 s: 6" {
		t.Errorf("reported %s", got)
	}
}

// syncBuffer is a log that may be read while it is written.
type syncBuffer struct {
	mu sync.Mutex
	b  strings.Builder
}

func (b *syncBuffer) Write(p []byte) (int, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.b.Write(p)
}

func (b *syncBuffer) String() string {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.b.String()
}

func TestReplacementIsLoggedAndCounted(t *testing.T) {
	t.Parallel()
	log, reg := &syncBuffer{}, prometheus.NewRegistry()
	s := startWith(t, Deps{Logger: slog.New(slog.NewTextHandler(log, nil)), Metrics: reg}, nil)
	first, second := s.dial(), s.dial()
	for range 3 {
		first.register(protocol.RegisterBrokerRequest{BrokerAddr: "10.0.0.1:10911"}, 1, "T", "U")
		second.register(protocol.RegisterBrokerRequest{BrokerAddr: "10.0.0.2:10911"}, 1, "T", "U")
	}
	if got := second.route("T"); got != "a 16/16 perm 6 0=10.0.0.2:10911" {
		t.Errorf("route %s", got)
	}
	var lines []string
	for line := range strings.Lines(log.String()) {
		if contains(line, "registration of a live broker was replaced") {
			lines = append(lines, line)
		}
	}
	if len(lines) != 1 || !contains(lines[0], "addr=10.0.0.2:10911") || !contains(lines[0], "old_addr=10.0.0.1:10911") {
		t.Errorf("log: %q", lines)
	}
	const want = `
# HELP goddard_nameserver_replacements_total Live broker registrations that were replaced by a registration with another address, name or id.
# TYPE goddard_nameserver_replacements_total counter
goddard_nameserver_replacements_total{other="address"} 5
`
	if err := testutil.GatherAndCompare(reg, strings.NewReader(want), "goddard_nameserver_replacements_total"); err != nil {
		t.Error(err)
	}
}
