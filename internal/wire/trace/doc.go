// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package trace encodes and decodes the trace events of clients. An event records which client sent or consumed a
// message, how long that took, and whether it succeeded.
//
// Clients collect events and send them to a trace topic, in the bodies of ordinary messages. The trace topic is
// RMQ_SYS_TRACE_TOPIC, unless the application chooses another topic.
//
// To find the events of a message, query the trace topic by that message's id or key. For example, a producer sends a
// message with the id A1 and the key order-7. The trace message that reports this send then has both A1 and order-7
// among its own keys.
//
// The corresponding classes of RocketMQ are TraceContext, TraceBean and TraceDataEncoder.
package trace
