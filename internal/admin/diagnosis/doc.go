// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package diagnosis helps admin tools to investigate problems. It reads the events that a cluster's servers have
// recorded, such as elections. It also writes debug bundles, which collect the diagnostic data of the servers in one
// file.
//
// An admin tool needs to reach only one server. That server collects the events and the debug data from the other
// servers (see package node/diagnostics). The bodies of the tool's requests are standard JSON, not RocketMQ's dialect
// of JSON (package javajson).
package diagnosis
