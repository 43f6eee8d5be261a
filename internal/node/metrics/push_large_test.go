// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package metrics

import (
	"context"
	"fmt"
	"log/slog"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	collector "go.opentelemetry.io/proto/otlp/collector/metrics/v1"
	common "go.opentelemetry.io/proto/otlp/common/v1"
	"google.golang.org/grpc"
)

// queueReceiver passes on every request.
type queueReceiver struct {
	collector.UnimplementedMetricsServiceServer
	requests chan *collector.ExportMetricsServiceRequest
}

func (r *queueReceiver) Export(ctx context.Context, req *collector.ExportMetricsServiceRequest) (*collector.ExportMetricsServiceResponse, error) {
	select {
	case r.requests <- req:
	case <-ctx.Done():
	}
	return &collector.ExportMetricsServiceResponse{}, nil
}

func valueOf(attributes []*common.KeyValue, key string) string {
	for _, a := range attributes {
		if a.Key == key {
			return a.Value.GetStringValue()
		}
	}
	return ""
}

func TestPushOfMoreThanOneRequestHolds(t *testing.T) {
	t.Parallel()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	r := &queueReceiver{requests: make(chan *collector.ExportMetricsServiceRequest)}
	server := grpc.NewServer() // accepts 4 MiB, like a collector
	collector.RegisterMetricsServiceServer(server, r)
	go func() { _ = server.Serve(l) }()
	defer server.Stop()

	const pairs = 7500 // with these names, 4.6 MB
	registry := prometheus.NewRegistry()
	lag := prometheus.NewGaugeVec(prometheus.GaugeOpts{Name: "lag", Help: "Lag."}, []string{"topic", "group"})
	ForBroker(registry, "C", "B").MustRegister(lag, broken{prometheus.NewDesc("broken", "Fails.", nil, nil)})
	for i := range pairs {
		lag.WithLabelValues(fmt.Sprintf("%0255d", i), strings.Repeat("g", 255)).Set(1)
	}
	var log strings.Builder
	labelled := WithLabels(registry, "region: eu,cluster:other,oops,le:1", slog.New(slog.NewTextHandler(&log, nil)))
	if strings.Count(log.String(), "metricsLabel") != 2 {
		t.Errorf("want warnings about oops and le: %s", log.String())
	}
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	ended := make(chan error)
	go func() {
		ended <- Push(ctx, labelled, PushConfig{
			Target: "http://" + l.Addr().String(), Instance: "host/10911", Interval: 10 * time.Millisecond, Timeout: time.Minute, Logger: slog.New(slog.DiscardHandler),
		})
	}()
	defer func() { cancel(); <-ended }()
	for topics := map[string]bool{}; len(topics) < pairs; {
		select {
		case <-ctx.Done():
			t.Fatalf("%d of %d series have arrived", len(topics), pairs)
		case req := <-r.requests:
			sent := req.ResourceMetrics[0]
			if got := valueOf(sent.Resource.Attributes, "service.instance.id"); got != "host/10911" {
				t.Fatalf("service.instance.id is %q", got)
			}
			for _, p := range sent.ScopeMetrics[0].Metrics[0].GetGauge().DataPoints {
				if valueOf(p.Attributes, "region") != "eu" || valueOf(p.Attributes, "cluster") != "C" || len(p.Attributes) != 6 {
					t.Fatalf("labels %v", p.Attributes)
				}
				topics[valueOf(p.Attributes, "topic")] = true
			}
		}
	}
}
