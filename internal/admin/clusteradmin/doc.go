// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package clusteradmin manages servers, and makes the changes that concern several kinds of objects at once. It covers
// settings, controllers, which servers run which brokers, draining brokers before their removal, the number of queues,
// files of definitions (topics, consumer groups and settings), and backups.
package clusteradmin
