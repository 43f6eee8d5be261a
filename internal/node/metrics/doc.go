// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package metrics creates the Prometheus registry of the process, serves the metrics over HTTP, and sends them to
// OpenTelemetry collectors.
//
// Other packages register their metrics in their own metrics.go, on the prometheus.Registerer that they are given. The
// exceptions are auth and tlsconfig, which too many programs link: security.go has their metrics.
//
// This package adds the labels that all metrics of a broker, or of a name server, share. The metrics of a broker have the
// same names and labels as in RocketMQ's class BrokerMetricsManager.
package metrics
