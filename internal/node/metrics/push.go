// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package metrics

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	dto "github.com/prometheus/client_model/go"
	bridge "go.opentelemetry.io/contrib/bridges/prometheus"
	"go.opentelemetry.io/otel"
	"go.opentelemetry.io/otel/exporters/otlp/otlpmetric/otlpmetricgrpc"
	"go.opentelemetry.io/otel/sdk/metric"
	"go.opentelemetry.io/otel/sdk/resource"
	semconv "go.opentelemetry.io/otel/semconv/v1.44.0"

	"github.com/goddard-mq/goddard/internal/observe/faultlog"
	"github.com/goddard-mq/goddard/internal/text/redact"
)

// PushConfig configures Push.
type PushConfig struct {
	Target   string // URL of an OTLP receiver for gRPC; without a scheme it is https
	Headers  string // of each request: "key:value,key:value"
	Instance string // tells this process from the others of the cluster; the same after a restart
	Version  string // of Goddard
	Interval time.Duration
	Timeout  time.Duration // of a request
	Logger   *slog.Logger
}

// Push sends all metrics of a registry to an OpenTelemetry collector at regular intervals, until ctx ends. Failed requests are logged.
// The error is that the configuration is not valid.
func Push(ctx context.Context, g prometheus.Gatherer, c PushConfig) error {
	headers, err := ParsePairs(c.Headers)
	if err != nil {
		return fmt.Errorf("metricsGrpcExporterHeader: %w", err)
	}
	// The exporter must get only the endpoint, because it prints a URL that it cannot parse to the standard error output.
	target, ok := redact.Endpoint(c.Target)
	if !ok {
		return errors.New("metricsGrpcExporterTarget is no URL: want https://HOST:PORT")
	}
	if redact.URL(c.Target) != c.Target {
		c.Logger.Warn("the user, password and parameters in metricsGrpcExporterTarget are not sent: "+
			"put credentials into metricsGrpcExporterHeader", "target", redact.URL(c.Target))
	}
	exporter, err := otlpmetricgrpc.New(ctx,
		otlpmetricgrpc.WithEndpointURL(target), otlpmetricgrpc.WithHeaders(headers), otlpmetricgrpc.WithTimeout(c.Timeout))
	if err != nil {
		return fmt.Errorf("metricsGrpcExporterTarget=%s: %w", target, err)
	}
	var failed faultlog.Fault
	otel.SetErrorHandler(otel.ErrorHandlerFunc(func(err error) {
		failed.Failed(c.Logger, slog.LevelWarn, "cannot send metrics", "target", target, "err", err)
	}))
	// The bridge would leave out all metrics if one cannot be collected.
	available := prometheus.GathererFunc(func() ([]*dto.MetricFamily, error) {
		families, err := g.Gather()
		if err != nil {
			failed.Failed(c.Logger, slog.LevelWarn, "cannot collect some metrics", "err", err)
		}
		return families, nil
	})
	provider := metric.NewMeterProvider(
		metric.WithResource(resource.NewSchemaless(semconv.ServiceName("goddard"), semconv.ServiceInstanceID(c.Instance), semconv.ServiceVersion(c.Version))),
		metric.WithReader(metric.NewPeriodicReader(exporter, metric.WithInterval(c.Interval), metric.WithTimeout(c.Timeout),
			metric.WithMaxExportBatchSize(maxBatch), metric.WithProducer(bridge.NewMetricProducer(bridge.WithGatherer(available))))),
	)
	<-ctx.Done()
	last, cancel := context.WithTimeout(context.Background(), lastPush)
	defer cancel()
	_ = provider.Shutdown(last) // sends the metrics once more; a failure is logged
	return nil
}

// maxBatch is the number of series in a request. Collectors accept 4 MiB by default, which leaves 4 KiB for each series. The longest
// names of a topic and a group need less than a fifth of that.
const maxBatch = 1000

// lastPush limits how long a stop waits for the collector.
const lastPush = 500 * time.Millisecond

// ParsePairs parses "key:value,key:value", the format of metricsLabel.
func ParsePairs(text string) (map[string]string, error) {
	pairs := map[string]string{}
	for part := range strings.SplitSeq(text, ",") {
		if part = strings.TrimSpace(part); part == "" {
			continue
		}
		key, value, ok := strings.Cut(part, ":")
		if !ok || key == "" {
			return nil, errors.New("want key:value,key:value") // the text can be secret
		}
		pairs[strings.TrimSpace(key)] = strings.TrimSpace(value)
	}
	return pairs, nil
}
