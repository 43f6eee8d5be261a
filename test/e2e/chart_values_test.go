// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package e2e

import (
	"regexp"
	"strings"
	"testing"
)

func TestChartKeepsTheTagOfTheImage(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ values, set, want string }{
		{values: `image: {tag: "1.10"}`, want: "goddard:1.10"},
		{values: "image: {tag: 1.10.0}", want: "goddard:1.10.0"},
		{values: "image: {tag: 20270101}", want: "goddard:20270101"},
		{set: "image.tag=1.10", want: "goddard:1.10"},
		{set: "image.tag=2", want: "goddard:2"},
	} {
		objects, err := renderChart(t, c.values, "--set", c.set)
		if err != nil {
			t.Fatal(err)
		}
		if got := objects["StatefulSet"].Spec.Template.Spec.Containers[0].Image; got != c.want {
			t.Errorf("%s%s: got %s, want %s", c.values, c.set, got, c.want)
		}
	}
}

func TestChartWarns(t *testing.T) {
	t.Parallel()
	const balancer = "\nlistener: {enabled: true, advertise: 'mq:1', service: {type: LoadBalancer}}"
	production := productionBlocks(t, "yaml")[0]
	warning := regexp.MustCompile(`# WARNING: (.*)`)
	for _, c := range []struct {
		values string
		want   []string
	}{
		{"{}", nil}, // This row fails if _warnings.tpl lacks a key of values.yaml.
		{"{podAnnotations: {a: b}, config: {c: d}, global: {e: f}, resources: {limits: {cpu: 1}}}", nil},
		{"replicaCount: 5", []string{`"replicaCount" is unknown`}},
		{"backup: {key: {secretname: k}}", []string{`"backup.key.secretname" is unknown`}},
		{balancer, []string{"without TLS", "no access control"}},
		{production + balancer, nil},
		{strings.Replace(production, "auth: true", "auth: log", 1) + balancer, []string{"no access control"}},
		{"config: {listenPort: 9876}", []string{"config.listenPort moves a port"}},
		{"config: {listenPort: 10911}", nil},
		{"replicas: 2", []string{"ends the quorum"}},
		{"groupReplicas: 1", []string{"stops its broker groups"}},
	} {
		out, err := renderText(t, c.values)
		if err != nil {
			t.Fatal(err)
		}
		got := warning.FindAllString(string(out), -1)
		if len(got) != len(c.want) {
			t.Errorf("%s: got %q, want %q", c.values, got, c.want)
			continue
		}
		for i, text := range c.want {
			if !strings.Contains(got[i], text) {
				t.Errorf("%s: got %q, want %q", c.values, got[i], text)
			}
		}
	}
}

func TestChartGivesPodsTimeToStop(t *testing.T) {
	t.Parallel()
	type stop struct {
		hasHook bool
		seconds int
	}
	for values, want := range map[string]stop{
		"{}":                               {true, 86460},
		"stopGuard: null":                  {true, 86460},
		"stopGuard: {maxWaitSeconds: 600}": {true, 660},
		"stopGuard: {enabled: false}":      {false, 60},
		"image: {tag: 1.0.0}":              {false, 60},
		"{replicas: 1, config: {drainTimeSeconds: 100}}":          {false, 129},
		"{replicas: 1, config: {shutdownWaitTimeSeconds: '100'}}": {false, 130},
	} {
		objects, err := renderChart(t, values)
		if err != nil {
			t.Fatal(err)
		}
		pod := objects["StatefulSet"].Spec.Template.Spec
		if got := (stop{pod.Containers[0].Lifecycle != nil, pod.GraceSeconds}); got != want {
			t.Errorf("%s: got %+v, want %+v", values, got, want)
		}
	}
}
