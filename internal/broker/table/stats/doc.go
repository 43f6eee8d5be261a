// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package stats counts the messages that a broker stores and delivers, by topic and by consumer group. It computes sums
// and rates for the last minute, hour and day.
//
// The counters only increase. A rate is computed from the difference between samples of a counter, so it needs at least
// two samples. The counters are sampled:
//   - every ten seconds for the rate of the last minute,
//   - every ten minutes for the rate of the last hour,
//   - every hour for the rate of the last day.
//
// The corresponding classes of RocketMQ are BrokerStatsManager, StatsItem, BrokerStats (for the totals at midnight) and
// StoreStatsService (for the rates).
package stats
