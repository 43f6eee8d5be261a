// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package api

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
func PageOf[T any](all []T, page int) ([]T, PageInfo) {
	info := PageInfo{Total: len(all), Pages: max((len(all)+PageSize-1)/PageSize, 1)}
	info.Page = min(max(page, 1), info.Pages)
	first := (info.Page - 1) * PageSize
	return all[first:min(first+PageSize, len(all))], info
}
