// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package accessops

import (
	"context"
	"fmt"
	"math"
	"net/http"
	"slices"
	"strings"
	"time"
	"unicode"

	"github.com/goddard-mq/goddard/internal/access/audit"
	"github.com/goddard-mq/goddard/internal/admin/accessadmin"
	"github.com/goddard-mq/goddard/internal/console/api"
	"github.com/goddard-mq/goddard/internal/console/apierror"
	"github.com/goddard-mq/goddard/internal/console/display"
)

// auditSelection selects entries and servers.
type auditSelection struct {
	audit.Filter
	Servers string `json:"servers" enum:"this|all" doc:"whether to read the audit log of this server or of all servers; with all, only the newest 10,000 matching entries can be read; default: this"`
}

const allServers = "all"

type auditQuery struct {
	auditSelection
	Page int `json:"page" doc:"number of the page to return, starting at 1; a page has 50 entries; default: 1"`
}

type AuditRow struct {
	audit.Entry
	Server string `json:"server,omitempty" doc:"address of the server that recorded the entry; absent if the entry was read from this console's own log"`
}

type AuditPage struct {
	Query   auditQuery `json:"-"`
	Entries []AuditRow `json:"entries" doc:"matching entries of the audit log, the newest first"`
	More    bool       `json:"more" doc:"true if the next page has older entries"`
}

func ReadAudit(ctx context.Context, c *api.Call, in *auditQuery) (page *AuditPage, err error) {
	if in.Page = max(in.Page, 1); in.Servers == "" && c.ForPage {
		in.Servers = allServers
	}
	page = &AuditPage{Query: *in}
	switch skip := (in.Page - 1) * api.PageSize; {
	case in.Servers != allServers:
		page.Entries, page.More, err = ownAudit(c, in.Filter, skip, api.PageSize)
	case in.Page > audit.MaxLimit/api.PageSize:
		err = errLongAudit
	default:
		page.Entries, page.More, err = clusterAudit(ctx, c, in.Filter, skip+api.PageSize)
		page.Entries = page.Entries[min(skip, len(page.Entries)):]
	}
	if page.Entries == nil {
		page.Entries = []AuditRow{}
	}
	return page, err
}

var errLongAudit = apierror.Invalid("at most %d entries of all servers can be read at once: choose a shorter time", audit.MaxLimit)

// queryOf returns the query for a filter. The log has the English names of actions, so a Chinese text selects the actions
// that the page shows with that text.
func queryOf(c *api.Call, f audit.Filter, limit int) audit.Query {
	q := audit.Query{Filter: f, Limit: limit}
	if c.Lang == "zh" && strings.ContainsFunc(f.Text, func(r rune) bool { return unicode.Is(unicode.Han, r) }) {
		if q.Actions = display.Originals(f.Text); len(q.Actions) > 0 {
			q.Text = ""
		}
	}
	return q
}

// ownAudit returns entries of this process.
func ownAudit(c *api.Call, f audit.Filter, skip, limit int) (rows []AuditRow, more bool, err error) {
	entries, more, err := c.Audit.Answer(queryOf(c, f, skip+limit))
	for _, e := range entries[min(skip, len(entries)):] {
		rows = append(rows, AuditRow{Entry: e})
	}
	return rows, more, err
}

// clusterAudit returns the newest entries of all servers and of this console, which may run alone. A warning names servers that do not answer.
func clusterAudit(ctx context.Context, c *api.Call, f audit.Filter, limit int) (rows []AuditRow, more bool, err error) {
	if rows, more, err = ownAudit(c, f, 0, limit); err != nil {
		return nil, false, err
	}
	entries, older, err := accessadmin.AuditLog(ctx, c.Admin, c.Target, queryOf(c, f, limit))
	if err != nil {
		c.WarnMissingEntries(err)
	}
	identity := func(e *audit.Entry) string { return fmt.Sprintln(e.Time.UnixNano(), e.User, e.Via, e.Action, e.Object) }
	received := map[string]bool{}
	for i := range entries {
		received[identity(&entries[i].Entry)] = true
	}
	rows = slices.DeleteFunc(rows, func(own AuditRow) bool { return received[identity(&own.Entry)] })
	for _, e := range entries {
		rows = append(rows, AuditRow(e))
	}
	slices.SortStableFunc(rows, func(a, b AuditRow) int { return b.Time.Compare(a.Time) })
	return rows[:min(len(rows), limit)], more || older || len(rows) > limit, nil
}

// wholeAudit returns all selected entries, or an error: a file cannot show that some are missing.
func wholeAudit(ctx context.Context, c *api.Call, in auditSelection) ([]AuditRow, error) {
	if in.Servers != allServers {
		rows, _, err := ownAudit(c, in.Filter, 0, math.MaxInt)
		return rows, err
	}
	rows, more, err := clusterAudit(ctx, c, in.Filter, audit.MaxLimit)
	switch {
	case more:
		return nil, errLongAudit
	case len(c.Warnings) > 0:
		return nil, apierror.Refused(http.StatusBadGateway, "%v", strings.Join(c.Warnings, "; "))
	}
	return rows, err
}

type auditExport struct {
	auditSelection
	api.CSVOptions
}

// ExportAudit returns all entries that match, the newest first. With all servers, the file has a further column.
func ExportAudit(ctx context.Context, c *api.Call, in *auditExport) (*api.Download, error) {
	head := []string{"time", "user", "address", "action", "object", "details", "error"}
	if in.Servers == allServers {
		head = append(head, "server")
	}
	entries, err := wholeAudit(ctx, c, in.auditSelection)
	if err != nil {
		return nil, err
	}
	return &api.Download{Name: "audit.csv", Kind: api.KindCSV + "; charset=utf-8", Content: func(_ context.Context, w http.ResponseWriter) error {
		table := in.Table(w)
		_ = table.Write(head)
		for _, e := range entries {
			_ = table.Write(api.Cells(e.Time.UTC().Format(time.RFC3339), e.User, e.Address, e.Action, e.Object, string(e.Details), e.Error, e.Server)[:len(head)])
		}
		table.Flush()
		return table.Error()
	}}, nil
}
