// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package diagnostics saves the events of a process, such as starts and elections. It also serves the merged events of
// the whole cluster, and the diagnostic files that the command 'goddard debug bundle' collects.
//
// Each server stores only its own events (history.go). So the events of a server that is down are missing until the
// server returns.
//
// A tool may be able to reach only one address. So it asks one server, and that server collects the data from the other
// servers (search.go).
package diagnostics
