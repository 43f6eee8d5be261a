// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package change

import (
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/goddard-mq/goddard/internal/access/auth"
	"github.com/goddard-mq/goddard/internal/admin/diagnosis"
)

func TestWhenEndingOldKeysNeedsAnAnswer(t *testing.T) {
	t.Parallel()
	now := time.Unix(1e9, 0)
	const day = 24 * time.Hour
	user := &auth.User{Name: "shop", Keys: []auth.Key{{Created: now.Add(-2 * day)}, {Created: now.Add(-9 * day), Expires: now.Add(day)}}}
	used := func(index int, ago time.Duration) diagnosis.ActivityRow {
		return diagnosis.ActivityRow{User: "shop", KeyIndex: index, Host: netip.MustParseAddr("10.0.0.5"), Last: now.Add(-ago)}
	}
	running := diagnosis.Witness{Addr: "mq1", Since: now.Add(-3 * day)}
	for _, row := range []struct {
		situation string
		keys      []diagnosis.ActivityRow
		server    diagnosis.Witness
		want      string
	}{
		{"no client", nil, running, ""},
		{"a host has changed its key", []diagnosis.ActivityRow{used(0, 0), used(1, time.Hour)}, running, ""},
		{"a host has gone long ago", []diagnosis.ActivityRow{used(1, 2*day)}, running, ""},
		{"one of two services of a host has changed", []diagnosis.ActivityRow{used(0, 0), used(1, time.Second)}, running, "10.0.0.5 (1s ago)"},
		{"a nightly job", []diagnosis.ActivityRow{used(1, 20*time.Hour)}, running, "10.0.0.5 (20h0m0s ago)"},
		{"a new server", nil, diagnosis.Witness{Addr: "mq1", Since: now.Add(-time.Hour)}, "mq1 started 1h0m0s ago"},
		{"a server that is down", nil, diagnosis.Witness{Addr: "mq1", Error: "timeout"}, "clients of mq1 are not known"},
	} {
		p := new(Plan)
		(&RetireKeys{User: user}).describeUse(p, &diagnosis.ActivityReport{Now: now, Rows: row.keys, Servers: []diagnosis.Witness{row.server}})
		got := ""
		for _, w := range p.Costs() {
			got += w.String()
		}
		if p.NeedsAnswer() != (row.want != "") || !strings.Contains(got, row.want) {
			t.Errorf("%s: got %q, want %q", row.situation, got, row.want)
		}
	}
}
