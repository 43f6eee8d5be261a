// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package messageops

import (
	"context"
	"net/http"
	"slices"

	"github.com/goddard-mq/goddard/internal/admin/messageadmin"
	"github.com/goddard-mq/goddard/internal/admin/messagesearch"
	"github.com/goddard-mq/goddard/internal/console/api"
	"github.com/goddard-mq/goddard/internal/console/apierror"
)

// MaxExports limits the exports of search results that run at once. They do not count among MaxSearches, because a
// slow download must not hold up the pages.
const MaxExports = 2

// beginExport counts an export until ctx ends, or refuses it.
func beginExport(ctx context.Context, c *api.Call) error {
	select {
	case c.Exports <- struct{}{}:
		context.AfterFunc(ctx, func() { <-c.Exports })
		return nil
	default:
		return apierror.Refused(http.StatusTooManyRequests, "too many searches at the moment: try again later")
	}
}

type scanExportQuery struct {
	ScanConditions
	ExportOptions
}

// ExportMatches writes all matches of a search, and then a record for each part that could not be searched.
// Without a match, it also writes a record for each hint.
func ExportMatches(ctx context.Context, c *api.Call, in *scanExportQuery) (*api.Download, error) {
	if err := beginExport(ctx, c); err != nil {
		return nil, err
	}
	// A short search finds mistakes while the response can still have an error status. It also reserves the memory.
	trial := &scanQuery{ScanConditions: in.ScanConditions, Limit: 1}
	if _, err := ScanMessages(ctx, c, trial); err != nil {
		return nil, err
	}
	c.Reads.Kept = c.Reads.Turn
	query := trial.query()
	query.Max = 0
	query.Duration = 0
	search, err := messagesearch.New(query)
	if err != nil {
		return nil, err
	}
	columns := append(slices.Clone(ExportColumns), "notSearched", "hint")
	return in.Download("messages-"+in.Topic, columns, func(ctx context.Context, put ExportFunc) error {
		err := search.Run(ctx, c.Admin, c.Target, func(m *messageadmin.Stored) error {
			e := ExportOf(c, m)
			return put(e, append(e.Row(), "", ""))
		})
		if err != nil {
			return err
		}
		for _, gap := range search.Report().Gaps {
			text := gap.Text(c.Say)
			row := append(make([]string, len(ExportColumns)), text, "")
			if err := put(map[string]string{"notSearched": text}, row); err != nil {
				return err
			}
		}
		if search.Report().Matches > 0 {
			return nil
		}
		for _, text := range search.Hints(c.Say) {
			row := append(make([]string, len(ExportColumns)), "", text)
			if err := put(map[string]string{"hint": text}, row); err != nil {
				return err
			}
		}
		return nil
	}), nil
}
