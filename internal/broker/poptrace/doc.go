// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package poptrace records the deliveries to POP and gRPC consumers in the trace topic, because those clients record no traces. It does
// so for topics with the attribute trace=true.
//
// A delivery is the event SubBefore of package trace, and its end is SubAfter. The request id that joins them is made of the place of the
// message, so another master can record the end. Like the traces of clients, events wait in memory and never delay a consumer: they are
// lost in an overload, and when the master stops.
package poptrace
