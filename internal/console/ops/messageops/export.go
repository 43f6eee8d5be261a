// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package messageops

import (
	"cmp"
	"context"
	"encoding/base64"
	"encoding/json"
	"errors"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/goddard-mq/goddard/internal/access/activity"
	"github.com/goddard-mq/goddard/internal/admin/messageadmin"
	"github.com/goddard-mq/goddard/internal/console/api"
	"github.com/goddard-mq/goddard/internal/wire/message"
)

// ExportOptions holds the parameters of all exports of messages.
type ExportOptions struct {
	Format string `json:"format" enum:"jsonl|csv" doc:"file format; jsonl has one JSON object per line; csv is for spreadsheets, and puts an apostrophe before each text that could be read as a formula; default: jsonl"`
	api.CSVOptions
}

// exported is a message in a file.
type exported struct {
	ID         string            `json:"id"`
	Topic      string            `json:"topic"`
	Place      string            `json:"place"`
	Stored     time.Time         `json:"stored"`
	Reason     string            `json:"reason"`
	Tag        string            `json:"tag"`
	Keys       string            `json:"keys"`
	Properties map[string]string `json:"properties"`
	Body       string            `json:"body,omitempty"`
	Base64     string            `json:"bodyBase64,omitempty" doc:"instead of body, if it is not text"`
	GBK        string            `json:"bodyGbk,omitempty" doc:"the body read as GBK, if it is not UTF-8 and may be GBK"`
}

// ExportOf returns a message for a file, and records that the user has exported it.
func ExportOf(c *api.Call, m *messageadmin.Stored) *exported {
	c.Did(activity.Export, string(m.Topic), 1)
	e := &exported{
		ID: m.ID(), Topic: m.Origin(), Place: m.Place().String(), Stored: m.StoredAt().UTC(), Reason: m.FailureReason(), Tag: m.Tag(),
		Keys: strings.Join(m.Keys(), " "), Properties: message.ParseProperties(m.Properties),
	}
	body, err := m.Content()
	if err != nil {
		body = m.Body
	}
	if IsText(body) {
		e.Body = string(body)
	} else {
		e.Base64, e.GBK = base64.StdEncoding.EncodeToString(body), string(FromGBK(body))
	}
	return e
}

// ExportColumns names the elements of exported.Row.
var ExportColumns = []string{
	"id", "topic", "place", "stored", "reason", "tag", "keys", "body", "bodyEncoding", "bodyGbk",
}

func (e *exported) Row() []string {
	body, encoding := e.Body, "utf-8"
	if e.Base64 != "" {
		body, encoding = e.Base64, "base64"
	}
	stored := e.Stored.Format(time.RFC3339)
	return []string{e.ID, e.Topic, e.Place, stored, e.Reason, e.Tag, e.Keys, body, encoding, e.GBK}
}

// ExportFunc writes one record: the object in JSON Lines, or the row in CSV.
type ExportFunc func(object any, row []string) error

// Download returns a file with the records that fill writes. The name has no extension.
func (o ExportOptions) Download(name string, columns []string, fill func(context.Context, ExportFunc) error) *api.Download {
	name = url.PathEscape(name) + "." + cmp.Or(o.Format, "jsonl")
	if o.Format != "csv" {
		return &api.Download{Name: name, Kind: api.KindJSONL, Content: func(ctx context.Context, w http.ResponseWriter) error {
			lines := json.NewEncoder(w)
			return fill(ctx, func(object any, _ []string) error { return lines.Encode(object) })
		}}
	}
	return &api.Download{Name: name, Kind: api.KindCSV + "; charset=utf-8", Content: func(ctx context.Context, w http.ResponseWriter) error {
		table := o.Table(w)
		if err := table.Write(columns); err != nil {
			return err
		}
		err := fill(ctx, func(_ any, row []string) error { return table.Write(api.Cells(row...)) })
		table.Flush()
		return errors.Join(err, table.Error())
	}}
}
