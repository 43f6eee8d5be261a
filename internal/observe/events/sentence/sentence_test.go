// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package sentence

import (
	"regexp"
	"slices"
	"strings"
	"testing"
	"unicode"

	"github.com/goddard-mq/goddard/internal/observe/events"
)

func event(text string, pairs ...string) events.Event {
	e := events.Event{Text: text, Fields: map[string]string{}}
	for pair := range slices.Chunk(pairs, 2) {
		e.Fields[pair[0]] = pair[1]
	}
	return e
}

func TestSentences(t *testing.T) {
	t.Parallel()
	elected := event("master elected", "group", "a", "broker_id", "1", "addr", "mq1", "epoch", "2", "lossy", "false",
		"reason", "master 3 (mq3) has failed: its process has ended")
	for _, c := range []struct {
		event events.Event
		lang  Language
		want  string
	}{
		{event("in-sync set changed", "group", "a", "in_sync", "[1 2 3]", "joined", "[::1]:1"), English,
			"[::1]:1 joined the in-sync replicas. In a, the brokers with these ids are now in sync: 1, 2, 3."},
		{elected, Chinese, "Broker 1（mq1）当选为 a 的主节点，任期为 2。原因：主节点 3（mq3）发生故障：其进程已结束。"},
		{event("the cut-over of a group has a new phase", "group", "{phase}", "forced", "true"), English,
			"The cut-over of {phase} has a new phase. The cut-over was forced."},
		{event("no master can be elected in group a: x: y"), English, "No master can be elected in group a: x: y."},
		{event("this broker group is no longer fenced", "broker", "a"), Chinese, "a: 此 Broker 组已解除隔离。"},
		{event("of a later release", "n", "1"), Chinese, "of a later release n=1"},
		{event("master elected", "group", "a"), English, "master elected group=a"},
	} {
		if got := Of(c.event, c.lang); got != c.want {
			t.Errorf("got %q, want %q", got, c.want)
		}
	}
	for text, want := range map[string]bool{"epoch=2": true, "was elected": true, "当选": true, "mq2": false} {
		if Selects(events.Filter{Text: text}, elected) != want {
			t.Errorf("the search for %q does not return %t", text, want)
		}
	}
}

// fieldsOf returns the sorted names of the fields in a template.
func fieldsOf(template string) (names []string) {
	for _, match := range regexp.MustCompile(`\{(\w+)`).FindAllStringSubmatch(template, -1) {
		names = append(names, match[1])
	}
	slices.Sort(names)
	return slices.Compact(names)
}

func TestEntriesHaveBothLanguages(t *testing.T) {
	t.Parallel()
	isHan := func(r rune) bool { return unicode.Is(unicode.Han, r) }
	for _, e := range slices.Concat(eventCatalog(), phraseCatalog()) {
		if !strings.ContainsFunc(e.chinese, isHan) || strings.Contains(e.chinese, "\n") {
			t.Errorf("%s: want one English line and one Chinese line", e.pattern)
		}
		if !slices.Equal(fieldsOf(e.english), fieldsOf(e.chinese)) {
			t.Errorf("%s: the languages show different fields", e.pattern)
		}
	}
}
