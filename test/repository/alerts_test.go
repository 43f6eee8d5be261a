// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package repository_test

import (
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
)

var (
	runbook    = regexp.MustCompile(`runbook_url: https://\S+/(docs/\S+\.md)#(\S+)`)
	labelLists = regexp.MustCompile(`\b(?:by|on) \(([^)]*)\)`)
)

// alertRules returns the text of each alert rule, which begins with its name.
func alertRules(t *testing.T) []string {
	t.Helper()
	text, err := os.ReadFile("../../deploy/prometheus/alerts.yml")
	rules := strings.Split(string(text), "- alert: ")[1:]
	if err != nil || len(rules) < 20 {
		t.Fatalf("found %d rules: %v", len(rules), err)
	}
	return rules
}

func TestAlertsLinkToTheirSteps(t *testing.T) {
	t.Parallel()
	for _, rule := range alertRules(t) {
		name, link := strings.Fields(rule)[0], runbook.FindStringSubmatch(rule)
		if link == nil {
			t.Errorf("%s has no runbook_url", name)
			continue
		}
		page, err := os.ReadFile("../../" + link[1])
		if !slices.ContainsFunc(strings.Split(string(page), "\n## "), func(section string) bool {
			title, text, _ := strings.Cut(section, "\n")
			return strings.ReplaceAll(strings.ToLower(title), " ", "-") == link[2] && strings.Contains(text, "`"+name+"`")
		}) {
			t.Errorf("%s#%s does not describe %s (%v)", link[1], link[2], name, err)
		}
	}
}

func TestAlertsKeepClustersApart(t *testing.T) {
	t.Parallel()
	for _, rule := range alertRules(t) {
		for _, list := range labelLists.FindAllStringSubmatch(rule, -1) {
			if !strings.HasPrefix(list[1], "job, namespace") {
				t.Errorf("%s: %q mixes clusters of the same name: begin the list with job, namespace", strings.Fields(rule)[0], list[0])
			}
		}
	}
}

func TestDashboardHasTheTestedQueries(t *testing.T) {
	t.Parallel()
	dashboard, err := os.ReadFile("../../deploy/grafana/goddard.json")
	if err != nil {
		t.Fatal(err)
	}
	tests, err := os.ReadFile("../../deploy/grafana/goddard_test.yml")
	if err != nil {
		t.Fatal(err)
	}
	expanded := strings.NewReplacer(`\"`, `"`, "$cluster", ".*", "$broker", ".*", "$job", ".*").Replace(string(dashboard))
	queries := regexp.MustCompile(`- expr: (?:&\w+ )?(.+)`).FindAllStringSubmatch(string(tests), -1)
	if len(queries) == 0 {
		t.Fatal("goddard_test.yml has no queries")
	}
	for _, query := range queries {
		if !strings.Contains(expanded, `"expr": "`+query[1]+`"`) {
			t.Errorf("the dashboard lacks the query %s", query[1])
		}
	}
}
