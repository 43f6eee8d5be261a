// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package controller

import (
	"maps"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/goddard-mq/goddard/internal/access/router"
	"github.com/goddard-mq/goddard/internal/disk/vfs"
	"github.com/goddard-mq/goddard/internal/observe/histogram"
	"github.com/goddard-mq/goddard/internal/observe/promhistogram"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/vsync"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Names, labels and meanings of the metrics are those of RocketMQ (ControllerMetricsConstant). There, dledger is the
// library for raft.

// latencyBounds are 15 of RocketMQ's buckets.
var latencyBounds = histogram.Bounds{
	int64(100 * time.Microsecond), int64(300 * time.Microsecond), int64(500 * time.Microsecond),
	int64(time.Millisecond), int64(3 * time.Millisecond), int64(5 * time.Millisecond),
	int64(10 * time.Millisecond), int64(30 * time.Millisecond), int64(50 * time.Millisecond),
	int64(100 * time.Millisecond), int64(300 * time.Millisecond), int64(500 * time.Millisecond),
	int64(time.Second), int64(3 * time.Second), int64(10 * time.Second),
}

// metrics are what a controller counts. The zero value is ready to use.
type metrics struct {
	requests sync.Map // request code: *requestMetrics
	appended histogram.Histogram
	failed   atomic.Int64 // events with an unknown outcome

	mu        vsync.Mutex                         // No other lock is held together with it.
	elections map[string]map[electionResult]int64 // The key is the name of the group.
}

type electionResult string

const (
	newMaster  electionResult = "new_master_elected"
	sameMaster electionResult = "keep_current_master"
	noMaster   electionResult = "no_master_elected"
)

// requestMetrics counts the responses to one kind of request. It is a remoting.Observer.
type requestMetrics struct {
	name   string
	took   histogram.Histogram
	failed atomic.Int64
}

// Answered counts a response.
func (m *requestMetrics) Answered(resp *remoting.Command, a remoting.Answer) {
	if resp.Code == protocol.SystemError || resp.Code == protocol.SystemBusy {
		m.failed.Add(1)
		return
	}
	m.took.Observe(latencyBounds, int64(a.Took))
}

// observe counts the requests of a route. The port may belong to a name server, which has no observer.
func (m *metrics) observe(r *router.Route) {
	name := r.Name
	if !strings.HasPrefix(name, "CONTROLLER_") {
		name = "CONTROLLER_" + name // as in RocketMQ
	}
	v, _ := m.requests.LoadOrStore(r.Code, &requestMetrics{name: name})
	observer, handle := v.(*requestMetrics), r.Handle
	r.Handle = func(x *remoting.Exchange) (*remoting.Command, error) {
		router.MeasureWith(x, observer)
		return handle(x)
	}
}

// countElection counts the outcome of an election in a group.
func (m *metrics) countElection(group string, r electionResult) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.elections == nil {
		m.elections = map[string]map[electionResult]int64{}
	}
	if m.elections[group] == nil {
		m.elections[group] = map[electionResult]int64{}
	}
	m.elections[group][r]++
}

// electionCounts returns a copy of the numbers of elections, by group and outcome.
func (m *metrics) electionCounts() map[string]map[electionResult]int64 {
	m.mu.Lock()
	defer m.mu.Unlock()
	counts := make(map[string]map[electionResult]int64, len(m.elections))
	for group, results := range m.elections {
		counts[group] = maps.Clone(results)
	}
	return counts
}

// collector is the prometheus.Collector of a controller. Its labels are known when the controller has joined a cluster.
type collector struct {
	view    *view
	metrics *metrics
	fs      vfs.FS
	dir     string // has the files of the controller

	role, disk, brokers, requests, requestTook, appends, appendTook, elections *prometheus.Desc
}

func newCollector(v *view, m *metrics, fsys vfs.FS, dir string) *collector {
	describe := func(name, help string, labels ...string) *prometheus.Desc {
		return prometheus.NewDesc(name, help, append([]string{"address", "group", "peer_id"}, labels...), nil)
	}
	return &collector{
		view:    v,
		metrics: m,
		fs:      fsys,
		dir:     dir,
		role: describe("role",
			"Role of the controller: 0 = not joined yet, 1 = knows no leader, 2 = follower, 3 = leader."),
		disk:     describe("dledger_disk_usage_bytes", "Size of the controller's files."),
		brokers:  describe("active_broker_num", "Live brokers of a broker group.", "cluster", "broker_set"),
		requests: describe("request_total", "Requests to the controller.", "request_type", "request_handle_status"),
		requestTook: describe("request_latency_microseconds",
			"Histogram of the time from reading a request to its response.", "request_type"),
		appends: describe("dledger_op_total", "Changes that the controller has proposed as leader.",
			"dledger_operation", "dLedger_operation_status"),
		appendTook: describe("dledger_op_latency_microseconds",
			"Histogram of the time until a quorum of controllers has stored a change.",
			"dledger_operation", "dLedger_operation_status"),
		elections: describe("election_total", "Elections of a master that the controller has decided as leader.",
			"cluster", "broker_set", "election_result"),
	}
}

// Describe implements prometheus.Collector.
func (c *collector) Describe(out chan<- *prometheus.Desc) {
	for _, d := range []*prometheus.Desc{c.role, c.disk, c.brokers, c.requests, c.requestTook, c.appends, c.appendTook,
		c.elections} {
		out <- d
	}
}

// Collect implements prometheus.Collector.
func (c *collector) Collect(out chan<- prometheus.Metric) {
	var all []prometheus.Metric
	defer func() {
		for _, m := range all {
			out <- m
		}
	}()
	size := c.size()
	elections := c.metrics.electionCounts()
	c.view.mu.Lock()
	defer c.view.mu.Unlock()
	common := []string{c.view.addr, c.view.clusterNameLocked(), nodeName(c.view.id)}
	add := func(d *prometheus.Desc, t prometheus.ValueType, v int64, labels ...string) {
		all = append(all, prometheus.MustNewConstMetric(d, t, float64(v), append(common[:3:3], labels...)...))
	}
	latency := func(d *prometheus.Desc, h *histogram.Histogram, labels ...string) {
		all = append(all, promhistogram.Metric(h, latencyBounds, float64(time.Microsecond), d, append(common[:3:3], labels...)...))
	}
	add(c.role, prometheus.GaugeValue, c.view.roleLocked())
	add(c.disk, prometheus.GaugeValue, size)
	now := time.Now()
	for _, g := range c.view.state.Groups {
		live := int64(0)
		for _, r := range g.Replicas {
			if c.view.runsLocked(now, g, r) {
				live++
			}
		}
		add(c.brokers, prometheus.GaugeValue, live, g.Cluster, g.Name)
		for result, n := range elections[g.Name] {
			add(c.elections, prometheus.CounterValue, n, g.Cluster, g.Name, string(result))
		}
	}
	c.metrics.requests.Range(func(_, v any) bool {
		r := v.(*requestMetrics)
		if n := r.took.Count(latencyBounds); n > 0 {
			add(c.requests, prometheus.CounterValue, n, r.name, "success")
			latency(c.requestTook, &r.took, r.name)
		}
		if n := r.failed.Load(); n > 0 {
			add(c.requests, prometheus.CounterValue, n, r.name, "failed")
		}
		return true
	})
	add(c.appends, prometheus.CounterValue, c.metrics.appended.Count(latencyBounds), "append", "success")
	add(c.appends, prometheus.CounterValue, c.metrics.failed.Load(), "append", "failed")
	latency(c.appendTook, &c.metrics.appended, "append", "success")
}

// roleLocked returns the value of the metric role.
func (v *view) roleLocked() int64 {
	select {
	case <-v.joined:
	default:
		return 0
	}
	switch {
	case v.isLeader:
		return 3
	case v.leader != 0:
		return 2
	}
	return 1
}

// size returns the size of the controller's files in bytes.
func (c *collector) size() (n int64) {
	files, err := c.fs.ReadDir(c.dir)
	if err != nil {
		return 0
	}
	for _, f := range files {
		if info, err := f.Info(); err == nil { // After an error, the file was removed meanwhile.
			n += info.Size()
		}
	}
	return n
}
