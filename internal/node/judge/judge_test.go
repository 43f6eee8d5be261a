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

func TestFindingsGoWithTheirNamespace(t *testing.T) {
	t.Parallel()
	now := time.Now()
	ended := func(group string, age time.Duration) findings.Episode {
		return findings.Episode{Kind: findings.NoMembers, Scope: findings.OfGroup, Subject: group, Since: now.Add(-age), Until: now}
	}
	history := findings.History{ended("media%old", time.Hour), ended("media2%old", time.Hour), ended("media%new", time.Second)}
	full := ended("media", time.Hour)
	full.Scope = findings.OfNamespace
	history = append(history, full)
	store := metadata.InMemory()
	_, err := store.Change(t.Context(), metadata.Put(metadata.Findings, historyKey, history),
		metadata.Put(metadata.DeletedNamespaces, "media", metadata.DeletedNamespace{Finished: now.Add(-time.Minute)}))
	if err != nil {
		t.Fatal(err)
	}
	j := New(Deps{Logger: slog.New(slog.DiscardHandler), Now: time.Now, Metadata: store, IsJudge: func() bool { return true }})
	if shown := j.Report(findings.Query{From: now.Add(-time.Hour)}).History; len(shown) != 2 || shown[0].Subject != "media2%old" {
		t.Errorf("the report has %+v", shown)
	}
	j.Round(t.Context(), func(context.Context) *findings.Facts { return &findings.Facts{} })
	if e, _ := store.Get(metadata.Findings, historyKey); strings.Contains(string(e.Value), "media%old") {
		t.Errorf("the stored history is %s", e.Value)
	}
}
