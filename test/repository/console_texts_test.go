// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package repository_test

import (
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/goddard-mq/goddard/internal/config"
	"github.com/goddard-mq/goddard/internal/console/api"
	"github.com/goddard-mq/goddard/internal/console/apierror"
	"github.com/goddard-mq/goddard/internal/console/display"
	"github.com/goddard-mq/goddard/internal/console/ops"
	"github.com/goddard-mq/goddard/internal/console/ops/messageops"
	"github.com/goddard-mq/goddard/internal/console/ops/topicops"
	"github.com/goddard-mq/goddard/internal/console/resend"
	"github.com/goddard-mq/goddard/internal/console/server"
	"github.com/goddard-mq/goddard/internal/console/view"
	"github.com/goddard-mq/goddard/internal/console/web"
	"github.com/goddard-mq/goddard/internal/observe/events"
)

var (
	templateText = regexp.MustCompile(`\(?\bt ("(?:[^"\\]|\\.)*")`)
	codeText     = regexp.MustCompile(`(?:\b[Ss]ay|c\.Deleted|p(?:rinter)?\.T|NewChart|\bInvalid|\bMissing|\bRefused\(http\.[A-Za-z]+,|add\(api\.Level[A-Za-z]*,)\(?\s*("(?:[^"\\]|\\.)*")`)
	verb         = regexp.MustCompile(`%[a-z%]`)
)

// shownTexts returns all English texts of the pages.
func shownTexts(t *testing.T) []string {
	t.Helper()
	var texts []string
	add := func(data []byte, pattern *regexp.Regexp) {
		for _, m := range pattern.FindAllSubmatch(data, -1) {
			text, err := strconv.Unquote(string(m[1]))
			if err != nil {
				t.Fatalf("%s: %v", m[1], err)
			}
			texts = append(texts, text)
		}
	}
	pages, err := fs.Glob(web.Files, "*.html")
	if err != nil {
		t.Fatal(err)
	}
	for _, name := range pages {
		data, _ := web.Files.ReadFile(name)
		add(data, templateText)
	}
	var files []string
	err = filepath.WalkDir("../../internal/console", func(name string, _ fs.DirEntry, err error) error {
		if filepath.Ext(name) == ".go" {
			files = append(files, name)
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	rules, err := filepath.Glob("../../internal/admin/safety/*.go")
	if err != nil {
		t.Fatal(err)
	}
	plans, err := filepath.Glob("../../internal/admin/change/*.go")
	if err != nil {
		t.Fatal(err)
	}
	stories, err := filepath.Glob("../../internal/admin/messagestory/*.go")
	if err != nil {
		t.Fatal(err)
	}
	verdicts, err := filepath.Glob("../../internal/admin/findings/*.go")
	if err != nil {
		t.Fatal(err)
	}
	files = slices.Concat(files, plans, stories, verdicts)
	files = append(files, "../../internal/admin/replay/replay.go", "../../internal/admin/replay/refusal.go")
	files = append(files, "../../internal/broker/upkeep/lossguard/order.go", "../../internal/broker/view/faults/checks.go")
	files = append(files, "../../internal/admin/messagesearch/report.go", "../../internal/admin/messagesearch/hints.go")
	files = append(files, "../../internal/admin/diagnosis/activity.go")
	for _, name := range slices.Concat(files, rules, []string{"../../internal/admin/clusteradmin/outage.go", "../../internal/admin/clusteradmin/impairment.go"}) {
		if !strings.HasSuffix(name, "_test.go") {
			data, err := os.ReadFile(name)
			if err != nil {
				t.Fatal(err)
			}
			add(data, codeText)
		}
	}
	for _, text := range view.Labels {
		texts = append(texts, text)
	}
	for _, text := range messageops.SystemProperties {
		texts = append(texts, text)
	}
	for _, o := range ops.Operations() {
		texts = append(texts, o.Action)
	}
	for _, kind := range events.Kinds {
		texts = append(texts, string(kind))
	}
	texts = append(texts, "info", "warning", "error") // These are the levels of events.
	// These are the usual actions that brokers write to the audit log.
	texts = append(texts, "reset offset", "clone offset", "delete offsets", "update broker config", "unset broker config", "reload settings",
		"update topic", "delete topic", "delete topics", "purge topic", "update group", "delete group", "delete groups",
		"apply definitions", "check definitions", "change user", "change quota", "read secret keys")
	for _, text := range topicops.Accesses {
		texts = append(texts, text)
	}
	for _, err := range slices.Concat(apierror.Absences, apierror.BadTimes) {
		texts = append(texts, err.Error())
	}
	texts = append(texts, string(config.Immediately), string(config.AfterRestart), string(config.AtStartOnly))
	texts = append(texts, view.BeyondLimit, api.LogIn, api.LogOut, "viewer", "operator", "admin", "In", "Out", "Refused", "Median", "99 %", "no response", "stopped",
		"The name or the password is wrong.", "Too many wrong passwords. Wait a moment, then try again.")
	texts = append(texts, server.UnknownSession, server.LockedOut, server.UnsavedLogout, resend.SilentJob)
	slices.Sort(texts)
	return slices.Compact(texts)
}

func TestAllTextsAreTranslated(t *testing.T) {
	t.Parallel()
	texts := shownTexts(t)
	if len(texts) < 200 {
		t.Fatalf("only %d texts were found", len(texts))
	}
	for _, text := range texts {
		translated := display.Chinese()[text]
		if translated == "" {
			t.Errorf("web/zh.txt has no translation of:\n%s", text)
			continue
		}
		want, got := verb.FindAllString(text, -1), verb.FindAllString(translated, -1)
		if !slices.Equal(want, got) {
			t.Errorf("the translation of %q has the verbs %q, want %q", text, got, want)
		}
	}
	for text := range display.Chinese() {
		if !slices.Contains(texts, text) {
			t.Errorf("web/zh.txt translates a text that is not shown: %s", text)
		}
	}
}
