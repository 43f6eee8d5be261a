// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package watch measures the cluster for the console.
//
// The Watcher asks the brokers for rates, lag and disk usage every few seconds. Its latest result for a cluster is
// called the Snapshot. Pages with lists, such as the list of topics, take their data from the snapshot, so searching and
// sorting send no requests to the brokers. The list of topics, and the settings and offsets of a group, are sent again only
// if they have changed. Each snapshot is complete nevertheless.
//
// In a cluster of more than three broker groups, a console that nobody uses asks less often (rest.go).
//
// History stores the measurements of the last two weeks, which the console shows as charts. KnownBrokers stores which
// brokers have been seen, so that a missing one is noticed.
package watch
