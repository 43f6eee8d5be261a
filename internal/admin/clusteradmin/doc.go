// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package clusteradmin implements an administrator's operations on servers and on a whole cluster. It can:
//   - change settings and the number of queues
//   - manage the controllers, and choose which servers run which brokers
//   - drain a broker before its removal
//   - create or change topics, consumer groups and settings from the definitions in a file
//   - manage backups
package clusteradmin
