// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package diagnosis reads the events of a cluster and writes debug bundles.
//
// A tool needs to reach only one server, which collects the data from the other servers. See package
// node/diagnostics. The bodies of these requests are standard JSON.
package diagnosis
