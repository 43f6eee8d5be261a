// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package console

import (
	"context"
	"fmt"
	"math"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/goddard-mq/goddard/internal/access/audit"
	"github.com/goddard-mq/goddard/internal/admin/accessadmin"
)

type auditEntry = audit.Entry

// record adds an entry of the console to the audit log, and writes it before the response is sent.
func (c *Console) record(e auditEntry) {
	if e.Via = audit.ViaConsole; e.Action == logIn || e.Action == logOut {
		e.Repeats = audit.Freely
	}
	c.audit.Add(e)
	c.audit.Flush()
}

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

type auditRow struct {
	audit.Entry
	Server string `json:"server,omitempty" doc:"address of the server that recorded the entry; absent if the entry was read from this console's own log"`
}

type auditPage struct {
	Query   auditQuery `json:"-"`
	Entries []auditRow `json:"entries" doc:"matching entries of the audit log, the newest first"`
	More    bool       `json:"more" doc:"true if the next page has older entries"`
}

func readAudit(ctx context.Context, c *call, in *auditQuery) (page *auditPage, err error) {
	if in.Page = max(in.Page, 1); in.Servers == "" && c.forPage {
		in.Servers = allServers
	}
	page = &auditPage{Query: *in}
	switch skip := (in.Page - 1) * pageSize; {
	case in.Servers != allServers:
		page.Entries, page.More, err = c.ownAudit(in.Filter, skip, pageSize)
	case in.Page > audit.MaxLimit/pageSize:
		err = errLongAudit
	default:
		page.Entries, page.More, err = c.clusterAudit(ctx, in.Filter, skip+pageSize)
		page.Entries = page.Entries[min(skip, len(page.Entries)):]
	}
	if page.Entries == nil {
		page.Entries = []auditRow{}
	}
	return page, err
}

var errLongAudit = invalid("at most %d entries of all servers can be read at once: choose a shorter time", audit.MaxLimit)

// ownAudit returns entries of this process.
func (c *call) ownAudit(f audit.Filter, skip, limit int) (rows []auditRow, more bool, err error) {
	entries, more, err := c.audit.Newest(f, skip, limit)
	for _, e := range entries {
		rows = append(rows, auditRow{Entry: e})
	}
	return rows, more, err
}

// clusterAudit returns the newest entries of all servers and of this console, which may run alone. A warning names servers that do not answer.
func (c *call) clusterAudit(ctx context.Context, f audit.Filter, limit int) (rows []auditRow, more bool, err error) {
	if rows, more, err = c.ownAudit(f, 0, limit); err != nil {
		return nil, false, err
	}
	entries, older, err := accessadmin.AuditLog(ctx, c.admin, c.target, audit.Query{Filter: f, Limit: limit})
	if err != nil {
		c.warnings = append(c.warnings, c.say("Entries of some servers are missing: %v", err))
	}
	identity := func(e *audit.Entry) string { return fmt.Sprintln(e.Time.UnixNano(), e.User, e.Via, e.Action, e.Object) }
	received := map[string]bool{}
	for i := range entries {
		received[identity(&entries[i].Entry)] = true
	}
	rows = slices.DeleteFunc(rows, func(own auditRow) bool { return received[identity(&own.Entry)] })
	for _, e := range entries {
		rows = append(rows, auditRow(e))
	}
	slices.SortStableFunc(rows, func(a, b auditRow) int { return b.Time.Compare(a.Time) })
	return rows[:min(len(rows), limit)], more || older || len(rows) > limit, nil
}

// wholeAudit returns all selected entries, or an error: a file cannot show that some are missing.
func (c *call) wholeAudit(ctx context.Context, in auditSelection) ([]auditRow, error) {
	if in.Servers != allServers {
		rows, _, err := c.ownAudit(in.Filter, 0, math.MaxInt)
		return rows, err
	}
	rows, more, err := c.clusterAudit(ctx, in.Filter, audit.MaxLimit)
	switch {
	case more:
		return nil, errLongAudit
	case len(c.warnings) > 0:
		return nil, refused(http.StatusBadGateway, "%v", strings.Join(c.warnings, "; "))
	}
	return rows, err
}

type auditExport struct {
	auditSelection
	csvOptions
}

// exportAudit returns all entries that match, the newest first. With all servers, the file has a further column.
func exportAudit(ctx context.Context, c *call, in *auditExport) (*download, error) {
	head := []string{"time", "user", "address", "action", "object", "details", "error"}
	if in.Servers == allServers {
		head = append(head, "server")
	}
	entries, err := c.wholeAudit(ctx, in.auditSelection)
	if err != nil {
		return nil, err
	}
	return &download{"audit.csv", kindCSV + "; charset=utf-8", func(_ context.Context, w http.ResponseWriter) error {
		table := in.table(w)
		_ = table.Write(head)
		for _, e := range entries {
			_ = table.Write(cells(e.Time.UTC().Format(time.RFC3339), e.User, e.Address, e.Action, e.Object, string(e.Details), e.Error, e.Server)[:len(head)])
		}
		table.Flush()
		return table.Error()
	}}, nil
}
