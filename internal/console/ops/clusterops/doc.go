// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package clusterops has the operations on the cluster as a whole: the overview with its problems, and the servers,
// brokers, backups and events.
package clusterops
