// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package console

import (
	"context"
	"math"
	"net/http"
	"time"

	"github.com/goddard-mq/goddard/internal/access/audit"
)

type auditEntry = audit.Entry

// record adds an entry of the console to the audit log, and writes it before the response is sent.
func (c *Console) record(e auditEntry) {
	if e.Via = audit.ViaConsole; e.Action == logIn {
		e.Repeats = audit.Freely
	}
	c.audit.Add(e)
	c.audit.Flush()
}

type auditQuery struct {
	audit.Filter
	Page int `json:"page" doc:"number of the page, from 1"`
}

type auditPage struct {
	Query   auditQuery   `json:"-"`
	Entries []auditEntry `json:"entries" doc:"the newest first"`
	More    bool         `json:"more" doc:"there are older entries on the next page"`
}

func readAudit(_ context.Context, c *call, in *auditQuery) (*auditPage, error) {
	in.Page = max(in.Page, 1)
	entries, more, err := c.audit.Newest(in.Filter, (in.Page-1)*pageSize, pageSize)
	return &auditPage{Query: *in, Entries: entries, More: more}, err
}

type auditExport struct {
	audit.Filter
	csvOptions
}

// exportAudit returns all entries that match, the newest first.
func exportAudit(_ context.Context, c *call, in *auditExport) (*download, error) {
	entries, _, err := c.audit.Newest(in.Filter, 0, math.MaxInt)
	if err != nil {
		return nil, err
	}
	return &download{"audit.csv", kindCSV + "; charset=utf-8", func(_ context.Context, w http.ResponseWriter) error {
		table := in.table(w)
		_ = table.Write([]string{"time", "user", "address", "action", "object", "details", "error"})
		for _, e := range entries {
			_ = table.Write(cells(e.Time.UTC().Format(time.RFC3339), e.User, e.Address, e.Action, e.Object, string(e.Details), e.Error))
		}
		table.Flush()
		return table.Error()
	}}, nil
}
