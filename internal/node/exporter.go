// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package node

import (
	"context"
	"os"

	"github.com/goddard-mq/goddard/internal/broker/brokerconfig"
	"github.com/goddard-mq/goddard/internal/node/metrics"
)

// startExporter serves the metrics, and nothing else, at Config.Exporter. RocketMQ's brokers and controllers all have the same default port,
// so a port in use is only a warning.
func (n *node) startExporter(ctx context.Context) {
	if n.cfg.Exporter == "" || n.ports.http != nil && n.cfg.Exporter == n.ports.http.Addr().String() {
		return
	}
	l, err := listen(ctx, n.cfg.Env, "exporter of metrics", n.cfg.Exporter)
	if err != nil {
		n.log.Warn("metricsExporterType=PROM has no effect: choose another metricsPromExporterPort, or use /metrics of --http-listen", "err", err)
		return
	}
	n.log.Info("serving metrics", "addr", l.Addr().String())
	handler := n.metricsHandler()
	server := newHTTP(n.health, handler, profileAccess{}, n.log)
	server.Handler = logPanics(n.plainLogins.Protect(webSite{cfg: &n.cfg, onlyMetrics: true}, handler), n.log)
	n.serveHTTP("exporter of metrics", server, l)
}

// startPush starts sending metrics to an OpenTelemetry collector, if the settings of the broker ask for that.
func (n *node) startPush() {
	if n.cfg.Broker == nil || n.cfg.Broker.Metrics.Exporter != "OTLP_GRPC" {
		return
	}
	c := n.cfg.Broker.Metrics
	// The OpenTelemetry collector tells servers apart by their instance name, so the name must be unique. It contains
	// both the host name and the address, because machines can share a host name and containers can share an address.
	//
	// Errors are ignored: if one of the two lookups fails, the other value is usually enough.
	host, _ := os.Hostname()
	addr, _, _ := brokerconfig.Advertised(n.cfg.Broker.Identity)
	instance := host + "/" + addr
	ctx, cancel := context.WithCancel(context.Background())
	n.serve("metrics", func() error {
		return metrics.Push(ctx, n.gatherer, metrics.PushConfig{
			Target:   c.Target,
			Headers:  c.Headers,
			Instance: instance,
			Version:  n.cfg.Version,
			Interval: c.Interval,
			Timeout:  c.Timeout,
			Logger:   n.log,
		})
	})
	n.stopFuncs = append(n.stopFuncs, func() error {
		cancel()
		return nil
	})
}
