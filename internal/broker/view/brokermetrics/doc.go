// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package brokermetrics provides the Prometheus metrics of a broker. It corresponds to RocketMQ's class
// BrokerMetricsManager.
package brokermetrics
