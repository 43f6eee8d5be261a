// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package console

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
)

var (
	templateText = regexp.MustCompile(`\(?\bt ("(?:[^"\\]|\\.)*")`)
	codeText     = regexp.MustCompile(`(?:\bsay|c\.deleted|p\.t|newChart|\binvalid|\bmissing|\brefused\(http\.[A-Za-z]+,|add\(level[A-Za-z]*,)\(?\s*("(?:[^"\\]|\\.)*")`)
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
	pages, err := fs.Glob(web, "web/*.html")
	if err != nil {
		t.Fatal(err)
	}
	for _, name := range pages {
		data, _ := web.ReadFile(name)
		add(data, templateText)
	}
	files, err := fs.Glob(os.DirFS("."), "*.go")
	if err != nil {
		t.Fatal(err)
	}
	rules, err := filepath.Glob("../admin/safety/*.go")
	if err != nil {
		t.Fatal(err)
	}
	files = append(files, "../admin/messagesearch/report.go", "../admin/messagesearch/hints.go")
	for _, name := range slices.Concat(files, rules, []string{"../admin/clusteradmin/outage.go", "../admin/clusteradmin/impairment.go"}) {
		if !strings.HasSuffix(name, "_test.go") {
			data, err := os.ReadFile(name)
			if err != nil {
				t.Fatal(err)
			}
			add(data, codeText)
		}
	}
	for _, text := range labels {
		texts = append(texts, text)
	}
	for _, text := range systemProperties {
		texts = append(texts, text)
	}
	for _, o := range operations() {
		if o.changes() {
			texts = append(texts, o.action)
		}
	}
	for _, text := range accesses {
		texts = append(texts, text)
	}
	for _, err := range absences {
		texts = append(texts, err.Error())
	}
	texts = append(texts, string(config.Immediately), string(config.AfterRestart), string(config.AtStartOnly))
	texts = append(texts, beyondLimit, logIn, logOut, "viewer", "operator", "admin", "In", "Out", "Refused", "Median", "99 %", "no response", "stopped",
		"The name or the password is wrong.", "Too many wrong passwords. Wait a moment, then try again.")
	texts = append(texts, unknownSession, unsavedLogout, silentJob)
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
		translated := chinese()[text]
		if translated == "" {
			t.Errorf("web/zh.txt has no translation of:\n%s", text)
			continue
		}
		want, got := verb.FindAllString(text, -1), verb.FindAllString(translated, -1)
		if !slices.Equal(want, got) {
			t.Errorf("the translation of %q has the verbs %q, want %q", text, got, want)
		}
	}
	for text := range chinese() {
		if !slices.Contains(texts, text) {
			t.Errorf("web/zh.txt translates a text that is not shown: %s", text)
		}
	}
}
