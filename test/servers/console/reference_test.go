// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package console_test

import (
	"regexp"
	"strings"
	"testing"
)

// The manual lists only the operations, so this page must have their parameters and responses.
func TestReferenceShowsTheDetailsOfTheAPI(t *testing.T) {
	t.Parallel()
	page := start(t).page("/reference")
	for _, want := range []string{
		"<code>topic</code> string · path</th>",
		"<code>queues</code> integer · body · optional</th>",
		"<code>error</code> string</th>",
		"Response: text/event-stream",
		`<a href="#object-operationRow">array of operationRow</a>`,
	} {
		if !strings.Contains(page, want) {
			t.Errorf("the page lacks %s", want)
		}
	}
	if strings.Contains(page, "Response: </p>") {
		t.Error("an operation has no response")
	}
	for _, link := range regexp.MustCompile(`href="#(object-[^"]+)"`).FindAllStringSubmatch(page, -1) {
		if !strings.Contains(page, `id="`+link[1]+`"`) {
			t.Errorf("the link to %s leads nowhere", link[1])
		}
	}
}
