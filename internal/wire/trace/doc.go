// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package trace encodes and decodes the trace events of clients. An event records which client sent or consumed a
// message, how long that took, and whether it succeeded.
//
// Clients collect events and send them to a trace topic, in the bodies of ordinary messages. The trace topic is
// RMQ_SYS_TRACE_TOPIC, unless the application chooses another topic. A trace message describes several other messages,
// and has their ids and message keys as its own message keys. So a query of the trace topic by a message's id or key
// finds the events of that message (RocketMQ: TraceContext, TraceBean, TraceDataEncoder).
package trace
