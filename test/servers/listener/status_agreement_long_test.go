// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall && !quick

package listener_test

import (
	"context"
	"encoding/json"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/goddard-mq/goddard/internal/admin/findings"
	"github.com/goddard-mq/goddard/internal/broker/view/faults"
	"github.com/goddard-mq/goddard/internal/cli"
	"github.com/goddard-mq/goddard/internal/console/api"
	"github.com/goddard-mq/goddard/internal/console/ops/clusterops"
	"github.com/goddard-mq/goddard/internal/testcluster/virtual"
)

// command runs a command that reaches the servers without a listener.
func (o *outage) command(ctx context.Context, line string) (out, errOut string, code int) {
	var stdout, stderr strings.Builder
	args := append(strings.Fields(line), "-n", o.nameServers)
	code = cli.Run(cli.WithEnv(ctx, o.Env(o.client)), args, strings.NewReader(""), &stdout, &stderr)
	return stdout.String(), stderr.String(), code
}

// status returns the output of 'goddard status -o json' with further flags.
func (o *outage) status(flags string) (list []findings.Episode, code int) {
	out, _, code := o.command(o.t.Context(), "status -o json "+flags)
	for line := range strings.Lines(out) {
		var e findings.Episode
		check(o.t, json.Unmarshal([]byte(line), &e))
		list = append(list, e)
	}
	return list, code
}

// await waits until 'goddard status' lists a kind with a severity.
func (o *outage) await(kind findings.Kind, severity findings.Severity) {
	o.t.Helper()
	for began := time.Now(); ; time.Sleep(20 * time.Second) {
		list, _ := o.status("")
		if slices.ContainsFunc(list, func(e findings.Episode) bool { return e.Kind == kind && e.Severity == severity }) {
			return
		}
		if time.Since(began) > 8*time.Minute {
			o.t.Fatalf("no %s of the kind %s is among %+v", severity, kind, list)
		}
	}
}

// summary returns the different results of describe for the elements of a list, sorted. It leaves out empty ones.
func summary[T any](list []T, describe func(T) string) string {
	var texts []string
	for _, element := range list {
		texts = append(texts, describe(element))
	}
	slices.Sort(texts)
	return strings.TrimSpace(strings.Join(slices.Compact(texts), " "))
}

func TestEveryKindHasACause(t *testing.T) {
	t.Parallel()
	kinds := findings.Kinds()
	for _, kind := range faults.Kinds() {
		kinds = append(kinds, findings.Kind(kind))
	}
	for _, kind := range kinds {
		if !slices.ContainsFunc(causes, func(c cause) bool { return c.kind == kind }) {
			t.Errorf("add a cause of %s, so that the commands, the API and the console are compared", kind)
		}
	}
}

func TestAllViewsAgreeOnEveryKind(t *testing.T) {
	t.Parallel()
	for _, c := range causes {
		virtual.Run(t, string(c.kind)+": "+c.situation, func(t *testing.T) {
			o := newOutage(t)
			defer o.end()
			c.arrange(o)
			o.await(c.kind, c.severity)
			time.Sleep(30 * time.Second) // The console and the server that judges look every 10 s.

			list, code := o.status("")
			if needsPerson := slices.ContainsFunc(list, findings.Episode.NeedsPerson); (code == 1) != needsPerson {
				t.Errorf("status exits with %d for %+v", code, list)
			}
			o.compareConsole(list, code == 1)
			o.compareHistory(c)
			o.compareCommands(c, list)
		})
	}
}

// compareConsole compares the API, the overview and the page Findings with the result of 'goddard status'.
func (o *outage) compareConsole(list []findings.Episode, needsPerson bool) {
	var status clusterops.StatusPage
	check(o.t, json.Unmarshal(o.fromConsole(api.Prefix+"/status"), &status))
	withSeverity := func(f findings.Finding) string { return fmt.Sprint(f.Kind, ":", f.Severity) }
	want := summary(list, func(e findings.Episode) string { return withSeverity(e.Finding) })
	if got := summary(status.Findings, withSeverity); got != want || status.NeedsPerson != needsPerson {
		o.t.Errorf("the API has %+v, and the command %+v", status.Findings, list)
	}

	var overview struct{ Problems []api.Problem }
	check(o.t, json.Unmarshal(o.fromConsole(api.Prefix+"/overview"), &overview))
	problems := slices.DeleteFunc(overview.Problems, func(p api.Problem) bool { return p.Kind == "" }) // These are about the console.
	want = summary(list, func(e findings.Episode) string { return fmt.Sprint(e.Kind, ":", e.Severity == findings.Error) })
	if got := summary(problems, func(p api.Problem) string { return fmt.Sprint(p.Kind, ":", p.Level == api.LevelError) }); got != want {
		o.t.Errorf("the overview has %+v, and the command %+v", problems, list)
	}

	page := string(o.fromConsole("/status"))
	for _, e := range list {
		if !strings.Contains(page, string(e.Kind)) {
			o.t.Errorf("the page Findings lacks %s", e.Kind)
		}
	}
}

// compareHistory checks that the history and the metric of some server have a finding.
func (o *outage) compareHistory(c cause) {
	history, code := o.status("--from 1h")
	lasts := func(e findings.Episode) bool { return e.Kind == c.kind && e.Severity == c.severity && e.Until.IsZero() }
	if code != 0 || !slices.ContainsFunc(history, lasts) {
		o.t.Errorf("the history is %+v, with exit code %d", history, code)
	}
	series := fmt.Sprintf("goddard_findings.goddard_namespace=[^,]*,kind=%q,severity=%q} [1-9]", c.kind, c.severity)
	if !slices.ContainsFunc(o.Servers, func(s *server) bool { return regexp.MustCompile(series).MatchString(o.metricsOf(s)) }) {
		o.t.Errorf("no server has the metric %s", series)
	}
}

// compareCommands checks the exit codes of the other commands, and that they name what they fail for.
func (o *outage) compareCommands(c cause, list []findings.Episode) {
	found := list[slices.IndexFunc(list, func(e findings.Episode) bool { return e.Kind == c.kind })]
	for _, line := range strings.Split(allThree, ",") {
		out, errOut, code := o.command(o.t.Context(), line)
		want := 0
		if slices.Contains(strings.Split(c.failing, ","), line) {
			want = 1
		}
		text := ""
		switch {
		case want == 1 && line == describe:
			text = found.Cause
		case want == 1 && found.Scope == findings.OfGroup:
			text = string(c.kind)
		}
		if c.kind != findings.NoMembers && strings.Contains(errOut, "No member is connected") {
			o.t.Errorf("%s misses the member:\n%s", line, errOut)
		}
		if code != want || !strings.Contains(out+errOut, text) {
			o.t.Errorf("%s exits with %d, want %d and %q:\n%s%s", line, code, want, text, out, errOut)
		}
	}
}
