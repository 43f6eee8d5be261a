// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package mqadmin runs the commands of RocketMQ's mqadmin tool without a JVM. Command names, options and output columns
// are the same, so existing scripts keep working. Unlike in RocketMQ's tool, a command that fails returns an error.
//
// The variable "commands" has an entry for each command. The entry holds the options of the command, and a function
// that calls package admin and prints the result. The page docs/rocketmq/mqadmin.md lists the commands and their
// differences from RocketMQ.
package mqadmin
