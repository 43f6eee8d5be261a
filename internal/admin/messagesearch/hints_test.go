// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package messagesearch

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/admin/messageadmin"
	"github.com/goddard-mq/goddard/internal/testcluster"
	"github.com/goddard-mq/goddard/internal/testcluster/virtual"
	"github.com/goddard-mq/goddard/internal/wire/match"
)

func byFields(fields ...string) Query {
	return Query{Topic: "T", Conditions: match.Conditions{Fields: fields}}
}

// hintsInParts runs a search with one step in each part, and returns the hints of all parts.
func (r *rig) hintsInParts(q Query) string {
	q.Topic = "T"
	var all []string
	for more := true; more; more = q.Cursor != "" {
		s, err := New(q)
		r.must(err)
		s.found = func(*messageadmin.Stored) error { return nil }
		s.scans, err = s.plan(r.t.Context(), r.conn, admin.Target{})
		r.must(err)
		if c := s.scans[0]; len(c.spans) > 0 {
			c.advance(r.t.Context())
		}
		all = append(all, s.Hints(fmt.Sprintf)...)
		q.Cursor = s.Report().Cursor
	}
	return strings.Join(all, "\n")
}

func TestHints(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		r := start(t, testcluster.Config{}, nil)
		r.send(0, 0, `{"name":"c5","order":{"id":1},"items":[]}`)
		r.send(0, 1, "text")
		for _, row := range []struct {
			query Query
			want  string
		}{
			{byFields("name=c5"), ""},
			{byFields("name=c6", "order.id=1", "items=1"), ""},
			{byFields("name=c6", "id=1"), `has the path "id"`},
			{byFields("name=C5"), "only in case"},
			{byFields(`order.id="1"`), "or quotes"},
			{byFields("order=1"), "leads to an object"},
			{byFields("name='c5'"), "without them"},
			{byFields(`name=\u00635`), "in double quotes"},
			{byFields(`name="\u00635"`), ""},
			{byFields("name=c*"), "no wildcards"},
			{byFields("name=c5 AND order.id=1"), "as one value"},
			{Query{Conditions: match.Conditions{Fields: []string{"name=c5"}, Tags: "x"}}, "no body was compared"},
			{Query{Conditions: byFields("a=1").Conditions, Queues: []string{"broker-a:1"}}, "has a JSON body"},
			{Query{Conditions: byFields("name=c6").Conditions, Cursor: "broker-a:1@0"}, ""},
			{Query{FromOffset: 1798865000000}, "read as an offset"},
			{Query{UntilOffset: new(int64(20270102))}, "read as an offset"},
			{Query{UntilOffset: new(int64(1000))}, ""},
			{Query{FromOffset: 5}, "highest offset is 0"},
			{Query{Since: time.Now().Add(8 * time.Hour)}, "the zone"},
		} {
			if got := r.hintsInParts(row.query); !strings.Contains(got, row.want) || (row.want == "" && got != "") {
				t.Errorf("%+v: got %q, want %q", row.query, got, row.want)
			}
		}
	})
}
