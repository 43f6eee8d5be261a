// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package mqadmin runs commands of RocketMQ's mqadmin without a JVM: scripts keep their command names, options and columns.
//
// Each command is a row of a table with its options and a function, which calls package admin and prints the result.
// docs/reference/mqadmin.md lists the commands and the differences. Unlike RocketMQ's tool, a command that fails has an error.
package mqadmin
