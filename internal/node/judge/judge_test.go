// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package judge

import (
	"context"
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/goddard-mq/goddard/internal/admin/clusteradmin"
	"github.com/goddard-mq/goddard/internal/admin/findings"
	"github.com/goddard-mq/goddard/internal/cluster/metadata"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

func TestNextJudgeContinuesTheHistory(t *testing.T) {
	t.Parallel()
	d := Deps{Logger: slog.New(slog.DiscardHandler), Now: time.Now, Metadata: metadata.InMemory(), IsJudge: func() bool { return true }}
	j := New(d)
	j.Round(t.Context(), func(context.Context) *findings.Facts {
		return &findings.Facts{Nodes: []clusteradmin.NodeInfo{{Table: map[string]string{protocol.SendRefusalKey: "full"}}}}
	})
	own, next := j.Report(findings.Query{}).History, New(d).Report(findings.Query{}).History
	if len(own) != 1 || len(next) != 1 || len(d.Metadata.Dump()) != 1 {
		t.Errorf("the judge has %+v, and the next one %+v", own, next)
	}
}

func TestEventSaysWhenItsFindingBegan(t *testing.T) {
	t.Parallel()
	var log strings.Builder
	now := time.Now().Truncate(time.Second)
	j := New(Deps{
		Logger:   slog.New(slog.NewTextHandler(&log, nil)),
		Now:      func() time.Time { return now },
		Metadata: metadata.InMemory(),
		IsJudge:  func() bool { return true },
	})
	j.Round(t.Context(), func(context.Context) *findings.Facts {
		return &findings.Facts{Missing: []findings.MissingBroker{{Seen: now.Add(-time.Hour)}}}
	})
	if !strings.Contains(log.String(), "earlier=1h0m0s") {
		t.Errorf("the judge has logged:\n%s", &log)
	}
}
