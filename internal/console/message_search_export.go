// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package console

import (
	"context"
	"maps"
	"net/http"
	"net/url"
	"reflect"
	"slices"

	"github.com/goddard-mq/goddard/internal/admin/messageadmin"
	"github.com/goddard-mq/goddard/internal/admin/messagesearch"
)

// maxExports limits the exports of search results that run at once. They do not count among maxSearches, because a
// slow download must not hold up the pages.
const maxExports = 2

type scanExportQuery struct {
	scanConditions
	exportOptions
}

// ExportURL returns the address that exports the results of the search on this page.
func (v view) ExportURL() *url.URL {
	query := v.URL.Query()
	known := queryNames(reflect.TypeFor[scanConditions]())
	maps.DeleteFunc(query, func(name string, _ []string) bool { return !slices.Contains(known, name) })
	return &url.URL{Path: apiPath + "/messages/export", RawQuery: query.Encode()}
}

// exportMatches writes all matches of a search, and then a record for each part that could not be searched.
// Without a match, it also writes a record for each hint.
func exportMatches(ctx context.Context, c *call, in *scanExportQuery) (*download, error) {
	select {
	case c.exports <- struct{}{}:
		context.AfterFunc(ctx, func() { <-c.exports })
	default:
		return nil, refused(http.StatusTooManyRequests, "too many searches at the moment: try again later")
	}
	// A short search finds mistakes while the response can still have an error status. It also reserves the memory.
	trial := &scanQuery{scanConditions: in.scanConditions, Limit: 1}
	if _, err := scanMessages(ctx, c, trial); err != nil {
		return nil, err
	}
	c.reads.kept = c.reads.turn
	query := trial.query()
	query.Max = 0
	query.Duration = 0
	search, err := messagesearch.New(query)
	if err != nil {
		return nil, err
	}
	columns := append(slices.Clone(exportColumns), "notSearched", "hint")
	return in.download("messages-"+in.Topic, columns, func(ctx context.Context, put exportFunc) error {
		err := search.Run(ctx, c.admin, c.target, func(m *messageadmin.Stored) error {
			e := exportOf(m)
			return put(e, append(e.row(), "", ""))
		})
		if err != nil {
			return err
		}
		for _, gap := range search.Report().Gaps {
			text := gap.Text(c.say)
			row := append(make([]string, len(exportColumns)), text, "")
			if err := put(map[string]string{"notSearched": text}, row); err != nil {
				return err
			}
		}
		if search.Report().Matches > 0 {
			return nil
		}
		for _, text := range search.Hints(c.say) {
			row := append(make([]string, len(exportColumns)), "", text)
			if err := put(map[string]string{"hint": text}, row); err != nil {
				return err
			}
		}
		return nil
	}), nil
}
