// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package poptrace writes trace events for the messages that POP and gRPC consumers receive, because those clients
// record no traces themselves. It does so for topics that have the attribute trace=true.
//
// The start of a delivery is recorded as the event SubBefore of package trace, and its end as SubAfter. A shared
// request id links the two events. The id is computed from the consumer group, and from the message's physical offset
// and redelivery count. So after a failover, the new master computes the same id, and can record the end of a delivery
// that the old master began.
//
// Like the trace events of clients, these events are buffered in memory and never delay a consumer. They are lost
// if the broker is overloaded, or if the master stops.
package poptrace
