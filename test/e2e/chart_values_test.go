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
	production := strings.Replace(productionBlocks(t, "yaml")[0], "\nlistener: {enabled: true}", balancer, 1)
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
		{"kafka: {enabled: true}", nil},
		{"kafka: {enabled: true, advertise: 'mq:1', service: {type: LoadBalancer}}", []string{"without TLS", "no access control"}},
		{production, nil},
		{strings.Replace(production, "auth: true", "auth: log", 1), []string{"no access control"}},
		{"config: {listenPort: 9876}", []string{"config.listenPort moves a port"}},
		{"config: {listenPort: 10911}", nil},
		{"ingress: {enabled: true, hosts: [{host: mq}]}", []string{"no certificate"}},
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
		"{}":                               {true, 86490},
		"stopGuard: null":                  {true, 86490},
		"stopGuard: {maxWaitSeconds: 600}": {true, 690},
		"stopGuard: {enabled: false}":      {false, 90},
		"{replicas: 1, config: {drainTimeSeconds: 100}}":          {false, 159},
		"{replicas: 1, config: {shutdownWaitTimeSeconds: '100'}}": {false, 160},

		"stopGuard: {maxWaitSeconds: 1d12h}":                     {true, 129690},
		"{replicas: 1, config: {drainTimeSeconds: 2m}}":          {false, 179},
		"{replicas: 1, config: {drainTimeSeconds: '0120'}}":      {false, 179},
		"{replicas: 1, config: {drainTimeSeconds: 1.5 Min 30s}}": {false, 179},
		"{replicas: 1, config: {shutdownWaitTimeSeconds: 2分钟}}":  {false, 180},
		"{replicas: 1, extraArgs: [--set, drainTimeSeconds=2m]}": {false, 179},

		"{replicas: 1, extraEnv: [{name: GODDARD_DRAIN_TIME_SECONDS, value: 2m}]}": {false, 179},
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

func TestChartPassesOnTheUsualValues(t *testing.T) {
	t.Parallel()
	const ingress = "ingress: {enabled: true, hosts: [{host: mq.test}]}"
	const monitor = "serviceMonitor: {enabled: true, interval: 1m}"
	const tls = "\ntls: {secretName: s}"
	const auth = "\nauth: true\nfirstKey: {secretName: f}\nclusterKey: {secretName: k}"
	for _, c := range []struct{ values, want string }{
		{"stopGuard: null", "GODDARD_ALL_STOP_WAIT value: 900s"},
		{"stopGuard: {allStopWaitSeconds: 20m}", "GODDARD_ALL_STOP_WAIT value: 1200s"},
		{"podLabels: {a: true, b: 20270101}", `instance: mq "a": "true" "b": "20270101" annotations:`},
		{"priorityClassName: high", `priorityClassName: "high"`},
		{"affinity: {nodeAffinity: {}}", "affinity: nodeAffinity: {} podAntiAffinity: preferred"},
		{`podSecurityContext: {runAsUser: "", runAsGroup: 0}`, "runAsGroup: 0 runAsNonRoot: true seccompProfile:"},
		{"podSecurityContext: {runAsUser: 1000680000}", "runAsUser: 1000680000"},
		{"securityContext: {readOnlyRootFilesystem: false}", "- ALL readOnlyRootFilesystem: false"},
		{ingress, `host: "mq.test" http: paths: - path: "/" pathType: Prefix backend: service: {name: mq-console,`},
		{ingress, `proxy-body-size": "16m"`},
		{"ingress: {enabled: true, hosts: [{host: mq.test}], annotations: {nginx.ingress.kubernetes.io/proxy-body-size: 0}}", `proxy-body-size": "0"`},
		{ingress + tls, "appProtocol: https"},
		{monitor, "port: http path: /metrics interval: 60s"},
		{"serviceMonitor: {enabled: true, loginSecretName: l}" + auth, `basicAuth: username: {name: "l", key: username} password:`},
		{"serviceMonitor: {enabled: true, loginSecretName: l}" + auth, "scheme: https tlsConfig: {insecureSkipVerify: true}"},
		{"serviceMonitor: {enabled: true, loginSecretName: l}\ntls: {secretName: s, mode: permissive}" + auth, "scheme: https tlsConfig: serverName:"},
		{ingress + auth, `GODDARD_TLS_SERVER_ALLOW_PLAIN_LOGINS value: "true"`},
		{monitor + auth + "\npublicMetrics: true", `GODDARD_PUBLIC_METRICS value: "true"`},
		{monitor + tls, `scheme: https tlsConfig: serverName: mq.test.svc ca: {secret: {name: "s"`},
	} {
		out, err := renderText(t, c.values)
		if got := strings.Join(strings.Fields(string(out)), " "); !strings.Contains(got, c.want) {
			t.Errorf("%s: want %s, got %v %s", c.values, c.want, err, got)
		}
	}
}
