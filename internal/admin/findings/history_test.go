// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package findings

import (
	"encoding/json"
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/goddard-mq/goddard/internal/cluster/metadata"
)

var night = time.Date(2026, 1, 31, 2, 0, 0, 0, time.UTC)

func stuck(group string) Finding {
	return Finding{Kind: NoMembers, Severity: Warning, Scope: OfGroup, Subject: group}
}

func TestFlappingMakesOneEntry(t *testing.T) {
	t.Parallel()
	var h History
	for minute := range 10 {
		var list []Finding
		if minute%2 == 0 {
			list = append(list, stuck("billing"))
		}
		h, _ = h.Observe(list, false, night.Add(time.Duration(minute)*time.Minute))
	}
	if len(h) != 1 || h[0].Times != 5 || !h[0].Since.Equal(night) || !h[0].Until.Equal(night.Add(9*time.Minute)) {
		t.Fatalf("got %+v", h)
	}
	if h, _ = h.Observe([]Finding{stuck("billing")}, false, night.Add(time.Hour)); len(h) != 2 {
		t.Errorf("after a long pause: %+v, want a second entry", h)
	}
}

// replay judges every 10 s. Each letter of a script is one round, and x means that the server a is down.
func replay(script string) (h History) {
	for i, state := range script {
		now := night.Add(time.Duration(i) * 10 * time.Second)
		var list []Finding
		if state == 'x' {
			list = []Finding{{Kind: ServerDown, Severity: Warning, Subject: "a", Cause: fmt.Sprint("round ", i), grace: restartGrace}}
		}
		h, _ = h.Observe(Date(list, h, true, now), false, now)
	}
	return h
}

func TestEntriesOfAServer(t *testing.T) {
	t.Parallel()
	restart, outage, pause := "xxx", strings.Repeat("x", 15), strings.Repeat(".", 10)
	for _, tt := range []struct {
		situation, script string
		want              string // has the severity, first round, end, times and cause of each entry
	}{
		{"restarts", restart + pause + restart + pause, "notice 0-16 2 round 15"},
		{"a crash loop", "xxxxx.xxxxx.xxxxx.", "warning 0-17 3 round 16"},
		{"two outages", outage + pause + outage + pause, "warning 0-40 2 round 39"},
		{"a restart after an outage", outage + pause + restart + pause, "warning 0-15 1 round 14, notice 25-28 1 round 27"},
		{"an outage after a restart", restart + pause + outage + pause, "notice 0-13 1 round 24, warning 13-28 1 round 27"},
	} {
		h := replay(tt.script)
		var got []string
		round := func(t time.Time) int { return int(t.Sub(night) / (10 * time.Second)) }
		for _, e := range h {
			got = append(got, fmt.Sprintf("%s %d-%d %d %s", e.Severity, round(e.Since), round(e.Until), e.Times, e.Cause))
		}
		if strings.Join(got, ", ") != tt.want {
			t.Errorf("%s: got %q, want %s", tt.situation, got, tt.want)
		}
	}
}

func TestHistoryIsSortedAndKeepsTheHighestCount(t *testing.T) {
	t.Parallel()
	letters := func(n int64) Finding {
		return Finding{Kind: DeadLetters, Severity: Warning, Scope: OfGroup, Subject: "billing", Cause: fmt.Sprint(n), count: n}
	}
	older := stuck("audit")
	older.Since = night.Add(-time.Minute)
	first, _ := History{}.Observe([]Finding{letters(1), older}, false, night)
	h, _ := first.Observe([]Finding{letters(1000), older}, false, night.Add(time.Minute))
	h, _ = h.Observe([]Finding{letters(3), older}, false, night.Add(2*time.Minute))
	if len(h) != 2 || h[0].Subject != "audit" || h[1].Cause != "1000" || !h.SameExceptCauses(first) {
		t.Errorf("got %+v", h)
	}
}

func TestHistoryMarksACauseThatItCuts(t *testing.T) {
	t.Parallel()
	for cause, want := range map[string]string{
		strings.Repeat("界", maxCause):   strings.Repeat("界", maxCause),
		strings.Repeat("界", maxCause+1): strings.Repeat("界", maxCause-1) + "…",
		strings.Repeat("unread ", 40):   strings.Repeat("unread ", 34) + "…",
	} {
		f := stuck("billing")
		f.Cause = cause
		if h, _ := (History{}).Observe([]Finding{f}, false, night); h[0].Cause != want {
			t.Errorf("got %q, want %q", h[0].Cause, want)
		}
	}
}

func TestFindingsOfAKindAreSortedBySubject(t *testing.T) {
	t.Parallel()
	letters := Finding{Kind: DeadLetters, Severity: Warning, Subject: "a"}
	var got string
	for _, f := range Date([]Finding{stuck("c"), letters, stuck("b"), {Kind: NoMaster, Severity: Error, Subject: "d"}}, nil, true, night) {
		got += f.Subject
	}
	if got != "dbca" {
		t.Errorf("the order is %s", got)
	}
}

func TestEqualFindingsOfSeveralBrokersAreOne(t *testing.T) {
	t.Parallel()
	if list := Date([]Finding{stuck("billing"), stuck("audit"), stuck("billing")}, nil, true, night); len(list) != 2 {
		t.Errorf("got %+v", list)
	}
}

func TestUncheckedGroupHasNotRecovered(t *testing.T) {
	t.Parallel()
	h, began := History{}.Observe([]Finding{stuck("billing")}, false, night)
	h, ended := h.Observe(nil, true, night.Add(time.Minute))
	if len(began) != 1 || len(ended) != 0 || !h[0].Until.IsZero() {
		t.Errorf("got %+v, with the changes %+v and %+v", h, began, ended)
	}
}

func TestHistoryFitsIntoTheMetadata(t *testing.T) {
	t.Parallel()
	var h History
	for round := range 10 {
		var list []Finding
		for i := range 1000 {
			f := stuck(fmt.Sprint(strings.Repeat("g", 240), round, i))
			f.Cause = strings.Repeat("<", 1000)
			list = append(list, f)
		}
		h, _ = h.Observe(list, false, night.Add(time.Duration(round)*time.Minute))
		if data, err := json.Marshal(h); err != nil || len(h) == 0 || len(data) > metadata.MaxValue {
			t.Fatalf("%d entries take %d bytes: %v", len(h), len(data), err)
		}
	}
}

func TestHistoriesOfTwoJudgesAreJoined(t *testing.T) {
	t.Parallel()
	stored, _ := History{}.Observe([]Finding{stuck("billing")}, false, night)
	own, _ := History{}.Observe([]Finding{stuck("billing"), stuck("audit")}, false, night.Add(time.Minute))
	if h := stored.With(own); len(h) != 2 || !h[0].Since.Equal(night) || h[1].Subject != "audit" {
		t.Errorf("got %+v", h)
	}
}

func TestOnlyAYoungFindingIsANotice(t *testing.T) {
	t.Parallel()
	down := Finding{Kind: ServerDown, Severity: Warning, Subject: "a", grace: restartGrace}
	seen, _ := History{}.Observe([]Finding{down}, false, night)
	for _, tt := range []struct {
		name    string
		history History
		current bool
		age     time.Duration
		want    Severity
	}{
		{"the judge has not seen it yet", nil, true, 0, Notice},
		{"it is as old as a restart", seen, true, time.Minute, Notice},
		{"it lasts", seen, true, restartGrace, Warning},
		{"nobody knows its age", nil, false, 0, Warning},
	} {
		if got := Date([]Finding{down}, tt.history, tt.current, night.Add(tt.age))[0].Severity; got != tt.want {
			t.Errorf("%s: %s, want %s", tt.name, got, tt.want)
		}
	}
}

func TestNamespaceSeesOnlyItsOwn(t *testing.T) {
	t.Parallel()
	list := []Finding{{Kind: NoMaster, Severity: Error, Subject: "secret", Cause: "secret"}, stuck("shop%billing"), stuck("secret%audit")}
	own := Within(list, "shop")
	if len(own) != 2 || own[0].Kind != NotChecked || strings.Contains(fmt.Sprint(own), "secret") {
		t.Errorf("got %+v", own)
	}
}

func TestManualHasEachKind(t *testing.T) {
	t.Parallel()
	page, err := os.ReadFile("../../../docs/operate/on-call.md")
	if err != nil {
		t.Fatal(err)
	}
	for _, kind := range Kinds() {
		if !strings.Contains(string(page), "\n| `"+string(kind)+"` |") {
			t.Errorf("the manual has no entry for %s", kind)
		}
	}
}
