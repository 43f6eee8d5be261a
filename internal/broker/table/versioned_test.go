// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package table_test

import (
	"strings"
	"testing"

	"github.com/goddard-mq/goddard/internal/broker/table/versioned"
)

func TestPagerListsOnceForACopy(t *testing.T) {
	t.Parallel()
	var p versioned.Pager
	for _, step := range []struct {
		what, table, after, page, next string
		lists                          bool
	}{
		{"first page", "ebdbfg", "", "bd", "d", true},
		{"second page", "ebdbfg", "d", "ef", "f", false},
		{"another copy sees a new name", "ebdfga", "", "ab", "b", true},
		{"the first copy ends", "ebdfga", "f", "g", "", false},
		{"the other copy continues behind a removed name", "edfga", "b", "de", "e", true},
		{"a full last page", "edfga", "e", "fg", "", false},
	} {
		page, listed := "", false
		next := p.Page(step.after, func() []string { listed = true; return strings.Split(step.table, "") },
			func(name string) bool { page += name; return len(page) == 2 })
		if page != step.page || next != step.next || listed != step.lists {
			t.Errorf("%s: page %q, next %q, listed %v", step.what, page, next, listed)
		}
	}
}
