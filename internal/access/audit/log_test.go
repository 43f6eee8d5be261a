// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package audit

import (
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"
)

func open(t *testing.T, dir string) *Log {
	l := New(dir, slog.New(slog.DiscardHandler))
	t.Cleanup(func() { _ = l.Close() })
	return l
}

func actions(t *testing.T, l *Log, f Filter, skip, limit int) (list []string, more bool) {
	t.Helper()
	entries, more, err := l.Answer(Query{Filter: f, Limit: skip + limit})
	if err != nil {
		t.Fatal(err)
	}
	for _, e := range entries[min(skip, len(entries)):] {
		list = append(list, e.Action)
	}
	return list, more
}

var begin = time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)

func TestReadingMergesOldEntriesChangesAndRefusals(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	const released = `{"time":"2025-06-01T08:00:00Z","user":"admin","address":"127.0.0.1","action":"old","object":"Orders"}` + "\n\n" + `{"time":"2025-`
	if err := os.WriteFile(filepath.Join(dir, File), []byte(released), 0o600); err != nil {
		t.Fatal(err)
	}
	l := open(t, dir)
	for i, e := range []Entry{
		{Action: "a", User: "admin", Via: ViaRemoting}, {Action: "b", Refused: true, Error: "no", Via: ViaTLS}, {Action: "c", Error: "failed", Via: ViaConsole},
	} {
		e.Time = begin.Add(time.Duration(i) * time.Hour)
		l.Add(e)
	}
	for want, f := range map[string]Filter{
		"c b a old": {}, "old": {Text: "orders"}, "c old": {Via: ViaConsole}, "a old": {User: "admin"}, "c b": {Refused: true},
		"b a": {Since: begin, Until: begin.Add(2 * time.Hour)},
	} {
		if got, more := actions(t, l, f, 0, 10); strings.Join(got, " ") != want || more {
			t.Errorf("%+v: %q, want %s", f, got, want)
		}
	}
	if got, more := actions(t, l, Filter{}, 1, 2); !slices.Equal(got, []string{"b", "a"}) || !more {
		t.Errorf("second page: %q, more %v", got, more)
	}
}

func TestRefusalsAreBoundedAndDisplaceNoChanges(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	l := open(t, dir)
	l.changes.fileSize, l.refusals.fileSize = 4000, 4000
	l.Add(Entry{Time: begin, Action: "change"})
	for range 1000 {
		l.Add(Entry{Time: begin, Action: "one host", Address: "a", Refused: true, Error: "no"})
	}
	if got, _ := actions(t, l, Filter{Refused: true}, 0, 1000); len(got) != MaxPerMinute {
		t.Errorf("%d refusals of one host are stored", len(got))
	}
	for i := range 2000 {
		l.Add(Entry{Time: begin, Action: "many hosts", Address: fmt.Sprint(i), Object: strings.Repeat("x", 5000), Refused: true, Error: "no"})
	}
	if got, _ := actions(t, l, Filter{Text: "change"}, 0, 10); len(got) != 1 || len(l.counts) > maxSources+1 {
		t.Errorf("changes %q, %d sources", got, len(l.counts))
	}
	for i := range 2000 {
		l.Add(Entry{Time: begin.Add(time.Hour), Action: fmt.Sprint(i)})
	}
	if got, _ := actions(t, l, Filter{}, 0, 1); !slices.Equal(got, []string{"1999"}) {
		t.Errorf("newest entry %q", got)
	}
	files, _ := os.ReadDir(dir)
	for _, file := range files {
		if info, err := file.Info(); err != nil || info.Size() > 5000 || len(files) != 9+3 {
			t.Errorf("%d files, %s: %v, %v", len(files), file.Name(), info, err)
		}
	}
}

func TestLogContinuesAfterAnError(t *testing.T) {
	t.Parallel()
	dir := filepath.Join(t.TempDir(), "audit")
	if err := os.WriteFile(dir, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	l := open(t, dir)
	l.Add(Entry{Action: "lost"})
	if l.Flush(); os.Remove(dir) != nil {
		t.Fatal("the file is gone")
	}
	l.Add(Entry{Action: "stored"})
	if got, _ := actions(t, l, Filter{}, 0, 10); !slices.Equal(got, []string{"stored"}) {
		t.Errorf("entries %q", got)
	}
}

func TestDeletedFileIsBegunAgain(t *testing.T) {
	t.Parallel()
	dir := filepath.Join(t.TempDir(), "console")
	var logged strings.Builder
	l := New(dir, slog.New(slog.NewTextHandler(&logged, nil)))
	t.Cleanup(func() { _ = l.Close() })
	l.Add(Entry{Action: "before"})
	l.Flush()
	if err := os.RemoveAll(dir); err != nil {
		t.Fatal(err)
	}
	l.Add(Entry{Action: "after"})
	l.Flush()
	if got, _ := actions(t, l, Filter{}, 0, 10); !slices.Equal(got, []string{"after"}) {
		t.Errorf("the log has %q", got)
	}
	if strings.Count(logged.String(), "has removed the audit log") != 1 {
		t.Errorf("logged: %s", &logged)
	}
}

func TestQueryOfActions(t *testing.T) {
	t.Parallel()
	l := open(t, t.TempDir())
	for _, hour := range []time.Duration{5, 1, 6, 7} { // The clock was set back after the first entry.
		l.Add(Entry{Time: begin.Add(hour * time.Hour), Action: "wanted"})
		l.Add(Entry{Time: begin.Add(hour * time.Hour), Action: "other"})
	}
	for quick, want := range map[bool]int{false: 3, true: 2} {
		q := Query{Since: begin.Add(2 * time.Hour), Limit: 10, Actions: []string{"wanted"}, Quick: quick}
		if entries, more, err := l.Answer(q); len(entries) != want || more || err != nil {
			t.Errorf("quick %t: %d entries, want %d; more %t, %v", quick, len(entries), want, more, err)
		}
	}
}
