// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package manual_test

import (
	"context"
	"flag"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/goddard-mq/goddard/internal/access/audit"
	"github.com/goddard-mq/goddard/internal/access/quota"
	"github.com/goddard-mq/goddard/internal/backup/schedule"
	"github.com/goddard-mq/goddard/internal/broker"
	"github.com/goddard-mq/goddard/internal/budget/usage"
	"github.com/goddard-mq/goddard/internal/cluster/clock"
	"github.com/goddard-mq/goddard/internal/cluster/metadata"
	"github.com/goddard-mq/goddard/internal/controller"
	"github.com/goddard-mq/goddard/internal/kafka"
	"github.com/goddard-mq/goddard/internal/listener"
	"github.com/goddard-mq/goddard/internal/nameserver"
	"github.com/goddard-mq/goddard/internal/node"
	"github.com/goddard-mq/goddard/internal/node/judge"
	"github.com/goddard-mq/goddard/internal/node/metrics"
	"github.com/goddard-mq/goddard/internal/node/mirrorsite"
	"github.com/goddard-mq/goddard/internal/proxy"
)

var update = flag.Bool("update", false, "write the reference pages in docs")

// descriptions is a Registerer that collects the descriptions of all metrics.
type descriptions struct {
	prometheus.Registerer
	metrics map[string]metric
}

type metric struct {
	help   string
	labels []string
}

// described matches the text form of a description, the only way to read one.
var described = regexp.MustCompile(`^Desc\{fqName: "(.*)", help: (".*"), constLabels: \{(.*)\}, variableLabels: \{(.*)\}\}$`)

func (d *descriptions) Register(c prometheus.Collector) error {
	all := make(chan *prometheus.Desc)
	go func() { c.Describe(all); close(all) }()
	for desc := range all {
		m := described.FindStringSubmatch(desc.String())
		if m == nil {
			return fmt.Errorf("cannot read %s", desc)
		}
		var help string
		if _, err := fmt.Sscanf(m[2], "%q", &help); err != nil {
			return err
		}
		labels := strings.FieldsFunc(m[4], func(r rune) bool { return r == ',' })
		for _, constant := range strings.FieldsFunc(m[3], func(r rune) bool { return r == ',' }) {
			name, _, _ := strings.Cut(constant, "=")
			labels = append(labels, name)
		}
		slices.Sort(labels)
		d.metrics[m[1]] = metric{help, labels}
	}
	return d.Registerer.Register(c)
}

func (d *descriptions) add(t *testing.T, c prometheus.Collector) {
	if err := d.Register(c); err != nil {
		t.Fatal(err)
	}
}

// allMetrics returns the metrics of a broker, a name server, a controller and the endpoints by name.
func allMetrics(t *testing.T) map[string]metric {
	all := &descriptions{prometheus.NewRegistry(), map[string]metric{}}
	cfg := node.Defaults(true, true)
	cfg.Broker.Store.Root, cfg.Broker.Identity.IP, cfg.NameServer.Files.KV = t.TempDir(), "127.0.0.1", ""
	b, err := broker.New(t.Context(), *cfg.Broker, broker.Deps{Metrics: all})
	if err != nil {
		t.Fatal(err)
	}
	if err := b.Shutdown(t.Context()); err != nil {
		t.Error(err)
	}
	s, err := nameserver.New(*cfg.NameServer, nameserver.Deps{Metrics: all})
	if err != nil {
		t.Fatal(err)
	}
	_ = s.Close()
	p, err := proxy.New(proxy.DefaultConfig(), proxy.Deps{Metrics: all})
	if err != nil {
		t.Fatal(err)
	}
	if err := p.Shutdown(t.Context()); err != nil {
		t.Error(err)
	}
	k, err := kafka.New(kafka.Config{Advertised: "127.0.0.1:9092", NameServers: func() []string { return []string{"127.0.0.1:9876"} }, Metrics: all})
	if err != nil {
		t.Fatal(err)
	}
	if err := k.Shutdown(t.Context()); err != nil {
		t.Error(err)
	}
	if err := listener.New([]*listener.Listener{{}}, listener.Deps{Metrics: all}).Start(nil); err != nil {
		t.Fatal(err)
	}
	c, err := controller.New(controller.Config{Dir: t.TempDir(), Metrics: all})
	if err != nil {
		t.Fatal(err)
	}
	stopped, cancel := context.WithCancel(t.Context())
	cancel()
	if err := c.Run(stopped); err != nil {
		t.Error(err)
	}
	all.add(t, metrics.CertificateExpiries(nil))
	all.add(t, audit.New(t.TempDir(), nil))
	all.add(t, quota.NewLimiter(metadata.InMemory(), nil))
	all.add(t, metrics.AccessRefusals(nil))
	all.add(t, metrics.CompressedResponses(nil))
	all.add(t, judge.New(judge.Deps{}))
	all.add(t, usage.Metrics(nil))
	all.add(t, clock.New(time.Now).Metric())
	all.add(t, mirrorsite.Metrics(nil))
	for _, c := range schedule.Metrics(nil, "c") {
		all.add(t, c)
	}
	return all.metrics
}

const metricsPage = "../../../docs/reference/metrics.md"

// To update the page after a change: make docs
func TestMetricsPage(t *testing.T) {
	t.Parallel()
	all := allMetrics(t)
	names := make([]string, 0, len(all))
	for name := range all {
		names = append(names, name)
	}
	slices.Sort(names)
	var table strings.Builder
	table.WriteString("| Metric | Labels | Meaning |\n|---|---|---|\n")
	for _, name := range names {
		labels := ""
		if l := all[name].labels; len(l) > 0 {
			labels = "`" + strings.Join(l, "`, `") + "`"
		}
		fmt.Fprintf(&table, "| `%s` | %s | %s |\n", name, labels, strings.ReplaceAll(all[name].help, "|", "\\|"))
	}
	checkPage(t, metricsPage, table.String())
}

// checkPage compares the generated parts of a page with what they should be. A part ends at its end mark, or with the page.
func checkPage(t *testing.T, path string, parts ...string) {
	t.Helper()
	const mark, endMark = "<!-- generated by make docs -->\n\n", "\n<!-- end of generated text -->\n"
	page, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	pieces := strings.Split(string(page), mark)
	if len(pieces) != len(parts)+1 {
		t.Fatalf("%s must have %d times the line %s", path, len(parts), mark)
	}
	for i, part := range parts {
		if _, written, ends := strings.Cut(pieces[i+1], endMark); ends {
			part += endMark + written
		}
		pieces[i+1] = part
	}
	want := strings.Join(pieces, mark)
	if string(page) == want {
		return
	}
	if !*update {
		t.Fatalf("%s is not current: run make docs", path)
	}
	if err := os.WriteFile(path, []byte(want), 0o644); err != nil {
		t.Fatal(err)
	}
}

// metricName matches the names of metrics.
var metricName = regexp.MustCompile(`\b(goddard|rocketmq|process|go)_[a-z_]+\b`)

// fromLibrary are metrics that the Prometheus library adds to every process.
var fromLibrary = []string{
	"goddard_build_info", "process_cpu_seconds_total", "process_resident_memory_bytes", "process_open_fds", "process_max_fds",
}

// Every metric in a query of the dashboard and the alert rules is served.
func TestQueriesUseServedMetrics(t *testing.T) {
	t.Parallel()
	all := allMetrics(t)
	for _, file := range []string{"../../../deploy/grafana/goddard.json", "../../../deploy/prometheus/alerts.yml"} {
		text, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		names := metricName.FindAllString(string(text), -1)
		for _, name := range names {
			if !served(all, name) && !slices.Contains(all["goddard_findings"].labels, name) { // That label looks like a metric.
				t.Errorf("%s: %s is not served", file, name)
			}
		}
		if len(names) < 10 {
			t.Errorf("%s has only %d metrics", file, len(names))
		}
	}
}

func served(all map[string]metric, name string) bool {
	if _, ok := all[name]; ok || slices.Contains(fromLibrary, name) {
		return true
	}
	for _, suffix := range []string{"_bucket", "_sum", "_count"} {
		base, ok := strings.CutSuffix(name, suffix)
		if m, known := all[base]; ok && known && strings.HasPrefix(m.help, "Histogram") {
			return true
		}
	}
	return false
}
