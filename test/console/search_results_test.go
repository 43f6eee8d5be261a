// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package console

import (
	"strings"
	"testing"
)

// TestOpenAndExportResults opens rows of both kinds of search, and exports the results, in each language.
func TestOpenAndExportResults(t *testing.T) {
	s := startServer(t, nil)
	if err := s.call("POST", "/topics", map[string]any{"name": "orders", "queues": 1}, nil); err != nil {
		t.Fatal(err)
	}
	for _, body := range []string{
		`{"short":"` + strings.Repeat("张三 ", 200) + `","id":9007199254740993,"note":"<b>end</b>"}`,
		"=long " + strings.Repeat("word ", 60_000) + "<b>last</b>",
	} {
		if err := s.call("POST", "/topics/orders/messages", map[string]any{"body": body, "keys": "k"}, nil); err != nil {
			t.Fatal(err)
		}
	}
	b := openBrowser(t, s)
	b.login()
	for _, export := range []string{"Export", "导出"} {
		for _, page := range []string{"/messages?key=k", "/messages/search?topic=orders&field=&since="} {
			b.open(page)
			b.press(".opener", "=long")
			b.find(".messages pre", "<b>last</b>")
			b.press(".opener", "=long")
			b.press(".opener", "short")
			b.find(".messages pre", `"id": 9007199254740993`)
			b.until(`document.querySelectorAll(".messages pre, .messages b").length === 1`)
		}
		b.accessible()
		b.screenshot("search-"+export, false)
		b.find("#scan a[data-export]:not([hidden])", export)
		b.until(`!!fetch(document.querySelector("[data-export]").href).then(r => r.text()).then(t => window.file = t)`)
		b.until(`window.file.includes("'=long") && window.file.includes("<b>last</b>") && window.file.includes("张三")`)
		b.follow("header [data-language]", "")
	}
}
