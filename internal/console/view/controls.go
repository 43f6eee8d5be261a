// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package view

// This file has the data of the controls that keep their state in the address of a page: the order of a list, and the
// period of the charts.

import (
	"strings"
	"time"

	"github.com/goddard-mq/goddard/internal/console/api"
	"github.com/goddard-mq/goddard/internal/console/display"
)

// column is the data of the template "th".
type column struct {
	Text, Class string
	Link        string // sorts the list by the column; "" if this page cannot do that
	Sorted      string // the value of aria-sort, or ""
}

// Column returns the heading of a column. key is its key in api.Sort.
func (v pageData) Column(key, class, text string) column {
	col := column{Text: text, Class: class}
	heading, sortable := v.headings[key]
	if !sortable {
		return col
	}
	col.Link = display.WithQuery(v.URL, "sort", key, "order", heading.Next, "page", "")
	if list, _, several := strings.Cut(key, "."); several {
		col.Link += "#" + list
	}
	switch heading.Sorted {
	case api.Ascending:
		col.Sorted = "ascending"
	case api.Descending:
		col.Sorted = "descending"
	}
	return col
}

// Parameter returns a parameter of the page's address.
func (v pageData) Parameter(name string) string { return v.URL.Query().Get(name) }

// Parameters returns the values of a parameter that can be repeated, or one empty value.
func (v pageData) Parameters(name string) []string {
	if values := v.URL.Query()[name]; len(values) > 0 {
		return values
	}
	return []string{""}
}

// TimeParameter returns a parameter for an input element. An exact time is shown in the time zone of the browser, and
// any other text, such as 30m, as it was typed.
func (v pageData) TimeParameter(name string) string {
	text := v.Parameter(name)
	if t, err := time.Parse(time.RFC3339, text); err == nil {
		return t.In(v.printer.Zone).Format(time.DateTime + ".999")
	}
	return text
}
