// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package clusterops

import (
	"context"
	"net/url"
	"slices"
	"time"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/admin/findings"
	"github.com/goddard-mq/goddard/internal/admin/groupcause"
	"github.com/goddard-mq/goddard/internal/console/api"
	"github.com/goddard-mq/goddard/internal/console/ops/groupops"
)

type statusQuery struct {
	From time.Time `json:"from" doc:"the history has the findings that lasted at or after this time; default: 12 hours ago"`
}

// StatusPage is the answer to the question whether everything is all right.
type StatusPage struct {
	From        time.Time          `json:"from" doc:"time from which the history is listed"`
	NeedsPerson bool               `json:"needsPerson" doc:"true if a finding has the severity error or warning"`
	Findings    []findings.Finding `json:"findings" doc:"what is wrong now, the worst first; empty if all is well"`
	History     findings.History   `json:"history" doc:"findings with their beginnings and ends, the oldest first"`
	Current     bool               `json:"historyIsCurrent" doc:"false if the server that keeps the history has not answered"`

	Namespace string `json:"-"` // to which the findings are limited, or ""
}

// NewestFirst returns the history in the order of the page.
func (p *StatusPage) NewestFirst() findings.History {
	list := slices.Clone(p.History)
	slices.Reverse(list)
	return list
}

// Status asks the servers at once, as 'goddard status' does.
func Status(ctx context.Context, c *api.Call, in *statusQuery) (*StatusPage, error) {
	p := &StatusPage{From: in.From, Namespace: c.Namespace}
	if p.From.IsZero() {
		p.From = c.Now().Add(-12 * time.Hour)
	}
	facts := findings.Gather(ctx, c.Admin, c.Target, "", findings.Query{From: p.From})
	c.Snap.AddMeasured(facts, c.Admin.Silent)
	facts.FaultText = faultText(c)
	hidden := func(f findings.Finding) bool { return f.Scope == findings.OfGroup && !c.MaySee(f.Subject) }
	own := findings.Within(findings.Status(facts, c.Now()), c.Namespace)
	p.Findings = findings.Translate(slices.DeleteFunc(own, hidden), c.Say)
	p.NeedsPerson = slices.ContainsFunc(p.Findings, findings.Finding.NeedsPerson)
	p.History, p.Current = findings.HistoryIn(facts.Reports)
	p.History = slices.DeleteFunc(p.History.From(p.From, c.Namespace), func(e findings.Episode) bool { return hidden(e.Finding) })
	return p, nil
}

func faultText(c *api.Call) func(*groupcause.Cause) string {
	return func(f *groupcause.Cause) string { return groupops.FaultText(c, f) }
}

// shownOfGroups is the number of findings about groups in the list of problems.
const shownOfGroups = 10

// Problems returns the findings in the last measurement, errors first, and what is wrong with this console.
func Problems(c *api.Call) []api.Problem {
	facts := c.Snap.Facts(c.Admin.Silent)
	facts.Fault, facts.FaultText = c.Fault, faultText(c)
	problems, ofGroups := []api.Problem{}, 0
	var stopped []string
	for _, f := range findings.Translate(findings.Judge(facts), c.Say) {
		if f.Kind == findings.GroupStopped {
			stopped = append(stopped, f.Subject)
			continue
		}
		if f.Scope == findings.OfGroup {
			ofGroups++
		}
		if f.Scope != findings.OfGroup || ofGroups <= shownOfGroups {
			problems = append(problems, problemOf(c, f))
		}
	}
	warn := func(text, path string) {
		problems = append(problems, api.Problem{Level: api.LevelWarning, Text: text, Path: path})
	}
	if ofGroups > shownOfGroups {
		warn(c.Say("%d more faults of consumer groups.", ofGroups-shownOfGroups), "/status")
	}
	if len(stopped) > 0 {
		problems = append(problems, stoppedProblem(c, stopped))
	}
	if notice := c.FreshnessNotice("overview"); notice != "" {
		warn(notice, "")
	}
	for _, text := range slices.Concat(c.Notices, c.Users.Directory.Notices()) {
		warn(c.Say("Protection of this server: %s.", text), "")
	}
	return problems
}

// stoppedProblem returns one problem for all groups whose consumption is stopped.
func stoppedProblem(c *api.Call, groups []string) api.Problem {
	p := api.Problem{Kind: string(findings.GroupStopped), Level: api.LevelWarning, Path: "/groups?state=faulty"}
	p.Text = c.Say("Groups whose consumption is stopped in their settings: %d (%s).", len(groups), admin.FirstOf(groups))
	if len(groups) == 1 {
		p.Path = "/groups/" + url.PathEscape(groups[0])
	}
	return p
}

// problemOf returns a finding with the page that has its details.
func problemOf(c *api.Call, f findings.Finding) api.Problem {
	p := api.Problem{Kind: string(f.Kind), Level: api.LevelWarning, Text: f.Cause, Path: "/brokers"}
	if f.Severity == findings.Error {
		p.Level = api.LevelError
	}
	switch subject := url.PathEscape(f.Subject); {
	case f.Scope == findings.OfGroup:
		p.Text, p.Path = c.Say("Group %s: %s", f.Subject, f.Cause), "/groups/"+subject
		if f.Kind == findings.DeadLetters {
			p.Path = "/dead-letters/" + subject
		}
	case f.Scope == findings.OfTopic:
		p.Path = "/topics/" + subject
	case f.Scope == findings.OfNamespace:
		p.Path = "/namespaces/" + subject
	case f.Scope == findings.OfBroker:
		p.Path = "/brokers/" + subject
	case f.Scope == findings.OfServer:
		p.Path = "/servers"
	case f.Kind == findings.BackupLate, f.Kind == findings.BackupFailed:
		p.Path = "/backups"
	case f.Kind == findings.NotChecked, f.Kind == findings.MirrorBehind, f.Kind == findings.MirrorStopped, f.Kind == findings.MirrorConflict:
		p.Path = ""
	}
	return p
}
