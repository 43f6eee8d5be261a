// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package brokermetrics

import (
	"math"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/goddard-mq/goddard/internal/access/router"
	"github.com/goddard-mq/goddard/internal/observe/histogram"
	"github.com/goddard-mq/goddard/internal/observe/promhistogram"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// latencyBounds holds the buckets of the latency histogram: RocketMQ's buckets, and three more below one millisecond.
var latencyBounds = histogram.Bounds{
	int64(100 * time.Microsecond), int64(250 * time.Microsecond), int64(500 * time.Microsecond),
	int64(time.Millisecond), int64(3 * time.Millisecond), int64(5 * time.Millisecond), int64(7 * time.Millisecond),
	int64(10 * time.Millisecond),
	int64(100 * time.Millisecond), int64(time.Second), int64(2 * time.Second), int64(3 * time.Second),
}

// Requests counts the responses to requests and measures their latency. It implements router.Observer and
// prometheus.Collector.
type Requests struct {
	scraped
	latency, refused *prometheus.Desc
	// routes holds the counters by request code. The map is complete before the first request, so it needs no lock.
	routes map[int32]*Route
}

// NewRequests returns metrics of requests that have no routes yet.
func NewRequests() *Requests {
	m := &Requests{routes: map[int32]*Route{}}
	m.latency = m.describe("rocketmq_rpc_latency_milliseconds",
		"Histogram of the time from reading a request to its response.",
		"protocol_type", "request_code", "response_code", "is_long_polling", "result")
	m.refused = m.describe("goddard_broker_refused_requests_total",
		"Requests refused because of load, permissions or limits. reason is the word in brackets "+
			"in the error text, or else the response code.",
		"request_code", "reason")
	m.collect = m.read
	return m
}

var _ router.Observer = (*Requests)(nil)

// Route implements router.Observer. It returns the counters of a request code, which both ports of the broker share.
func (m *Requests) Route(code int32, _, _ string) remoting.Observer { return m.Of(code) }

// Of returns the counters of a request code. It must be called before the first request.
func (m *Requests) Of(code int32) *Route {
	if m.routes[code] == nil {
		m.routes[code] = &Route{request: strings.ToLower(protocol.CodeName(code))}
	}
	return m.routes[code]
}

// Route counts the responses to one kind of request.
type Route struct {
	request string
	// success counts the usual responses, which are successful and neither held nor one-way.
	success histogram.Histogram
	// others maps every other kind of response to its *histogram.Histogram.
	others sync.Map
	// refused maps the reason of a refusal to its *atomic.Int64 counter.
	refused sync.Map
}

// otherCode is the code under which all response codes that RocketMQ does not define are counted.
const otherCode = math.MinInt32

// response is the key under which responses of the same kind are counted.
type response struct {
	code         int32
	held, oneway bool
}

// Answered implements remoting.Observer. It counts a response.
func (r *Route) Answered(resp *remoting.Command, a remoting.Answer) {
	kind := response{resp.Code, a.Held, a.Oneway}
	h := &r.success
	if kind != (response{}) {
		// Some requests pass on the response of a client, which may contain any code.
		if !protocol.IsResponseCode(kind.code) {
			kind.code = otherCode
		}
		h = loadOrNew[histogram.Histogram](&r.others, kind)
	}
	h.Observe(latencyBounds, int64(a.Took))
	if isRefusal(resp.Code) {
		loadOrNew[atomic.Int64](&r.refused, refusalReason(resp)).Add(1)
	}
}

// loadOrNew returns the value of a key in m. If the key is missing, it stores and returns a new zero value.
func loadOrNew[V any](m *sync.Map, key any) *V {
	v, ok := m.Load(key)
	if !ok {
		v, _ = m.LoadOrStore(key, new(V))
	}
	return v.(*V)
}

// isRefusal reports whether a response code means that the broker could handle the request at another time, or for
// another client.
func isRefusal(code int32) bool {
	switch code {
	case protocol.SystemBusy, protocol.ServiceNotAvailable, protocol.NoPermission,
		protocol.MessageIllegal, protocol.GoAway:
		return true
	}
	return false
}

// refusalReason returns the value of the label "reason" for a refusal. The set of values is small, whatever text the
// remark contains.
func refusalReason(resp *remoting.Command) string {
	if word := protocol.BusyWord(resp.Remark); word != "" {
		return strings.ToLower(word)
	}
	return strings.ToLower(protocol.ResponseName(resp.Code))
}

// Sends returns the number of successful sends since the broker was opened.
func (m *Requests) Sends() (n int64) {
	for _, code := range []int32{protocol.SendMessage, protocol.SendMessageV2, protocol.SendBatchMessage} {
		n += m.routes[code].success.Count(latencyBounds)
	}
	return n
}

func (m *Requests) read(out chan<- prometheus.Metric) {
	for _, r := range m.routes {
		r.read(m.latency, response{}, &r.success, out)
		r.others.Range(func(kind, h any) bool {
			r.read(m.latency, kind.(response), h.(*histogram.Histogram), out)
			return true
		})
		r.refused.Range(func(reason, n any) bool {
			out <- counterOf(m.refused, n.(*atomic.Int64).Load(), r.request, reason.(string))
			return true
		})
	}
}

func (r *Route) read(d *prometheus.Desc, kind response, h *histogram.Histogram, out chan<- prometheus.Metric) {
	if h.Count(latencyBounds) == 0 {
		return
	}
	code := strings.ToLower(protocol.ResponseName(kind.code))
	result := "success"
	if kind.code == otherCode {
		code = "other"
	}
	if kind.oneway {
		result = "oneway"
	}
	out <- promhistogram.Metric(h, latencyBounds, float64(time.Millisecond), d,
		"remoting", r.request, code, strconv.FormatBool(kind.held), result)
}

// Succeeded counts n successful responses, each of which took the given time.
func (r *Route) Succeeded(n int64, took time.Duration) {
	r.success.ObserveMany(latencyBounds, n*int64(took), n)
}
