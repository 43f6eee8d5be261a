// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package interop

import (
	"encoding/json"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/goddard-mq/goddard/test/interop/rig"
)

// A Java client sends trace events. mqadmin and goddard must show the same events.
func TestTrace(t *testing.T) {
	for _, generation := range generations {
		t.Run(generation, func(t *testing.T) {
			t.Parallel()
			s := rig.Start(t, "traceTopicEnable=true")
			client := startJVM(t, generation, s.NameServer(), "traced", "Traced", "TracedGroup")
			id := strings.TrimPrefix(client.expect(t, "traced "), "traced ")
			admin := &mqadmin{t: t, s: s, jvm: startJVM(t, generation, s.NameServer(), "admin")}
			var want []string
			eventually(t, 30*time.Second, func() string { return fmt.Sprintf("a send and two attempts in mqadmin's %q", want) }, func() bool {
				want = traceOfMqadmin(admin.raw("queryMsgTraceById -n " + s.NameServer() + " -i " + id))
				return len(want) == 3
			})
			out := rig.Goddard(t, "message", "trace", id, "-n", s.NameServer(), "-o", "json")
			if got := traceOfGoddard(t, out); !slices.Equal(got, want) {
				t.Errorf("goddard prints %q, mqadmin %q", got, want)
			}
			byKey := rig.Goddard(t, "message", "trace", "--key", "key2", "-n", s.NameServer(), "-o", "json")
			if !slices.Equal(traceOfGoddard(t, byKey), want) {
				t.Errorf("by key %s\nby id %s", byKey, out)
			}
			for _, part := range []string{
				`"topic":"Traced"`, `"tags":"TagA","keys":"key1 key2","bytes":6,"region":"DefaultRegion"`, `"type":"normal"`,
				`"retries":0,"status":"failed"`, `"retries":1,"status":"success"`, `"broker":"` + s.Broker() + `"`,
			} {
				if !strings.Contains(out, part) {
					t.Errorf("goddard prints %s, want %s in it", out, part)
				}
			}
		})
	}
}

var traceRow = regexp.MustCompile(`(?m)^(Pub|Sub) +(\S+) +(\S+) +\S+ \S+ +(\d+)ms +(\S+)`)

// traceOfMqadmin returns the rows as "Pub group host cost status".
func traceOfMqadmin(out string) []string {
	var rows []string
	for _, m := range traceRow.FindAllStringSubmatch(out, -1) {
		rows = append(rows, strings.Join(m[1:], " "))
	}
	slices.Sort(rows)
	return rows
}

func traceOfGoddard(t *testing.T, out string) []string {
	t.Helper()
	var rows []string
	for line := range strings.Lines(out) {
		var e struct {
			Event, Group, Client, Status string
			CostMS                       int64
			Traced                       bool
		}
		if err := json.Unmarshal([]byte(line), &e); err != nil {
			t.Fatalf("%s: %v", line, err)
		}
		if !e.Traced {
			continue
		}
		kind := map[string]string{"sent": "Pub", "consumed": "Sub"}[e.Event]
		rows = append(rows, fmt.Sprintf("%s %s %s %d %s", kind, e.Group, e.Client, e.CostMS, e.Status))
	}
	slices.Sort(rows)
	return rows
}
