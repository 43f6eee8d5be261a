// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package metrics creates the Prometheus registry of the process, serves it, and sends it to OpenTelemetry collectors.
//
// Other packages register their metrics in their metrics.go, on the
// prometheus.Registerer that they are given. This package adds the labels that all
// metrics of a role have. The metrics of a broker have the names and labels of
// RocketMQ (BrokerMetricsManager).
package metrics
