// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package metrics

import (
	"context"
	"log/slog"
	"net"
	"slices"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	collector "go.opentelemetry.io/proto/otlp/collector/metrics/v1"
	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"
)

// receiver is an OTLP receiver.
type receiver struct {
	collector.UnimplementedMetricsServiceServer
	requests chan *collector.ExportMetricsServiceRequest
	tokens   chan []string
}

func (r *receiver) Export(ctx context.Context, req *collector.ExportMetricsServiceRequest) (*collector.ExportMetricsServiceResponse, error) {
	headers, _ := metadata.FromIncomingContext(ctx)
	select {
	case r.requests <- req:
		r.tokens <- headers.Get("token")
	default:
	}
	return &collector.ExportMetricsServiceResponse{}, nil
}

func TestPush(t *testing.T) {
	t.Parallel()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	r := &receiver{requests: make(chan *collector.ExportMetricsServiceRequest, 1), tokens: make(chan []string, 1)}
	server := grpc.NewServer()
	collector.RegisterMetricsServiceServer(server, r)
	go func() { _ = server.Serve(l) }()
	defer server.Stop()

	registry := prometheus.NewRegistry()
	topics := prometheus.NewGauge(prometheus.GaugeOpts{Name: "rocketmq_topic_number", Help: "Topics."})
	topics.Set(7)
	ForBroker(registry, "C", "B").MustRegister(topics)
	ctx, cancel := context.WithCancel(t.Context())
	ended := make(chan error)
	go func() {
		ended <- Push(ctx, registry, PushConfig{
			Target: "http://" + l.Addr().String(), Headers: "token:secret", Interval: 10 * time.Millisecond, Timeout: time.Minute, Logger: slog.New(slog.DiscardHandler),
		})
	}()
	m := (<-r.requests).ResourceMetrics[0].ScopeMetrics[0].Metrics[0]
	if got := m.GetGauge().GetDataPoints(); m.Name != "rocketmq_topic_number" || len(got) != 1 || got[0].GetAsDouble() != 7 || len(got[0].Attributes) != 3 {
		t.Errorf("received %v", m)
	}
	if token := <-r.tokens; !slices.Equal(token, []string{"secret"}) {
		t.Errorf("token %q", token)
	}
	cancel()
	if err := <-ended; err != nil {
		t.Error(err)
	}
	if err := Push(t.Context(), registry, PushConfig{Headers: "token"}); err == nil {
		t.Error("a header without a value is accepted")
	}
}
