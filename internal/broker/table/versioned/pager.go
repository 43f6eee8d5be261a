// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package versioned

import (
	"maps"
	"slices"

	"github.com/goddard-mq/goddard/internal/vsync"
)

// Pager divides the names of an unsorted table into pages. It lists and sorts them for the first page of a copy, and keeps the list until a
// last page. So a copy has all names that existed at its beginning and still exist. Copies may overlap. The zero value is ready for use.
type Pager struct {
	mu    vsync.Mutex
	names []string
}

// Page calls add for the names that follow after, until add reports that the page is full. It returns the value of after for the next page,
// or "" if there is none. list returns all names in any order, and may repeat some.
func (p *Pager) Page(after string, list func() []string, add func(name string) (full bool)) (next string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if after == "" || p.names == nil {
		p.names = list()
		slices.Sort(p.names)
		p.names = slices.Compact(p.names)
	}
	i, found := slices.BinarySearch(p.names, after)
	if found {
		i++
	}
	for ; i < len(p.names); i++ {
		if add(p.names[i]) && i+1 < len(p.names) {
			return p.names[i]
		}
	}
	p.names = nil
	return ""
}

// PageOf is like Pager.Page for a map that is small enough to be sorted for each page.
func PageOf[V any](table map[string]V, after string, add func(name string, v V) (full bool)) (next string) {
	list := func() []string { return slices.Collect(maps.Keys(table)) }
	return new(Pager).Page(after, list, func(name string) bool { return add(name, table[name]) })
}
