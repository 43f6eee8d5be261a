// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package api

import (
	"errors"

	"github.com/goddard-mq/goddard/internal/admin"
)

// PageSize is the number of rows of a page of a long list.
const PageSize = 50

// Paging selects a page of a list.
type Paging struct {
	Page int `json:"page" doc:"number of the page to return, starting at 1; a page has 50 entries; default: 1"`
}

// PageInfo describes a page of a list.
type PageInfo struct {
	Page  int `json:"page" doc:"number of this page, starting at 1"`
	Pages int `json:"pages" doc:"number of pages, at least 1"`
	Total int `json:"total" doc:"number of entries on all pages"`
}

// PageOf returns a page of a list.
func PageOf[T any](all []T, page int) ([]T, PageInfo) { return PageOfSize(all, page, PageSize) }

// PageOfSize is PageOf for pages with another number of rows.
func PageOfSize[T any](all []T, page, size int) ([]T, PageInfo) {
	info := PageInfo{Total: len(all), Pages: max((len(all)+size-1)/size, 1)}
	info.Page = min(max(page, 1), info.Pages)
	first := (info.Page - 1) * size
	return all[first:min(first+size, len(all))], info
}

// WarnCut adds the warning that a list was read only in part. text says which part, and sortKey is the parameter "sort".
// A page with a warning never says that nothing matches.
func (c *Call) WarnCut(text, sortKey string) {
	if sortKey != "" {
		text += " " + c.Say("The order covers only these.")
	}
	c.Warnings = append(c.Warnings, text)
}

// WarnMissingEntries adds the warning that a list lacks the entries of the servers that err names.
func (c *Call) WarnMissingEntries(err error) {
	if p, ok := errors.AsType[*admin.PartialError](err); ok {
		err = &admin.PartialError{Op: p.Op, Failed: p.Failed, Errs: p.Errs} // The servers that have answered are of no interest.
	}
	c.Warnings = append(c.Warnings, c.Say("Entries of some servers are missing: %v", err))
}
