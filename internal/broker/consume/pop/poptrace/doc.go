// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package poptrace writes trace events for the messages that POP and gRPC consumers receive, because those clients
// record no traces themselves. It does so for topics that have the attribute trace=true.
//
// The start of a delivery is recorded as the event SubBefore of package trace, and its end as SubAfter. Both events
// have the same request id, even if a failover happens between them.
//
// Like the trace events of clients, these events are buffered in memory and never delay a consumer. They are lost
// if the broker is overloaded, or if the master stops.
package poptrace
