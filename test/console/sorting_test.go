// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package console

import (
	"fmt"
	"testing"
)

func TestSorting(t *testing.T) {
	s := startServer(t, nil)
	for i := range 52 { // A page has 50 rows.
		if err := s.call("POST", "/topics", map[string]any{"name": fmt.Sprintf("t%02d", i), "queues": 1 + i/51}, nil); err != nil {
			t.Fatal(err)
		}
	}
	b := openBrowser(t, s)
	b.login()
	expect := func(heading, direction, firstRow string) {
		t.Helper()
		b.find("th[aria-sort="+direction+"]", heading)
		b.until(`document.querySelectorAll("[aria-sort]").length === 1`)
		b.find("#list tbody tr:first-child", firstRow)
	}
	b.open("/topics?page=2")
	expect("Topic", "ascending", "t50")
	b.follow("th a", "Queues")
	expect("Queues", "descending", "t51")
	b.until(`location.search === "?order=desc&sort=queues"`)
	b.accessible()
	b.screenshot("sorted", false)
	b.follow("th a", "Queues")
	expect("Queues", "ascending", "t00")
	b.follow(".pager a", "Next")
	expect("Queues", "ascending", "t50")
	b.follow("th a", "Topic")
	b.follow("th a", "Topic")
	b.do(enter(".filters [name=q]", "t1"))
	b.follow(".filters button", "Search")
	expect("Topic", "descending", "t19")

	b.open("/topics/t51")
	b.follow("#queues th a", "Queue")
	b.follow("#queues th a", "Queue")
	b.find("#queues tbody tr:first-child td:nth-child(2)", "1")

	b.open("/topics?sort=colour")
	b.find("#fault", "want one of name, rate")
	b.until(`[...document.querySelectorAll("#menu [role=group] > p")].map(e => e.innerText).join() === "Applications,Data,Cluster,Security"`)
}
